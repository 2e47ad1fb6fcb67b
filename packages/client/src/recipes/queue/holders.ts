/** Finds out who holds which jobs, and takes back those of consumers that are gone. */
import type { CallSettings } from '../../calls/raw.js';
import type { KeyValue } from '../../data/key-value.js';
import { get, type GetOperation, type GetResult } from '../../operations/operation.js';
import { findAll, type QueueContext } from './context.js';
import { abandoned, endingStep, endOne, type Batch, type Claimed } from './ending.js';
import { parseLease } from './keys.js';
import { parseClaim } from './records.js';

/** The keys of the claims, without their values. */
export interface Claims {
  readonly revision: number;
  /** Claims whose lease has a key below `leases/`. The deletion of that key announces the end of the lease. */
  readonly announced: readonly string[];
  /** Claims whose lease is gone, or whose holder found no room for that key. */
  readonly doubtful: readonly string[];
  readonly leaseKeys: readonly string[];
  /** Jobs below `held/` that no consumer has claimed yet. */
  readonly unclaimed: readonly KeyValue[];
}

export function readingClaims({ keys }: QueueContext): GetOperation[] {
  const parts = ['active', 'held', 'leases'] as const;
  return parts.map((part) => get(keys.range(part), { keysOnly: true }));
}

/** Takes the results of `readingClaims`. */
export function claimsOf({ keys }: QueueContext, results: readonly GetResult[]): Claims {
  const [active = [], held = [], leases = []] = results.map(({ kvs }) => kvs);
  const alive = new Set(leases.map((kv) => parseLease(keys.restOf('leases', kv))));
  const announced: string[] = [];
  const doubtful = held.filter(({ version }) => version > 1).map((kv) => kv.keyText());
  for (const kv of active) {
    const lease = parseLease(keys.restOf('active', kv));
    if (lease !== undefined) (alive.has(lease) ? announced : doubtful).push(kv.keyText());
  }
  return {
    revision: results[0]?.revision ?? 0,
    announced,
    doubtful,
    leaseKeys: leases.map((kv) => kv.keyText()),
    unclaimed: held.filter(({ version }) => version === 1),
  };
}

export async function readClaims(context: QueueContext, settings: CallSettings): Promise<Claims> {
  const { results } = await context.client.kv.transact({ then: readingClaims(context) }, settings);
  return claimsOf(context, results);
}

/** A claim as the store has it. */
export interface StoredBatch extends Batch {
  readonly holder: string | undefined;
}

/** Reads a claim and the jobs that it still holds. Without `hasValues`, their values are empty. Undefined if the key is gone, or is no claim. */
export async function readBatch(
  context: QueueContext,
  key: string,
  { revision, hasValues }: { readonly revision: number; readonly hasValues: boolean },
  settings: CallSettings,
): Promise<StoredBatch | undefined> {
  const { client, keys } = context;
  const kv = await client.kv.find(key, { ...settings, revision });
  if (kv === undefined) return undefined;
  // A key below `held/` has the name of the claim, its record, and then the value of its one job.
  const isSingleKey = key.startsWith(keys.key('held', ''));
  const text = kv.text();
  const start = isSingleKey ? text.indexOf('\n') + 1 : 0;
  const lease = parseLease(isSingleKey ? text : keys.restOf('active', kv));
  const { entries, holder, length } = parseClaim(text.slice(start));
  if (lease === undefined || entries.length === 0) return undefined;
  const batch = { key, lease, holder, revision: kv.modRevision, open: new Set<Claimed>() };
  const valueKeys = entries.map(({ job }) => [keys.key('values', job)]);
  const found = isSingleKey
    ? [[kv]]
    : await findAll(context, valueKeys, settings, { revision, keysOnly: !hasValues });
  const skipped = isSingleKey ? new TextEncoder().encode(text.slice(0, start + length)).length : 0;
  for (const [at, entry] of entries.entries()) {
    const stored = found[at]?.[0];
    if (stored === undefined || stored.modRevision > batch.revision) continue;
    const { key, modRevision, createRevision } = stored;
    const value = stored.bytes.subarray(skipped);
    batch.open.add({
      ...entry,
      batch,
      key,
      value,
      modRevision,
      createRevision,
      isAnonymous: false,
    });
  }
  return batch;
}

/** Reads these claims, and whether their leases are alive. */
export async function readBatches(
  context: QueueContext,
  { announced, doubtful, revision }: Claims,
  settings: CallSettings,
): Promise<(StoredBatch & { readonly isAlive: boolean })[]> {
  const options = { revision, hasValues: false };
  const reads = [...announced, ...doubtful].map((key) =>
    readBatch(context, key, options, settings),
  );
  const batches = (await Promise.all(reads)).filter((batch) => batch !== undefined);
  const unsure = batches.filter(({ key }) => doubtful.includes(key)).map(({ lease }) => lease);
  const ended = new Set<bigint>();
  for (const lease of new Set(unsure))
    if ((await context.client.lease.find(lease, settings)) === undefined) ended.add(lease);
  return batches.map((batch) => ({ ...batch, isAlive: !ended.has(batch.lease) }));
}

/** The claims whose lease has ended. */
export async function readAbandoned(
  context: QueueContext,
  claims: Claims,
  settings: CallSettings,
): Promise<StoredBatch[]> {
  const batches = await readBatches(context, { ...claims, announced: [] }, settings);
  return batches.filter(({ isAlive }) => !isAlive);
}

/** Returns the jobs of a claim to the queue, in their order, and deletes it. It stops if another consumer is doing the same. */
export async function recover(
  context: QueueContext,
  key: string,
  revision: number,
  settings: CallSettings,
): Promise<void> {
  const batch = await readBatch(context, key, { revision, hasValues: true }, settings);
  if (batch === undefined) return;
  if (batch.open.size === 0) await context.client.kv.transact(endingStep(batch, []), settings);
  for (const claimed of batch.open) {
    if (!(await endOne(context, { claimed, outcome: abandoned(claimed) }, true, settings))) return;
    batch.open.delete(claimed);
  }
}
