// A workload in which one entry raises the data format. Both the process that is killed and the test that checks what
// survived apply it.
import { TextEncoder } from 'node:util';

export const raisingEntry = 4;
export const lastEntry = 6;

const text = new TextEncoder();

/** Applies the entries after the store's consistent index, up to `last`, as a replay of the Raft log would. */
export function applyUpTo(store, last, format) {
  for (let index = store.consistentIndex.index + 1; index <= last; index++) {
    const txn = store.begin();
    txn.beginRequest();
    txn.put(`key-${index % 3}`, text.encode(`${index}`.padEnd(700, '.')), 0n);
    const { revision } = txn.endRequest();
    if (index === raisingEntry) store.raiseFormat(format);
    if (store.format >= 2) store.revisionTimes.record(revision, 1000 * index);
    txn.bucket('lease').put(text.encode('last'), text.encode(`${index}`));
    txn.setConsistentIndex({ index, term: 1 });
    txn.end();
  }
}
