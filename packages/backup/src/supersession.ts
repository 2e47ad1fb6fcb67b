/**
 * The record with which a recovery tells the members of the cluster that it has replaced to stop. It lies in that cluster's own folder of the
 * target, under a fixed name, so a member finds it with a single read however large the backup is.
 */
import { Readable } from 'node:stream';
import type { BackupTarget, StoredFile } from './target/target.js';

/** One founding of a cluster. Both fields are in hexadecimal. */
export interface ClusterName {
  readonly clusterId: string;
  readonly identity?: string | undefined;
}

/** Without `identity`, it applies to every member with this cluster ID. A forced start keeps the ID, so its record needs the identity. */
export interface Supersession extends ClusterName {
  /** Identifies the recovery, so that an operator can overrule one without overruling the next. */
  readonly by: string;
}

const RECORD = /^([\da-f]{1,16})(?:-(\w{1,64}))?:(\w{1,64})$/;
const RECORD_BYTES_MAX = 256;

export const formatSupersession = ({ clusterId, identity, by }: Supersession): string =>
  `${clusterId}${identity === undefined ? '' : `-${identity}`}:${by}`;

/** Reads records that are separated by commas or white space. It skips malformed ones, because only an explicit record may stop a member. */
export const parseSupersessions = (text: string): Supersession[] =>
  text.split(/[\s,]+/).flatMap((word) => {
    const [, clusterId, identity, by] = RECORD.exec(word) ?? [];
    return clusterId === undefined || by === undefined ? [] : [{ clusterId, identity, by }];
  });

export const supersedes = (record: Supersession, own: ClusterName): boolean =>
  record.clusterId === own.clusterId &&
  (record.identity === undefined || record.identity === own.identity);

/** Returns these clusters, and all that have replaced them through restores and recoveries. */
export function withSuccessors(
  clusterIds: readonly string[],
  records: readonly Supersession[],
): Set<string> {
  const ids = new Set(clusterIds);
  // The loop also visits the IDs that it adds.
  for (const id of ids) for (const { clusterId, by } of records) if (clusterId === id) ids.add(by);
  return ids;
}

const fileOf = (identity: string | undefined): string =>
  identity === undefined ? 'superseded' : `superseded-${identity}`;

async function recordsIn(target: BackupTarget, name: string): Promise<Supersession[]> {
  let text = '';
  try {
    for await (const chunk of target.read(name)) {
      text += Buffer.from(chunk).toString('latin1');
      if (text.length > RECORD_BYTES_MAX) return [];
    }
  } catch {
    // A missing file and a target that is down must look alike: neither may keep a member from serving.
    return [];
  }
  return parseSupersessions(text);
}

/** Returns the records that may concern a member. `target` is the folder of its cluster. Never rejects. */
export async function readSupersessions(
  target: BackupTarget,
  identity: string | undefined,
): Promise<Supersession[]> {
  const names = new Set([fileOf(undefined), fileOf(identity)]);
  return (await Promise.all([...names].map((name) => recordsIn(target, name)))).flat();
}

/** Returns the records of all clusters in a target. `stored` is its listing. */
export async function readAllSupersessions(
  target: BackupTarget,
  stored: readonly StoredFile[],
): Promise<Supersession[]> {
  const files = stored.filter(({ name }) => /(^|\/)superseded(-\w+)?$/.test(name));
  return (await Promise.all(files.map(({ name }) => recordsIn(target, name)))).flat();
}

/** `target` is the folder of the superseded cluster. */
export async function writeSupersession(
  target: BackupTarget,
  record: Supersession,
  signal: AbortSignal,
): Promise<void> {
  const [name, text] = [fileOf(record.identity), formatSupersession(record)];
  if ((await recordsIn(target, name)).map(formatSupersession).includes(text)) return;
  await target.write(name, Readable.from([Buffer.from(`${text}\n`)]), signal);
}
