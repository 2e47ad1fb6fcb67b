/** Visits the size of every stored version of some keys, without reading any value. */
import { firstSeqOf } from './history.js';
import type { Key } from '../model.js';
import { keyOf, type StoreCore } from '../core/store-core.js';
import type { Steps } from '../api/work-meter.js';

/** The most records, and bytes of keys, that one step visits. That takes about half a millisecond. */
const STEP_RECORDS_MAX = 200;
const STEP_BYTES_MAX = 64 * 1024;

/** `bytes` is the size of the encoded KeyValue. `isCurrent` is false for a deletion, and for a version that was replaced or deleted. */
export type SizeVisitor = (key: Key, bytes: number, isCurrent: boolean) => void;

export function* visitRecordSizes(
  core: StoreCore,
  prefix: Key,
  visit: SizeVisitor,
  afterRevision: number,
): Steps<void> {
  // Records that are written later are left out, so that the scan ends under any load and counts no key twice.
  const endSeq = core.state.nextSeq;
  core.guard();
  for (let after = afterRevision === 0 ? 0 : firstSeqOf(core, afterRevision + 1) - 1; ;) {
    const bytes = core.backend.scanHeads(after + 1, STEP_RECORDS_MAX, STEP_BYTES_MAX);
    if (bytes.length === 0) return;
    const run = core.heads(bytes, after);
    while (run.next()) {
      if (run.seq >= endSeq) return;
      const { head } = run;
      const key = keyOf(head, bytes);
      if (!key.startsWith(prefix)) continue;
      const entry = core.index.find(key);
      const isCurrent = entry !== 0 && core.index.seqBelow(entry, endSeq) === run.seq;
      visit(key, head.headEnd - head.keyValueStart + head.tailBytes, isCurrent);
    }
    after = run.seq;
    yield;
    core.guard();
  }
}
