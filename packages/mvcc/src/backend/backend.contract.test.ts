// Every backend keeps the contract of backend.ts: the same cases on SQLite files and in memory.
import { runSeed } from '@kv/harness/campaign';
import { describe, it } from 'vitest';
import { backendContract } from '../testing/backend-contract.js';
import { formatContract } from '../testing/format-contract.js';
import type { BackendHarness } from '../testing/backend-harness.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { shrinkThroughCrashes } from '../testing/shrink-contract.js';
import { inMemory, scratch } from '../../test/scratch.js';
import { sqliteHarness } from '../../test/sqlite-harness.js';

const { path } = scratch();

const files = new Map<string, Uint8Array>();
const readFile = (name: string): Uint8Array => files.get(name) ?? new Uint8Array(0);

const memory: BackendHarness = {
  open: () => Promise.resolve(new MemoryBackend({ readFile })),
  reopen: (backend) => Promise.resolve(inMemory(backend).crash(Infinity)),
  crash: (backend) => Promise.resolve(inMemory(backend).crash(2)),
  openImage: (image) => Promise.resolve(MemoryBackend.fromImage(image)),
  place(image) {
    files.set('received', image);
    return 'received';
  },
};

describe.each([
  ['SqliteBackend', sqliteHarness(path, {})],
  ['MemoryBackend', memory],
] as const)('%s', (_name, harness) => {
  for (const example of [...backendContract, ...formatContract])
    it(example.name, () => example.run(harness));
});

it(
  'SQLite shrinks through crashes, with a writer thread',
  () => shrinkThroughCrashes(sqliteHarness(path, { threadBytesMin: 0 }), runSeed),
  60_000,
);
