/** The keys that never leave a cluster's folder: those of its CAs, of root and of the backup. */
import { AgeError, newKeyPair, parseIdentities, parseRecipients } from '@kv/age';
import { failure, Hint } from '../../utility.js';
import {
  createAuthority,
  describeCertificate,
  loadAuthority,
  type Authority,
  type Credentials,
} from '../certificates/index.js';
import { checkBackupTarget, urlsOf, type MemberAddress } from '../model/addresses.js';
import type { Description } from '../model/description.js';
import type { Draft } from './draft.js';
import type { Connection } from './ports.js';

export const BACKUP_KEY_FILE = 'backup.key';

/** Stores the operator's CA under this number, or else a new one. */
export function putAuthority(draft: Draft, number: number, given: Credentials | undefined): void {
  const { nowMs, newId } = draft.ports;
  const { cert, key } =
    given === undefined
      ? createAuthority({ name: `etcd CA ${newId()}`, nowMs })
      : loadAuthority({ ...given, nowMs });
  draft.supersede(`ca/${number}/ca.key`, key);
  draft.supersede(`ca/${number}/ca.crt`, cert);
}

/** The CA's own certificate without its issuers, which members must not trust. */
export const certificateOfCa = (draft: Draft, number: number): string =>
  draft.need(`ca/${number}/ca.crt`).replace(/(-----END CERTIFICATE-----).*/s, '$1\n');

export const hasExpired = (draft: Draft, cert: string): boolean =>
  describeCertificate(cert).expiresMs <= draft.ports.nowMs;

export function authorityOf(draft: Draft, number: number): Authority {
  const { nowMs } = draft.ports;
  const cert = draft.need(`ca/${number}/ca.crt`);
  if (hasExpired(draft, cert)) {
    const hint = new Hint(`run \`${draft.command('replace-ca', '--at-once')}\`.`);
    throw failure(`the CA in ${draft.shown(`ca/${number}`)} has expired`, hint);
  }
  return loadAuthority({ cert, key: draft.need(`ca/${number}/ca.key`), nowMs });
}

/** Whether the old CA of the replacement in progress is that of an adopted cluster, whose key the folder lacks. */
export const hasFormerCa = ({ adoption, ca }: Description): boolean =>
  adoption !== undefined && ca === 1;

/** The number of the CA that issues certificates. */
export const signerOf = (description: Description): number =>
  (description.caStep ?? 0) < 2 && !hasFormerCa(description) ? description.ca : description.ca + 1;

/** `renew` replaces root's files if they are lost. */
export const hasRoot = (draft: Draft): boolean =>
  ['ca.crt', 'client.crt', 'client.key'].every(
    (name) => draft.read(`users/root/${name}`) !== undefined,
  );

export function asRoot(draft: Draft, members: readonly MemberAddress[]): Connection {
  const read = (name: string): string => draft.need(`users/root/${name}`);
  return {
    endpoints: [...new Set(members.map((member) => urlsOf(member).clientUrl))],
    tls: { ca: read('ca.crt'), cert: read('client.crt'), key: read('client.key') },
  };
}

/** A cluster keeps the key of its backup when the target changes. */
export async function withBackupTarget(
  draft: Draft,
  description: Description,
  target: string,
): Promise<Description> {
  await checkBackupTarget(target, description.members);
  if (description.backup?.target === target) return description;
  const recipient = description.backup?.recipient ?? (await ensureBackupKey(draft));
  return { ...description, backup: { target, recipient } };
}

/** Refuses a list of recipients with which no member would start. */
export async function requireRecipients(list: string): Promise<void> {
  await parseRecipients(list.split(',')).catch((error: unknown) => {
    throw error instanceof AgeError ? failure(`backup-recipient: ${error.message}`) : error;
  });
}

/** Says why the folder could not decrypt what the members are told to write. */
export async function backupKeyProblem(
  draft: Draft,
  { backup, settings }: Description,
): Promise<string | undefined> {
  if (backup === undefined) return undefined;
  if (backup.isPlain === true && !('ETCD_BACKUP_RECIPIENT' in settings)) return undefined;
  const [path, text] = [draft.shown(BACKUP_KEY_FILE), draft.read(BACKUP_KEY_FILE)];
  if (text === undefined) return `${path} is missing`;
  try {
    const recipients = await parseRecipients(
      (settings['ETCD_BACKUP_RECIPIENT'] ?? backup.recipient).split(','),
    );
    const identities = await parseIdentities(new Map([[path, text]]));
    await identities.fileKeyOf((await recipients.newHeader()).bytes);
    return undefined;
  } catch (error) {
    if (!(error instanceof AgeError)) throw error;
    return error.code === 'wrongKey'
      ? `${path} has no key for any recipient of the backup`
      : error.message;
  }
}

async function ensureBackupKey(draft: Draft): Promise<string> {
  const text = draft.read(BACKUP_KEY_FILE);
  if (text === undefined) {
    const { identity, recipient } = await newKeyPair();
    draft.supersede(BACKUP_KEY_FILE, `# public key: ${recipient}\n${identity}\n`);
    return recipient;
  }
  const recipient = /^# public key: (age1\w+)\s+AGE-SECRET-KEY-(PQ-)?1\w{58}/m.exec(text)?.[1];
  if (recipient !== undefined) return recipient;
  throw failure(
    `${draft.shown(BACKUP_KEY_FILE)} is not a key as age-keygen writes it; move it away`,
  );
}
