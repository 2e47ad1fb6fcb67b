/** Goal: the hash that is computed while a database is read equals the HashKV of the resulting store. Method: seeded histories over few keys, compacted anywhere. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BoltWriter, FileSink, FileSource } from '@kv/bolt';
import { scaled } from '@kv/harness/campaign';
import { MvccStore, SqliteBackend } from '@kv/mvcc';
import { KvHashBuilder } from '@kv/mvcc/internal';
import { afterAll, expect, it } from 'vitest';
import { liveKeys } from './live-keys.js';
import { readDatabase } from './read-database.js';
import { META_KEYS, nameOf, RECORD_BUCKET, revisionKey, ROW_BUCKETS } from '../etcd-schema.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-hash-database-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});
const path = join(folder, 'db');

function writeHistory(seed: number): readonly string[] {
  let keys: readonly string[] = [];
  let state = seed * 7919;
  const below = (limit: number): number => (state = (state * 48271) % 2147483647) % limit;
  const last = 1 + below(12);
  const compacted = below(last + 1);
  const sink = new FileSink(path);
  const writer = new BoltWriter(sink);
  for (const name of [...ROW_BUCKETS, RECORD_BUCKET].sort()) {
    writer.openBucket(nameOf(name));
    if (name === 'meta' && compacted > 0) {
      writer.put(nameOf(META_KEYS.scheduledCompact), revisionKey(compacted, 0));
    }
    const live = new Map<number, { readonly created: number; readonly version: number }>();
    for (let main = 2; name === RECORD_BUCKET && main <= last; main += 1) {
      // A transaction can change one key several times in a revision.
      const changes = main > compacted ? 1 + below(3) : 1;
      for (let sub = 0; sub < changes; sub += 1) {
        const key = 0x61 + below(1 + (seed % 3));
        const { created, version } = live.get(key) ?? { created: main, version: 0 };
        const isTombstone = version > 0 && below(2) === 0;
        if (isTombstone) live.delete(key);
        else live.set(key, { created, version: version + 1 });
        const rest = isTombstone
          ? []
          : [0x10, created, 0x18, main, 0x20, version + 1, 0x2a, 1, main];
        writer.put(revisionKey(main, sub, isTombstone), Uint8Array.of(0x0a, 1, key, ...rest));
      }
    }
    if (name === RECORD_BUCKET) keys = [...live.keys()].map((key) => String.fromCharCode(key));
    writer.closeBucket();
  }
  writer.finish();
  sink.close();
  return keys;
}

it('agrees with the store, with and without a compaction or a bumped revision', async () => {
  for (let seed = 1; seed <= scaled(60, 100); seed += 1) {
    writeHistory(seed);
    const bumpRevision = seed % 5 === 0 ? 100 : 0;
    const source = new FileSource(path);
    const backend = await SqliteBackend.open(join(folder, `store-${seed}`), {
      locked: false,
      isDraft: true,
    });
    const built = new KvHashBuilder();
    await readDatabase(source, backend, { bumpRevision }, built);
    await using store = await MvccStore.open(backend);
    const task = store.hashKv();
    if (!('step' in task)) throw new Error(task.type);
    let expected = task.step();
    while (expected === undefined) expected = task.step();
    const { hash, revision, compactRevision } = built.result ?? {};
    source.close();
    expect({ hash, hashRevision: revision, compactRevision }, `seed ${seed}`).toEqual(expected);
  }
});

it.each([1000, 100])('finds the live keys with %i bytes of memory for a pass', (passBytes) => {
  for (let seed = 1; seed <= scaled(15, 50); seed += 1) {
    const expected = writeHistory(seed).filter((key) => key !== 'b');
    using source = new FileSource(path);
    const found = [...liveKeys(source, (key) => key !== 'b', passBytes)];
    expect(found.map(String).sort(), `seed ${seed}`).toEqual(
      expected.sort().map((key) => `${key},1`),
    );
  }
});
