/** Declares flags for the commands of `kvutl cluster`. */
import type { FlagSpec } from '@kv/ctl/grammar';

export const text = (name: string, usage: string): FlagSpec => ({
  name,
  usage,
  type: 'string',
  default: '',
});

export const yes = (name: string, usage: string): FlagSpec => ({
  name,
  usage,
  type: 'bool',
  default: false,
});

export const list = (name: string, usage: string): FlagSpec => ({
  name,
  usage: `${usage} (may be repeated)`,
  type: 'strings',
  default: [],
  isLiteral: true,
});

export const wait: FlagSpec = {
  name: 'wait',
  usage: 'Longest time to wait until a member is ready, 0 for no limit',
  type: 'duration',
  default: 300_000_000_000n,
};

export const sshOption: FlagSpec = list('ssh-option', 'An option for ssh, such as User=admin');

export const consent: readonly FlagSpec[] = [
  yes(
    'set-aside-data',
    'Move aside the data from before a restore or a replacement, or others that are in the way',
  ),
  yes('evict-other-cluster', 'Take a machine that has a stopped member of another cluster'),
];

export const sshLogin: readonly FlagSpec[] = [
  text('ssh-user', 'The user for ssh, which the folder remembers'),
  text('ssh-port', 'The port for ssh, which the folder remembers'),
];
