/**
 * Fills a store with every kind of content, and collects a member's responses about it. Tests compare these before and
 * after the member changes its program.
 */
import { allKeys, del, prefix, put, when, type Client } from '@kv/client';

const LARGE_BYTES = 600_000;
const LEASE_SECONDS = 90_000_000;

/**
 * Writes keys with several versions, a compaction and leases. Returns the first revision whose events the compaction
 * has left complete.
 */
export async function fillStore({ kv, lease }: Client): Promise<number> {
  for (let n = 0; n < 40; n += 1) await kv.put(`/app/${n % 10}`, `value ${n}`);
  const many = Array.from({ length: 100 }, (_, n) => put(`/many/${n}`, 'x'.repeat(n * 3)));
  await kv.transact({ if: [when.missing('/many/0')], then: many });
  await kv.delete(prefix('/many/5'));
  const { revision } = await kv.put(Uint8Array.of(0x2f, 0xff), Uint8Array.of(0, 1, 255));
  await kv.put('/large', 'z'.repeat(LARGE_BYTES));
  const { id } = await lease.grant(LEASE_SECONDS);
  await kv.put('/leased/a', '1', { lease: id });
  await kv.put('/leased/b', '2', { lease: id });
  await lease.grant(LEASE_SECONDS);
  await kv.compact(revision, { physical: true });
  await kv.transact({ then: [put('/app/1', 'again'), del('/app/2'), put('/new', '')] });
  await kv.delete('/app/1');
  // Skip the compacted revision itself, because its hash depends on whether the member has restarted since the
  // compaction.
  return revision + 1;
}

/**
 * Collects the responses that must not change: the hash, keys and events of each revision from `from` to `to`, the
 * leases, and the members.
 */
export async function answersOf(client: Client, from: number, to: number): Promise<unknown> {
  const revisions = Array.from({ length: to - from + 1 }, (_, n) => from + n);
  const hashes = [];
  const contents = [];
  for (const revision of revisions) {
    const { hash } = await client.maintenance.hashKeys(revision);
    hashes.push(hash);
    contents.push((await client.kv.get(allKeys, { revision })).kvs.map(plain));
  }
  const events = [];
  const watch = client.watch(allKeys, { startRevision: from });
  for await (const batch of watch) {
    const asked = batch.events.filter(({ kv }) => kv.modRevision <= to);
    events.push(...asked.map(({ type, kv }) => ({ type, kv: plain(kv) })));
    if (batch.revision >= to) break;
  }
  const leases = [];
  for (const id of (await client.lease.list()).toSorted()) {
    const state = await client.lease.find(id, { keys: true });
    const keys = state?.keys.map((key) => Buffer.from(key).toString()).toSorted();
    leases.push({ id, grantedSeconds: state?.grantedSeconds, keys });
  }
  return { hashes, contents, events, leases, members: await client.cluster.members() };
}

type Pair = Awaited<ReturnType<Client['kv']['get']>>['kvs'][number];

/** Converts bytes to text, so that a failed comparison prints readably. */
function plain({ key, bytes, ...versions }: Pair): unknown {
  const { createRevision, modRevision, version, lease } = versions;
  const text = (part: Uint8Array): string => Buffer.from(part).toString('latin1');
  return { key: text(key), value: text(bytes), createRevision, modRevision, version, lease };
}
