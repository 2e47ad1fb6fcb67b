// Lets the contract of a backend run on SQLite files.
import { writeFileSync } from 'node:fs';
import { SqliteBackend } from '../src/backend/sqlite/sqlite-backend.js';
import type { SqliteBackendOptions } from '../src/backend/sqlite/sqlite-backend.js';
import type { BackendHarness } from '../src/testing/backend-harness.js';
import { copyDatabase } from './scratch.js';

/** `path` returns a new path for each database. */
export function sqliteHarness(path: () => string, options: SqliteBackendOptions): BackendHarness {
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
