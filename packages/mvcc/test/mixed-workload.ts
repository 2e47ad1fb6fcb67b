/** A seeded workload with leases, compactions, and values of all sizes that compress well, badly or not at all. */
import { createHash } from 'node:crypto';
import { COMPRESSION_FEATURE, DICTIONARY_FEATURE } from '../src/state/compression.js';
import { encodeFeatureSet, featureSetKey } from '../src/formats/feature-set.js';
import { dictionaryFormat, featureSetFormat } from '../src/formats/formats.js';
import type { LeaseId } from '../src/model.js';
import type { MvccStore } from '../src/store.js';
import type { RandomBelow } from '../src/testing/damage.js';
import { finish, key, pairsOf, rev } from './scratch.js';
import { seededRandom } from './seeded-random.js';

const LEASES = [0n, 0n, 0n, 7n, -1n, 2n ** 63n - 1n] as LeaseId[];

export function mixedValue(random: RandomBelow): Buffer {
  const bytes = random(40) === 0 ? random(200_000) : random(2) === 0 ? random(9000) : random(500);
  const noise = createHash('shake128', { outputLength: random(3) === 0 ? bytes : bytes >> 2 });
  const value = Buffer.alloc(bytes, random(2));
  noise
    .update(`${random(2 ** 30)}`)
    .digest()
    .copy(value);
  if (random(2) === 0) value.write(POD_START, 'latin1');
  return value;
}

/** A value that begins like this is compressed with the dictionary, and refers to it. */
export const POD_START =
  'k8s\0\n\t\n\x02v1\x12\x03Pod"f:terminationMessagePath":{},"f:terminationMessagePolicy":{}';

export type Compression = 'off' | 'plain' | 'dictionary';

/** Applies the next `count` entries in one batch. An entry depends only on the seed and its index, so it can be replayed after a crash. */
export function applyMixed(store: MvccStore, seed: number, count: number): void {
  const txn = store.begin();
  const from = store.consistentIndex.index;
  for (let index = from + 1; index <= from + count; index++) {
    const random = seededRandom(seed * 1_000_003 + index * 7919);
    txn.beginRequest();
    for (let n = random(4); n > 0; n--) {
      const name = key(`k\xff${random(120)}`);
      if (random(5) === 0) txn.deleteRange({ type: 'single', key: name });
      else txn.put(name, mixedValue(random), LEASES[random(LEASES.length)] ?? (0n as LeaseId));
    }
    const { revision } = txn.endRequest();
    if (random(60) === 0) txn.compact(rev(Math.max(1, revision - random(40))));
  }
  txn.setConsistentIndex({ index: from + count, term: 1 });
  txn.end();
}

/** The switch takes effect with the backend's next transaction, which this function begins by a checkpoint. */
export async function switchCompression(store: MvccStore, to: Compression): Promise<void> {
  const txn = store.begin();
  const enabled = {
    off: [],
    plain: [COMPRESSION_FEATURE],
    dictionary: [COMPRESSION_FEATURE, DICTIONARY_FEATURE],
  }[to];
  txn.bucket('meta').put(featureSetKey, encodeFeatureSet({ enabled, disabled: [], purgeIndex: 0 }));
  store.raiseFormat(
    Math.max(store.format, to === 'dictionary' ? dictionaryFormat : featureSetFormat),
  );
  txn.end();
  await store.checkpoint();
}

/** Finishes the compaction, and returns everything by which two stores can differ. */
export function describeStore(store: MvccStore) {
  while (store.compactSlice() === 'more');
  const pairsAt = (at: number): string[] => {
    const view = store.read(rev(at));
    if (view.type !== 'view') return [view.type];
    return pairsOf(view).map(({ encoded }) => createHash('md5').update(encoded).digest('hex'));
  };
  const { liveKeys, indexedKeys, revisions } = store.counts;
  return {
    counts: [liveKeys, indexedKeys, revisions],
    summary: store.summarize(),
    hash: finish(store.hashKv()),
    newest: pairsAt(store.revision),
    oldest: pairsAt(Math.max(1, store.compactRevision)),
  };
}
