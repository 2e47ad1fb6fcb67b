import { GET_USAGE_LINES } from './get-usage-lines.js';

/** Where kvctl prints something else than etcdctl 3.7.1 on purpose, and why. The golden files have kvctl's answer there. */
export const meantDifferences: ReadonlyMap<string, string> = new Map([
  ['version', 'A third line names the version of kvctl itself.'],
  ...['del --help', 'txn --help'].map((line) => [line, 'kvctl has --dry-run here.'] as const),
  [
    String.raw`txn < "val(\"foo\") = \"x\"\n\nget foo\n\n"`,
    'The last list may end with the input, as editors leave it.',
  ],
  ...GET_USAGE_LINES.map((line) => [line, 'The usage of get lists --at.'] as const),
  ['endpoint status -w fields', 'RaftTerm is printed once, as etcdctl does from 3.7.2 on.'],
  ['e', 'kvctl also suggests a command of its own.'],
  ['snapshot save --help', 'kvctl has --consistency and --recipient here.'],
  ['options', 'kvctl has --cluster-dir, --http-urls and --password-file.'],
  ...[
    ...['', '--help', 'help', 'help bogus'],
    ...['__complete ""', '__complete help ""', '__complete -w json ""'],
  ].map((line) => [line, 'kvctl has more commands.'] as const),
  ['comp x', 'kvctl also suggests top.'],
  ...['member --help', '__complete member ""', '__complete help member ""'].map(
    (line) => [line, 'kvctl has member prune.'] as const,
  ),
  ...['auth', 'auth --help'].map((line) => [line, 'kvctl has can-i.'] as const),
  ...['bash', 'zsh', 'fish', 'powershell'].map(
    (shell) =>
      [`completion ${shell}`, 'The scripts are our own; what they ask for is compared.'] as const,
  ),
]);
