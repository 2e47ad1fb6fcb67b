/**
 * Reads the history of a cluster and an old one, and compares them. Both are held in memory with digests in place of their values, so only
 * the values that differ take room.
 */
import { hash } from 'node:crypto';
import { fromBytes, toBytes } from '@kv/cli';
import { invariant } from '@kv/wire';
import { stateAt, type ForkEvidence, type History, type Version } from '../../changes/fork.js';
import { parseLine, readBytes, readContent, type JsonRecord } from '../../changes/json-lines.js';
import {
  findLostWrites,
  type LostWrite,
  type LostWrites,
  type LostWritesOptions,
} from '../../changes/lost-writes.js';
import { scan } from '../../changes/scan.js';
import { spanOfPrefix, type Bytes, type Content } from '../../changes/store.js';
import { ExitCode, ExitError } from '../../exit.js';
import { eventName } from '../../print/rows.js';
import { hasCode, RpcStore } from '../../rpc-store.js';
import { responses, type Watching } from './replay.js';

const ALL_KEYS = spanOfPrefix('');
const READS_AT_A_TIME = 64;
/** A compaction may overtake the reading of the oldest revision, and the next attempt begins behind it. */
const ATTEMPTS_MAX = 3;

export interface Comparison extends LostWrites {
  readonly head: { readonly clusterId: bigint; readonly revision: bigint };
  /** The last revision of the old history. */
  readonly oldRevision: bigint;
  /** The revision up to which its writes were left out, or 0. */
  readonly after: bigint;
}

/** `after` replaces the revision that the cluster's folder has recorded. */
type ComparisonOptions = Omit<LostWritesOptions, keyof ForkEvidence>;

const digestOf = ({ value, lease }: Content): Content => ({
  value: hash('sha256', value, 'base64'),
  lease,
});

/** Returns undefined if a compaction has interfered. */
async function readCluster(
  session: Watching,
  store: RpcStore,
  revision: bigint,
): Promise<History | undefined> {
  const oldest = await store.oldestRevision('', 1n);
  const versions: Version[] = [];
  try {
    for await (const pair of scan(store, ALL_KEYS, oldest))
      versions.push({ key: pair.key, revision: pair.modRevision, content: digestOf(pair) });
  } catch (error) {
    if (hasCode(error, 'compacted')) return undefined;
    throw error;
  }
  if (oldest > revision) return undefined;
  let beginsAtSkip = !versions.some((version) => version.revision === oldest);
  const query = { span: ALL_KEYS, first: oldest, last: revision };
  for await (const { events, header, compactRevision } of responses(session, query)) {
    if (compactRevision > 0n) break;
    for (const { type, kv } of events) {
      if (kv === undefined || kv.modRevision > revision) continue;
      if (kv.modRevision === oldest) {
        beginsAtSkip = false;
        continue;
      }
      const isPut = eventName(type) !== 'DELETE';
      const content = isPut ? digestOf({ value: fromBytes(kv.value), lease: kv.lease }) : undefined;
      versions.push({ key: fromBytes(kv.key), revision: kv.modRevision, content });
    }
    // A response holds whole revisions, and one without events reports progress.
    if ((events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0n) >= revision)
      return { oldest, revision, versions, beginsAtSkip };
  }
  return undefined;
}

/** Keeps only the values that a step may need: a key's last one if it differs, and on a conflicting member also those that the cluster lacks. */
async function readOld(
  lines: AsyncIterable<Bytes>,
  cluster: History,
  isConflicting: boolean,
): Promise<{ versions: Version[]; valueOf: (key: Bytes, digest: Bytes) => Bytes | undefined }> {
  const present = stateAt(cluster, cluster.revision);
  const nameOf = ({ key, revision, content }: Version): string =>
    `${revision} ${content?.value ?? ''} ${key}`;
  const shared = new Set(isConflicting ? cluster.versions.map(nameOf) : []);
  const versions: Version[] = [];
  const [last, earlier] = [new Map<Bytes, Bytes>(), new Map<Bytes, Bytes>()];
  for await (const line of lines) {
    const record = parseLine(line);
    const key = readBytes(record, 'key');
    const whole = record['type'] === 'put' ? readContent(record) : undefined;
    const content = whole && digestOf(whole);
    const version = { key, revision: BigInt(readBytes(record, 'revision')), content };
    versions.push(version);
    last.delete(key);
    if (whole === undefined || content === undefined) continue;
    if (content.value !== present.get(key)?.content?.value) last.set(key, whole.value);
    if (isConflicting && !shared.has(nameOf(version))) earlier.set(content.value, whole.value);
  }
  const valueOf = (key: Bytes, digest: Bytes): Bytes | undefined => {
    const value = last.get(key);
    return value !== undefined && digestOf({ value, lease: 0n }).value === digest
      ? value
      : earlier.get(digest);
  };
  return { versions, valueOf };
}

const optionalRevision = (record: JsonRecord, name: string): bigint | undefined =>
  record[name] === undefined ? undefined : BigInt(readBytes(record, name));

/** `lines` are the output of `kvutl cluster old-history`. They must end with an error if they were cut off. */
export async function compareHistories(
  session: Watching,
  lines: AsyncIterableIterator<Bytes>,
  options: ComparisonOptions = {},
): Promise<Comparison> {
  const next = async (): Promise<JsonRecord> => parseLine(String((await lines.next()).value));
  // The old history comes first, so the cluster is never the older of the two merely because it was read earlier.
  const [origin, header] = [await next(), await next()];
  const settings = { timeoutMs: session.config.commandTimeoutMs };
  const { client } = session;
  const store = new RpcStore({ client, settings, requestBytesMax: Infinity, toBytes, fromBytes });
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const head = await store.head(ALL_KEYS);
    const cluster = await readCluster(session, store, head.revision);
    if (cluster === undefined) continue;
    const isConflicting = origin['is_conflicting'] === true;
    const { versions, valueOf } = await readOld(lines, cluster, isConflicting);
    const oldRevision = BigInt(readBytes(header, 'to'));
    const old = { oldest: BigInt(readBytes(header, 'from')), revision: oldRevision, versions };
    // What a folder has recorded holds only for its own cluster.
    const recorded = origin['cluster'] === head.clusterId.toString(16) ? origin : {};
    const after = options.after ?? optionalRevision(recorded, 'after') ?? 0n;
    const recordedFork = optionalRevision(recorded, 'fork');
    const found = findLostWrites(old, cluster, { ...options, after, recordedFork, isConflicting });
    const steps: LostWrite[] = [];
    for (let from = 0; from < found.steps.length; from += READS_AT_A_TIME) {
      const some = found.steps.slice(from, from + READS_AT_A_TIME);
      const pairs = await store.getEach(
        some.map(({ key }) => key),
        head.revision,
      );
      for (const [at, step] of some.entries()) {
        const [pair, wanted] = [pairs[at], step.after];
        const isOnlyLease = wanted?.value === step.before?.value;
        const value = wanted && (isOnlyLease ? pair?.value : valueOf(step.key, wanted.value));
        invariant(wanted === undefined || value !== undefined, 'the value of a step was kept');
        steps.push({
          ...step,
          before: pair && { value: pair.value, lease: pair.lease },
          after: wanted && { value: value ?? '', lease: wanted.lease },
        });
      }
    }
    return { ...found, steps, head, oldRevision, after };
  }
  throw new ExitError(
    ExitCode.error,
    'the cluster compacts its history faster than it can be read. Nothing was written',
  );
}
