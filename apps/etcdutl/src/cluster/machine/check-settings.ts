/** Checks a member's settings, and the files and the bucket that they name, before the running member is stopped for them. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { errorOf } from '@kv/base';
import { certificatesIn, TrustedAuthorities, verifyChain } from '@kv/rpc/tls';
import { redactUrls } from '@kv/wire';
import { withBucketSettings } from '../../bucket-settings.js';
import { failure } from '../../utility.js';
import { readCertificates } from '../certificates/credentials.js';
import { settingsProblem } from '../folder/settings-check.js';
import { describePrograms } from '../installation.js';
import { localSettings, type Installed } from '../model/installed.js';
import type { MemberCopy } from '../model/member-copy.js';
import type { Places } from '../model/places.js';
import { configOf, mayLackBackupTarget, type Settings } from '../model/settings.js';
import { readNamedFile, settingsInPlace } from './copied-settings.js';

export interface Findings {
  readonly obstacles: readonly string[];
  readonly warnings: readonly string[];
}

const PAIRS = ['', 'CLIENT_', 'PEER_', 'PEER_CLIENT_'];
const BUCKET_MS_MAX = 20_000;
const DENIAL =
  /AccessDenied|InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken|NoSuchBucket|CredentialsProvider/;

/** A running member would ignore an unusable file, and fail only at its next start. Throws with the reason. */
export function checkTlsFiles(settings: Settings): void {
  const read = (variable: string): string | undefined => {
    const path = settings.get(variable);
    const text = path ? readNamedFile(settings, path)?.toString() : undefined;
    if (path && text === undefined) throw new Error(`${variable} names ${path}, which is missing`);
    if (path && !variable.endsWith('KEY_FILE')) readCertificates(text ?? '', path);
    return text;
  };
  for (const kind of PAIRS) {
    const [cert, key] = [read(`ETCD_${kind}CERT_FILE`), read(`ETCD_${kind}KEY_FILE`)];
    if (cert === undefined || key === undefined) continue;
    if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)))
      throw new Error(`the key of ETCD_${kind}KEY_FILE does not belong to its certificate`);
  }
  read('ETCD_TRUSTED_CA_FILE');
  const [ca, cert] = [read('ETCD_PEER_TRUSTED_CA_FILE'), read('ETCD_PEER_CERT_FILE')];
  if (ca === undefined || cert === undefined) return;
  // An expired certificate only gets a warning, so the chain is judged at its last moment.
  const nowMs = new X509Certificate(cert).validToDate.getTime() - 1000;
  const authorities = new TrustedAuthorities(ca);
  const verdict = verifyChain({ chain: certificatesIn(cert), authorities, usage: 'server', nowMs });
  if (!verdict.ok && !/EXPIRED|NOT_YET/.test(verdict.code))
    throw new Error(
      `the CA of ETCD_PEER_TRUSTED_CA_FILE has not issued the member's certificate: ${verdict.reason}`,
    );
}

async function listBucket(address: string, settings: Settings): Promise<void> {
  const { openTarget } = await import('@kv/backup');
  await withBucketSettings(Object.fromEntries(settings), async () => {
    const target = await openTarget(address);
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(reject, BUCKET_MS_MAX, new Error(`${address}: no response`));
    });
    try {
      await Promise.race([target.folders?.(), timeout]);
    } finally {
      clearTimeout(timer);
      target.close();
    }
  });
}

/** A bucket that is down must not block a recovery, so only a denial refuses the first install. */
export async function checkBucket(
  settings: Settings,
  before: Settings | undefined,
): Promise<Findings> {
  const address = configOf(settings).backupTarget ?? '';
  const isChanged = [...settings.keys(), ...(before?.keys() ?? [])]
    .filter((name) => /^(AWS_|ETCD_BACKUP_DIR$)/.test(name))
    .some((name) => settings.get(name) !== before?.get(name));
  const none = { obstacles: [], warnings: [] };
  if (!address.startsWith('s3://') || !isChanged) return none;
  try {
    await listBucket(address, settings);
    return none;
  } catch (error) {
    const text = `this machine cannot read the backup's bucket with these settings: ${redactUrls(errorOf(error).message)}`;
    // A refusal here would keep new credentials from all members. The others still refuse wrong ones.
    if (before && mayLackBackupTarget(settings) && !DENIAL.test(text))
      return { ...none, warnings: [`${text}. The backup will pause while this member leads`] };
    return before || DENIAL.test(text)
      ? { ...none, obstacles: [text] }
      : { ...none, warnings: [text] };
  }
}

const hasOtherPrograms = (installed: Installed | undefined): boolean =>
  installed?.manifest.programs !== describePrograms();

/** After an upgrade of the package, a restart is the first start of the new programs. Throws if they would refuse the installed settings. */
export async function requireRestartable(installed: Installed): Promise<void> {
  if (!hasOtherPrograms(installed)) return;
  const problem = await settingsProblem(installed.settings, installed.settings, true);
  if (problem === undefined) return;
  throw failure(
    `${installed.manifest.name} keeps running, because the installed programs would not start with its settings: ${problem}`,
  );
}

export async function checkSettings(
  copy: MemberCopy,
  installed: Installed | undefined,
  places: Places,
): Promise<Findings> {
  const settings = localSettings(copy.settings, places);
  const before = installed?.settings ?? new Map<string, string>();
  let problem = await settingsProblem(settings, before, hasOtherPrograms(installed));
  try {
    checkTlsFiles(settingsInPlace(copy, places));
  } catch (error) {
    problem ??= errorOf(error).message;
  }
  if (problem === undefined) return checkBucket(settings, installed?.settings);
  const text = `the member must not start with ${join(copy.folder, 'etcd.env')}, so nothing was changed: ${problem}`;
  return { obstacles: [text], warnings: [] };
}
