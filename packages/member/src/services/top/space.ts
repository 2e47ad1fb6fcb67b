/** Adds up the stored versions of keys by prefix. */
import type { Key, MvccStore, Steps } from '@kv/mvcc';
import type { SpaceCounts } from '@kv/proto/top';
import { rowLength, type Grouping } from '../../pipeline/traffic/grouping.js';
import { TopTable } from '../../pipeline/traffic/top-table.js';
import type { Viewer } from '../../pipeline/traffic/viewer.js';

export type Sizes = Record<keyof SpaceCounts, number>;

export interface Space {
  readonly total: Sizes;
  readonly prefixes: TopTable<Sizes>;
}

function newSizes(): Sizes {
  return { keys: 0, bytes: 0, historyVersions: 0, historyBytes: 0 };
}

/** Counts only the versions that were written after `afterRevision`. */
export function* measureSpace(
  store: MvccStore,
  grouping: Grouping,
  viewer: Pick<Viewer, 'seesKeys'>,
  afterRevision = 0,
): Steps<Space> {
  const total = newSizes();
  const prefixes = new TopTable(newSizes);
  const visit = (key: Key, bytes: number, isCurrent: boolean): void => {
    if (!viewer.seesKeys({ type: 'single', key })) return;
    addTo(total, bytes, isCurrent);
    addTo(prefixes.add(key, rowLength(grouping, key, key.length), '', bytes), bytes, isCurrent);
  };
  yield* store.visitSizes(grouping.prefix, visit, afterRevision);
  return { total, prefixes };
}

function addTo(sizes: Sizes, bytes: number, isCurrent: boolean): void {
  if (isCurrent) {
    sizes.keys += 1;
    sizes.bytes += bytes;
  } else {
    sizes.historyVersions += 1;
    sizes.historyBytes += bytes;
  }
}
