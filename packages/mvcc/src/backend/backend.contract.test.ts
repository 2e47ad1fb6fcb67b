// Every backend keeps the contract of backend.ts: the same cases on SQLite files and in memory.
import { writeFileSync } from 'node:fs';
import { runSeed } from '@kv/harness/campaign';
import { describe, it } from 'vitest';
import { backendContract } from '../testing/backend-contract.js';
import { formatContract } from '../testing/format-contract.js';
import type { BackendHarness } from '../testing/backend-harness.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { shrinkThroughCrashes } from '../testing/shrink-contract.js';
import { copyDatabase, inMemory, scratch } from '../../test/scratch.js';
import { SqliteBackend } from './sqlite/sqlite-backend.js';
import type { SqliteBackendOptions } from './sqlite/sqlite-backend.js';

const { path } = scratch();

function sqlite(options: SqliteBackendOptions): BackendHarness {
  const open = (at: string): Promise<SqliteBackend> => SqliteBackend.open(at, options);
  return {
    open: () => open(path()),
    async reopen(backend) {
      await backend.close();
      return open(backend.name);
    },
    async crash(backend) {
      const target = path();
      copyDatabase(backend.name, target);
      const survivor = await open(target);
      backend.rollback();
      await backend.close();
      return survivor;
    },
    openImage(image) {
      const target = path();
      writeFileSync(target, image);
      return open(target);
    },
    place(image, backend) {
      const file = `${backend.name}.received`;
      writeFileSync(file, image);
      return file;
    },
  };
}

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
  ['SqliteBackend', sqlite({})],
  ['SqliteBackend with a thread that writes', sqlite({ threadBytesMin: 0 })],
  ['MemoryBackend', memory],
] as const)('%s', (_name, harness) => {
  for (const example of [...backendContract, ...formatContract])
    it(example.name, () => example.run(harness));
});

it.each([Infinity, 0])(
  'SQLite shrinks through crashes, with a writer thread from %d bytes on',
  (threadBytesMin) => shrinkThroughCrashes(sqlite({ threadBytesMin }), runSeed),
  60_000,
);
