/** The instructions that several commands print. */
import { describeCertificate, isIssuedBy, splitBundle } from '../certificates/index.js';
import { isLoopback, type MemberAddress } from '../model/addresses.js';
import type { Description } from '../model/description.js';
import { asArgument } from '../model/env-file.js';
import type { Draft } from './draft.js';
import { BACKUP_KEY_FILE, certificateOfCa, signerOf } from './keys.js';

/** The lines that a command prints. */
export type Report = readonly string[];

export const commandOf = (draft: Draft, name: string, ...args: string[]): string =>
  `  ${draft.command(name, ...args)}`;

/** `members` are those that the change must reach. */
export function installSteps(
  draft: Draft,
  members: readonly MemberAddress[],
  ...args: string[]
): Report {
  const apply = commandOf(draft, 'apply', ...args);
  const flags = args.filter((each) => each.startsWith('--'));
  if (members.every(({ host }) => isLoopback(host))) {
    const folders = members.map(({ name }) => asArgument(draft.shown(name)));
    return [
      '',
      'Next, run:',
      apply,
      `Or, without ssh, run "${['kvutl cluster install', ...folders, ...flags].join(' ')}".`,
    ];
  }
  return [
    '',
    'Next, bring this to the machines:',
    apply,
    `Or, without ssh, copy each member's folder to its machine, and run "${['kvutl cluster install NAME', ...flags].join(' ')}" there as root.`,
  ];
}

/** Says which aliases a member has kept or lost with its new address, because one may belong to a load balancer or to the old machine. */
export function aliasNotes(former: MemberAddress, member: MemberAddress): Report {
  const lost = former.aliases.filter((each) => !member.aliases.includes(each));
  if (lost.length > 0)
    return [
      `Warning: the certificate of ${member.name} is no longer valid for ${lost.join(', ')}.`,
    ];
  if (member.host === former.host || former.aliases.length === 0) return [];
  return [`The certificate of ${member.name} stays valid for ${former.aliases.join(', ')}.`];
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

/** OpenSSL, and with it Python and Node, trusts an intermediate CA only together with its root. */
export function chainNotes(draft: Draft, { ca, caStep }: Description): Report {
  const path = `ca/${caStep === undefined ? ca : ca + 1}/ca.crt`;
  const top = splitBundle(draft.need(path)).at(-1);
  if (top === undefined || isIssuedBy(top, top)) return [];
  return [
    `Warning: the CA's file lacks its root, so programs that use OpenSSL will refuse the members. Append the issuers to ${draft.shown(path)} before you issue certificates for them.`,
  ];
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
