// A full disk or an exhausted quota is reported as `disk-full`, whichever call of SQLite runs into it.
import { appendFileSync, rmSync, statfsSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { mountSmallDisk, need, needs } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { engineError } from './sqlite-errors.js';
import { SqliteBackend } from './sqlite-backend.js';

function errorWith(code: string): Error {
  return Object.assign(new Error('disk I/O error'), { code });
}

describe('an error of the engine', () => {
  it.each([
    ['SQLITE_FULL', errorWith('SQLITE_FULL')],
    ['ENOSPC', errorWith('ENOSPC')],
    ['a wrapped ENOSPC', Object.assign(errorWith('io'), { cause: errorWith('ENOSPC') })],
    [
      'EDQUOT',
      Object.assign(errorWith('Unknown system error'), { errno: -constants.errno.EDQUOT }),
    ],
  ])('%s is a full disk by itself', (_, error) => {
    expect(engineError(error, '/d/db', 'commit', () => false).code).toBe('disk-full');
  });

  it.each(['SQLITE_IOERR_WRITE', 'SQLITE_IOERR_SHMSIZE', 'SQLITE_IOERR_FSYNC', 'SQLITE_CANTOPEN'])(
    '%s is a full disk if the folder takes no more',
    (code) => {
      const asked: string[] = [];
      const of = (isFull: boolean): string =>
        engineError(errorWith(code), '/d/db', 'commit', (folder) => {
          asked.push(folder);
          return isFull;
        }).code;
      expect([of(true), of(false)]).toEqual(['disk-full', 'io']);
      expect(asked).toEqual(['/d', '/d']);
    },
  );

  it('SQLITE_IOERR_READ is none', () => {
    expect(engineError(errorWith('SQLITE_IOERR_READ'), '/d/db', 'read', () => true).code).toBe(
      'io',
    );
  });
});

describe('a real disk without space', () => {
  it('is a full disk at every step of opening', needs(need.smallDisk()), async ({ skip }) => {
    using disk = mountSmallDisk(1);
    const folder = disk?.path ?? expect.unreachable('the small disk was not mounted');
    skip(statfsSync(folder).bsize !== 4096, 'the pages of a tmpfs are larger than 4 KiB');
    const pages = (): number => statfsSync(folder).bavail;
    // Depending on the free pages, opening fails at the lock file, the database, the `-shm` file or the WAL.
    for (let left = 0; left < 15; left += 3) {
      const ballast = join(folder, 'ballast');
      appendFileSync(ballast, Buffer.alloc((pages() - left) * 4096));
      await expect(SqliteBackend.open(join(folder, 'db')), `${left} pages`).rejects.toMatchObject({
        code: 'disk-full',
      });
      for (const name of ['ballast', 'db', 'db-wal', 'db-shm', 'db.lock', 'db.lock-journal']) {
        rmSync(join(folder, name), { force: true });
      }
    }
  });
});
