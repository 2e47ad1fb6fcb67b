/**
 * The list of conformance scripts that run against both our daemon and the test cluster. `CONFORMANCE_SEEDS=100` adds
 * more random request sequences.
 */
import type { Script } from '../script.js';
import { kvScripts } from './kv.js';
import { leaseScripts } from './lease.js';
import { lockScripts } from './locks.js';
import { otherScripts } from './others.js';
import { randomScript } from './random.js';
import { txnScripts } from './txn.js';
import { watchScripts } from './watch.js';

const seeds = Number(process.env['CONFORMANCE_SEEDS'] ?? (process.env['KV_LONG'] === '1' ? 5 : 3));
const FIRST_SEED = 20_261_121;

export const scripts: readonly Script[] = [
  ...kvScripts,
  ...txnScripts,
  ...leaseScripts,
  ...watchScripts,
  ...lockScripts,
  ...otherScripts,
  ...Array.from({ length: seeds }, (_, n) => randomScript(FIRST_SEED + n, 300)),
];
