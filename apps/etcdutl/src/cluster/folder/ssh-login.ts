/** The user and the port with which ssh logs in, which the folder remembers. */
import { toText, type FlagSet } from '@kv/ctl/grammar';
import { failure } from '../../utility.js';
import type { SshLogin } from '../model/description.js';

const PORT_MAX = 65_535;

/** Has a key for each flag that was given. An empty value becomes undefined, which makes the folder forget it. */
export function sshLoginOf(flags: FlagSet): SshLogin | undefined {
  const [user, port] = ['ssh-user', 'ssh-port'].map((name) =>
    flags.isSet(name) ? toText(flags.string(name)) : undefined,
  );
  if (user === undefined && port === undefined) return undefined;
  if (user && !/^\w[\w.@-]*$/.test(user))
    throw failure(`--ssh-user: ${JSON.stringify(user)} is not the name of a user`);
  if (port && !(/^[1-9]\d*$/.test(port) && Number(port) <= PORT_MAX))
    throw failure(`--ssh-port must be a number from 1 to ${PORT_MAX}`);
  return {
    ...(user !== undefined && { user: user || undefined }),
    ...(port !== undefined && { port: Number(port) || undefined }),
  };
}

/** ssh takes the first value of an option, so the operator's come first. The user is part of each member's destination. */
export const sshOptionsOf = (flags: FlagSet, login: SshLogin | undefined): string[] => [
  ...flags.strings('ssh-option').map(toText),
  ...(login?.port === undefined ? [] : [`Port=${login.port}`]),
];
