/** What the system is asked to do with a file. Goal: nothing that others have to wait for. */
import { mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { afterAll, expect, it } from 'vitest';
import { FileSink } from './file.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-bolt-file-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

const MIB = 1024 * 1024;
const ext4 = 0xef53;
const isOnExt4 = process.platform === 'linux' && statfsSync(folder).type === ext4;

/** Bytes that this process has written and removed again before they went to the disk. */
const cancelledBytes = (): number =>
  Number(/^cancelled_write_bytes: (\d+)$/m.exec(readFileSync('/proc/self/io', 'latin1'))?.[1]);

it(
  'a file that is removed soon is never written to the disk',
  needs(need.that(isOnExt4, 'the temporary directory is not on ext4')),
  () => {
    const path = join(folder, 'copy');
    writeFileSync(path, '');
    const before = cancelledBytes();
    const sink = new FileSink(path);
    for (let at = 0; at < 8 * MIB; at += MIB) sink.write(new Uint8Array(MIB), at);
    sink.close();
    rmSync(path);
    expect(cancelledBytes() - before).toBeGreaterThan(6 * MIB);
  },
);

it('a file that is there is emptied', () => {
  const path = join(folder, 'old');
  writeFileSync(path, 'something longer');
  const sink = new FileSink(path);
  sink.write(Buffer.from('new'), 0);
  sink.close();
  expect(readFileSync(path, 'latin1')).toBe('new');
});
