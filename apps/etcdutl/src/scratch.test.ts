/** Goal: a lack of room for intermediate files names TMPDIR, whichever step meets it, and no other full disk is blamed on TMPDIR. */
import { MvccError } from '@kv/mvcc';
import { expect, it } from 'vitest';
import { withDatabase } from './database-file.js';
import { dumpDatabase } from './dump/dump-database.js';
import { withScratch } from './scratch.js';
import { backup } from './testing/directories.js';

const ENOSPC = Object.assign(new Error('ENOSPC: no space left on device, write'), {
  code: 'ENOSPC',
});
const OF_STORE = new MvccError('disk-full', 'SQLITE_FULL. Free disk space, then restart');
const PLACE = { bytes: 0, bytesInAll: 64 * 2 ** 20 };
const ADVICE =
  /^not enough space for intermediate files in .*: set TMPDIR to a writable folder with free space\. Allow about 64 MiB for the whole command$/;

it.each([ENOSPC, OF_STORE, new Error('the replay failed', { cause: OF_STORE })])(
  'rewords "%s"',
  async (error) => {
    const fail = (): Promise<never> => Promise.reject(error);
    await expect(withScratch(fail, PLACE)).rejects.toThrow(ADVICE);
    await expect(withScratch(() => withScratch(fail), PLACE)).rejects.toThrow(ADVICE);
    await expect(withScratch((folder) => withScratch(fail, folder), PLACE)).rejects.toThrow(ADVICE);
  },
);

it('states the need of the whole command when the first step does not fit', async () => {
  const place = { bytes: 2 ** 60, bytesAtLeast: () => 2 ** 59, bytesInAll: 2 ** 62 };
  await expect(withScratch(() => Promise.resolve(), place)).rejects.toThrow(`about ${2 ** 42} MiB`);
});

it('does not blame TMPDIR if the output of a dump does not fit', async () => {
  const stdout = (): never => {
    throw ENOSPC;
  };
  const options = { prefix: '', io: { stdout } } as unknown as Parameters<typeof dumpDatabase>[1];
  const dump = (): Promise<void> =>
    withDatabase(backup, (database) => dumpDatabase(database, options));
  await expect(withScratch(dump)).rejects.toThrow('cannot write the output');
});
