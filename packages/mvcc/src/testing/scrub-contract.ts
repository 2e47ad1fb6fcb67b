/** The contract tests of the scrub, which reads a backend in its own way: in slices, between the writes of an open store. */
import { ok, strictEqual, throws } from 'node:assert/strict';
import type { ScrubPass } from '../maintenance/scrub.js';
import { MvccStore } from '../store.js';
import type { ContractCase } from './backend-harness.js';
import { damageStore, type DamageKind } from './damage.js';
import { applyEntries } from './workload.js';
import type { Key, LeaseId, Revision } from '../model.js';

const KEYS = 1500;

/** Writes every key once, with enough records for several slices. */
function overwrite(store: MvccStore): void {
  const txn = store.begin();
  for (let n = 0; n < KEYS; n++) {
    txn.beginRequest();
    txn.put(`scrubbed-${n}` as Key, new Uint8Array(100).fill(n), 0n as LeaseId);
    txn.endRequest();
  }
  txn.end();
}

function finish(pass: ScrubPass, between: () => void = () => undefined): number {
  let slices = 1;
  for (; pass.step() === 'more'; slices++) between();
  return slices;
}

const KINDS: readonly DamageKind[] = ['a bit of a value', 'a bit of a head', 'a lost record'];

export const scrubContract: readonly ContractCase[] = [
  {
    name: 'is scrubbed without a finding while it is written and compacted',
    async run(harness) {
      await using store = await MvccStore.open(await harness.open());
      overwrite(store);
      overwrite(store);
      await store.checkpoint();
      const txn = store.begin();
      txn.compact((store.revision - 10) as Revision);
      txn.end();
      const pass = store.scrub();
      let index = 0;
      const slices = finish(pass, () => {
        store.compactSlice();
        applyEntries(store, index, ++index);
      });
      ok(slices > 3 && pass.records >= KEYS && pass.records < 2 * KEYS);
      const second = store.scrub();
      finish(second);
      strictEqual(second.records, store.counts.revisions);
    },
  },
  ...KINDS.map((kind): ContractCase => ({
    name: `is found damaged by the scrub: ${kind}`,
    async run(harness) {
      const backend = await harness.open();
      await using store = await MvccStore.open(backend);
      overwrite(store);
      await store.checkpoint();
      damageStore(backend, kind, (bound) => bound >> 1);
      await backend.checkpoint();
      throws(() => finish(store.scrub()), { code: 'corrupt' });
      strictEqual(store.failure, undefined);
    },
  })),
];
