// The variants that backend.contract.test.ts leaves out: the contract with a writer thread, and shrinking without one.
import { runSeed } from '@kv/harness/campaign';
import { describe, it } from 'vitest';
import { scratch } from '../../test/scratch.js';
import { sqliteHarness } from '../../test/sqlite-harness.js';
import { backendContract } from '../testing/backend-contract.js';
import { formatContract } from '../testing/format-contract.js';
import { shrinkThroughCrashes } from '../testing/shrink-contract.js';

const { path } = scratch();

describe('SqliteBackend with a thread that writes', () => {
  const harness = sqliteHarness(path, { threadBytesMin: 0 });
  for (const example of [...backendContract, ...formatContract])
    it(example.name, () => example.run(harness));
});

it(
  'SQLite shrinks through crashes, without a writer thread',
  () => shrinkThroughCrashes(sqliteHarness(path, { threadBytesMin: Infinity }), runSeed),
  60_000,
);
