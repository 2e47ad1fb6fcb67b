/** The instructions that several commands print. */
import { describeCertificate } from '../certificates/index.js';
import { isLoopback, type MemberAddress } from './addresses.js';
import type { Description } from './description.js';
import type { Draft } from './draft.js';
import { asArgument } from './env-file.js';
import { BACKUP_KEY_FILE, certificateOfCa, signerOf } from './keys.js';

/** The lines that a command prints. */
export type Report = readonly string[];

export const commandOf = (draft: Draft, name: string, ...args: string[]): string =>
  `  ${draft.command(name, ...args)}`;

export function installSteps(
  draft: Draft,
  members: readonly MemberAddress[],
  ...flags: string[]
): Report {
  const install = (path: string): string =>
    ['  kvutl cluster install', asArgument(path), ...flags].join(' ');
  if (members.every(({ host }) => isLoopback(host))) {
    return ['', 'Next, run:', ...members.map(({ name }) => install(draft.shown(name)))];
  }
  return [
    '',
    members.length === 1
      ? "Next, copy the member's folder to its machine, and install it there as root:"
      : "Next, copy each member's folder to its machine, and install it there as root, one after another:",
    ...members.map(
      ({ name, host }) => `${install(name)}    # on ${host}, with a copy of ${draft.shown(name)}`,
    ),
  ];
}

export const doctorSteps = (draft: Draft): Report => [
  'Then check the cluster from here:',
  `  kvctl --cluster-dir ${asArgument(draft.ports.dir)} doctor`,
];

export const applicationsOf = ({ users }: Description): readonly string[] =>
  users.filter((name) => name !== 'root');

export function userSteps(draft: Draft, description: Description): Report {
  const folders = applicationsOf(description).map((name) => `  ${draft.shown(`users/${name}`)}`);
  return folders.length === 0
    ? []
    : ['Give each application the new files of its folder, and have it load them:', ...folders];
}

export function expiryOf(draft: Draft, description: Description, user: string): string {
  const { expiresMs } = describeCertificate(draft.need(`users/${user}/client.crt`));
  const ca = describeCertificate(certificateOfCa(draft, signerOf(description)));
  const day = new Date(expiresMs).toISOString().slice(0, 10);
  return expiresMs < ca.expiresMs
    ? `on ${day}. Before then, run "kvutl cluster renew".`
    : `on ${day}, together with the CA. Before then, run "kvutl cluster replace-ca".`;
}

export function backupSteps(draft: Draft, { backup, settings }: Description): Report {
  if (backup === undefined) {
    return [
      'The cluster has NO BACKUP. To give it an encrypted one, run:',
      commandOf(draft, 'set', 'backup-dir=URL'),
    ];
  }
  const key = `The backup is encrypted, and CANNOT BE RESTORED without ${draft.shown(BACKUP_KEY_FILE)}.`;
  if (!backup.target.startsWith('s3://')) {
    return [
      key,
      `Before you install, mount the same shared storage at ${backup.target} on every machine. A local folder is lost with its machine.`,
    ];
  }
  if ('AWS_ACCESS_KEY_ID' in settings) return [key];
  return [
    key,
    'Unless the machines have a role for the bucket, copy its credentials from your environment before you install:',
    commandOf(draft, 'set', 'AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'),
  ];
}

export function sizeNotes({ members: { length } }: Description): Report {
  if (length < 3)
    return [
      'With fewer than three members, the cluster survives no failure, and cannot repair a member.',
    ];
  return length % 2 === 1
    ? []
    : [
        `A cluster of ${length} members tolerates only as many failures as a cluster of ${length - 1}, so add or remove a member.`,
      ];
}
