/** Connects `recover` and `restore` to the machines, the backup and the terminal. */
import { join } from 'node:path';
import { fromText, toText } from '@kv/ctl/grammar';
import type { Utility } from '../../utility.js';
import { openFolder } from '../folder/open.js';
import { descriptionOf } from '../folder/render.js';
import { sshOptionsOf } from '../folder/ssh-login.js';
import { localExaminer } from '../machine/examiner.js';
import { urlsOf } from '../model/addresses.js';
import { withSshUser, type ListedMember } from '../model/description.js';
import type { Operator } from '../model/operator.js';
import type { Host } from '../remote/host.js';
import { hostsOf, manifestIn } from '../remote/open-hosts.js';
import type { Reach } from './gather.js';

/** Lost machines are the rule here, and the operator is waiting. */
const CONNECT_SECONDS = 10;

export async function openReach(
  dir: string,
  { flags }: Utility,
  archive?: string,
): Promise<Reach & AsyncDisposable> {
  const description = descriptionOf(openFolder(dir));
  const open = await hostsOf(dir, {
    sshOptions: sshOptionsOf(flags, description.ssh),
    archive,
    connectSeconds: CONNECT_SECONDS,
  });
  const stack = new AsyncDisposableStack();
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
  return {
    hostOf,
    workstation: localExaminer(),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

export function operatorOf({ io, flags }: Utility): Operator {
  const ask = (question: string): string => {
    io.stderr(fromText(question));
    return toText(io.readLine());
  };
  return { hasAgreed: flags.bool('yes'), ask: io.isInteractive === true ? ask : undefined };
}
