/** Reads the command line of `recover`, and connects it to the machines. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { ExitCode } from '@kv/ctl';
import { toText } from '@kv/ctl/grammar';
import { tellJanitor, withJanitor } from '../../janitor.js';
import { failure, Hint, type Utility, type UtilityCommand } from '../../utility.js';
import { backupKeyWarnings, exposureWarnings } from '../folder/check.js';
import { openFolder, withFolder } from '../folder/open.js';
import { FETCHED_COPY } from '../folder/ports.js';
import { descriptionOf } from '../folder/render.js';
import { sshOptionsOf } from '../folder/ssh-login.js';
import { printer, waitMsOf } from '../machine/actions.js';
import { localExaminer } from '../machine/examiner.js';
import { urlsOf } from '../model/addresses.js';
import { withSshUser, type ListedMember } from '../model/description.js';
import type { Host } from '../remote/host.js';
import { hostsOf, manifestIn } from '../remote/open-hosts.js';
import { recover } from './recover.js';

/** Lost machines are the rule here, and the operator is waiting. */
const CONNECT_SECONDS = 10;

function confirm({ io, flags }: Utility): void {
  if (flags.bool('yes')) return;
  if (io.isInteractive !== true)
    throw failure(
      'writes may be lost, so nothing was changed',
      new Hint('to accept this plan, add --yes.'),
    );
  io.stderr('Go on? [y/N] ');
  if (!/^y(es)?$/i.test(io.readLine().trim())) throw failure('nothing was changed');
}

export const recoverCluster: UtilityCommand = async (utility) => {
  const { flags } = utility;
  const [dir = '', ...moves] = utility.args;
  const optional = (name: string): string | undefined => {
    if (!flags.isSet(name)) return undefined;
    // An unset variable of the shell must not choose the default.
    if (flags.string(name) === '') throw failure(`--${name} is empty`);
    return toText(flags.string(name));
  };
  const description = descriptionOf(openFolder(dir));
  const open = await hostsOf(dir, {
    sshOptions: sshOptionsOf(flags, description.ssh),
    archive: optional('archive'),
    connectSeconds: CONNECT_SECONDS,
  });
  await using stack = new AsyncDisposableStack();
  const hosts = new Map<string, Host>();
  const hostOf = (member: ListedMember): Host => {
    const { name, host, sshHost } = member;
    const { clientUrl } = urlsOf(member);
    const key = `${name} ${clientUrl}`;
    const isInFolder = manifestIn(join(dir, name)).clientUrl === clientUrl;
    const destination = isInFolder ? undefined : withSshUser(description, sshHost ?? host);
    const opened = hosts.get(key) ?? stack.use(open(name, destination));
    hosts.set(key, opened);
    return opened;
  };
  const from = optional('from');
  const seenRevision = Number(flags.uint('seen-revision'));
  if (seenRevision > Number.MAX_SAFE_INTEGER / 2) throw failure('--seen-revision is too large');
  const print = printer(utility);
  const options = {
    hostOf,
    workstation: localExaminer(),
    moves,
    without: flags.strings('without').map(toText),
    from,
    isFile: from !== undefined && statSync(from, { throwIfNoEntry: false })?.isFile() === true,
    backup: optional('backup'),
    seenRevision,
    isDryRun: flags.bool('dry-run'),
    waitMs: waitMsOf(utility),
    print,
    confirm: () => {
      confirm(utility);
    },
  };
  const report = await withFolder(dir, (draft) =>
    withJanitor(async () => {
      await tellJanitor(draft.shown(FETCHED_COPY));
      return [
        ...(await recover(draft, options)),
        ...(await backupKeyWarnings(draft)),
        ...exposureWarnings(draft),
      ];
    }),
  );
  for (const line of report) print(line);
  return ExitCode.success;
};
