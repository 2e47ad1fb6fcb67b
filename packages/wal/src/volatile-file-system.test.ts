/** Goal: a log works on the file system in memory. Method: one of several segments is written, and opened again. */
import { toIndex, toTerm, type Entry } from '@kv/raft';
import { expect, it } from 'vitest';
import { volatileFileSystem } from './volatile-file-system.js';
import { Wal } from './wal.js';

it('gives back what a log has written', async () => {
  const options = { fileSystem: volatileFileSystem(), segmentBytes: 4096 };
  const entries = [1, 2, 3, 4, 5].map((n): Entry => ({
    type: 'normal',
    index: toIndex(n),
    term: toTerm(1),
    data: new Uint8Array(3000).fill(n),
  }));
  const written = await Wal.create('log', Uint8Array.of(1), options);
  for (const entry of entries) {
    written.append({ entries: [entry] });
    await written.sync();
  }
  await written.close();
  const { wal, recovered } = await Wal.open('log', options);
  expect(wal.segmentNames).toHaveLength(3);
  expect(recovered.entries).toEqual(entries);
  await wal.close();
});

it('has no file that was removed', () => {
  const fileSystem = volatileFileSystem();
  fileSystem.open('a/b', 'create');
  fileSystem.remove('a/b');
  expect(fileSystem.list('a')).toEqual([]);
  expect(() => fileSystem.open('a/b', 'read')).toThrow(expect.objectContaining({ code: 'ENOENT' }));
});
