/**
 * The list of conformance scripts that run against both our daemon and the test cluster.
 */
import { newSeeds } from '@kv/harness/campaign';
import type { Script } from '../script.js';
import { kvScripts } from './kv.js';
import { leaseScripts } from './lease.js';
import { lockScripts } from './locks.js';
import { otherScripts } from './others.js';
import { randomScript } from './random.js';
import { txnScripts } from './txn.js';
import { watchScripts } from './watch.js';

export const scripts: readonly Script[] = [
  ...kvScripts,
  ...txnScripts,
  ...leaseScripts,
  ...watchScripts,
  ...lockScripts,
  ...otherScripts,
  ...newSeeds(3).map((seed) => randomScript(seed, 300)),
];
