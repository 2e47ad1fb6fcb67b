/** Writes the steps of a remedy as one shell command that connects as this run did. It never contains a password or a token. */
import { shellWord } from '@kv/base/shell';
import { toText, type FlagSet } from '@kv/cli';
import { variableOf } from '../connect/environment.js';
import type { AppliedFolder, Environment } from '../connect/session.js';
import type { Step } from './judge/finding.js';
import { printable } from './judge/text.js';

const PATH_FLAGS = ['cluster-dir', 'cacert', 'cert', 'key', 'password-file'];
const SWITCHES = ['insecure-transport', 'insecure-skip-tls-verify'];

/** `flags` has the values of the environment too. */
export function commandLine(
  steps: readonly Step[],
  flags: FlagSet,
  environment: Environment,
  folder?: AppliedFolder,
): string {
  // kvctl refuses a flag whose variable is set as well. The user's shell still has the variables, so those settings are left to it.
  const isVariable = (name: string): boolean =>
    (folder?.environment ?? environment).has(variableOf(name));
  const isTyped = (name: string): boolean =>
    flags.isSet(name) && !isVariable(name) && folder?.flagNames.includes(name) !== true;
  const flag = (name: string, value: string): string =>
    `--${name}=${shellWord(printable(toText(value)))}`;
  const carried = [
    ...PATH_FLAGS.filter(isTyped).map((name) => flag(name, flags.string(name))),
    ...(isTyped('http-urls') ? [flag('http-urls', flags.strings('http-urls').join(','))] : []),
    ...SWITCHES.filter(isTyped).map((name) => flag(name, String(flags.bool(name)))),
    ...(isTyped('user') ? [flag('user', userName(flags))] : []),
    ...(isTyped('auth-jwt-token') ? ['--auth-jwt-token="${TOKEN:?}"'] : []),
  ];
  const lineOf = ({ endpoints, args }: Step): string => {
    const list = shellWord(endpoints.join(','));
    const isSetElsewhere = (arg: string): boolean =>
      isVariable(/^--([\w-]+)=/.exec(arg)?.[1] ?? '');
    return [
      // Discovery would take precedence over the endpoints.
      ...(isVariable('discovery-srv') ? [`env -u ${variableOf('discovery-srv')}`] : []),
      isVariable('endpoints')
        ? `${variableOf('endpoints')}=${list} kvctl`
        : `kvctl --endpoints=${list}`,
      ...carried,
      ...args.filter((arg) => !isSetElsewhere(arg)).map(shellWord),
    ].join(' ');
  };
  return steps.map(lineOf).join(' && ');
}

/** With --password, all of --user is the name. Otherwise the password follows the first colon. */
function userName(flags: FlagSet): string {
  const user = flags.string('user');
  return flags.string('password') === '' ? user.replace(/:.*/s, '') : user;
}
