/** Runs the contract of backends (`backendContract` of `@kv/mvcc/testing`) on the files of an engine. */
import { cpSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SqliteBackend } from '@kv/mvcc';
import type { BackendHarness } from '@kv/mvcc/testing';
import { openEngineBackend } from '../open-backend.js';
import type { EngineModule } from '../port.js';

/** Stores are made below `folder`. */
export function storeHarness(name: string, module: EngineModule, folder: string): BackendHarness {
  let count = 0;
  const path = (): string => join(folder, `db-${++count}`);
  return {
    open: () => openEngineBackend(path(), name, module),
    async reopen(backend) {
      await backend.close();
      return openEngineBackend(backend.name, name, module);
    },
    async crash(backend) {
      const target = path();
      copyWhole(backend.name, target);
      const survivor = await openEngineBackend(target, name, module);
      await backend.close();
      return survivor;
    },
    // A copy is an SQLite database, whichever engine the store uses.
    openImage(image) {
      const target = path();
      writeFileSync(target, image);
      return SqliteBackend.open(target);
    },
    place(image, backend) {
      const file = `${backend.name}.received`;
      writeFileSync(file, image);
      return file;
    },
  };
}

/** Copies a folder consistently. It starts again if the engine's background threads have changed files meanwhile. */
export function copyWhole(from: string, to: string): void {
  for (;;) {
    try {
      const before = filesIn(from);
      cpSync(from, to, { recursive: true });
      if (filesIn(from) === before) return;
    } catch (error) {
      // A file was removed before it was copied.
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
    }
    rmSync(to, { recursive: true, force: true });
  }
}

function filesIn(folder: string): string {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
  return names.map((name) => `${name} ${statSync(join(folder, name)).size}`).join('\n');
}
