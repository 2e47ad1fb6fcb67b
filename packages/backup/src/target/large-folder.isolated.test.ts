/** Goal: the newest names of a large folder are known without reading it, whichever program changes it. Method: the readings are counted. */
import {
  linkSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { temporaryDirectory } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { fileNamesIn, NameSorter } from './folder-entries.js';
import { journalOf } from './folder-journal.js';
import { FolderTarget } from './folder.js';

vi.mock('./folder-entries.js', async (importOriginal) => {
  const real = await importOriginal<{ fileNamesIn: typeof fileNamesIn }>();
  return { ...real, fileNamesIn: vi.fn(real.fileNamesIn) };
});
vi.mock('node:timers/promises', () => ({ setTimeout: () => Promise.resolve() }));

it(
  'reads the folder only after a change that the journal does not explain',
  { timeout: 60_000 },
  async () => {
    using root = temporaryDirectory();
    const folder = join(root.path, 'h');
    mkdirSync(folder);
    writeFileSync(join(folder, 'a'), '');
    for (let n = 0; n < 1000; n++) linkSync(join(folder, 'a'), join(folder, `a${n}`));
    const [reader, writer] = [new FolderTarget(root.path), new FolderTarget(root.path)];
    const write = (name: string) =>
      writer.write(`h/${name}`, Readable.from([]), new AbortController().signal);
    const readings = async (): Promise<number> => {
      vi.mocked(fileNamesIn).mockClear();
      const names: string[] = [];
      for await (const page of reader.scan({ folder: 'h', after: 'b', floor: 'b' })) {
        names.push(...page.map(({ name }) => name.slice(2)));
      }
      expect(names).toEqual(
        readdirSync(folder)
          .filter((name) => name > 'b')
          .sort(),
      );
      return vi.mocked(fileNamesIn).mock.calls.length;
    };
    // An old timestamp makes a change visible, however coarse the clock of the file system is.
    utimesSync(folder, 1, 1);
    expect([await readings(), await readings()]).toEqual([1, 0]);
    await write('c');
    await write('d');
    await writer.remove('h/c');
    expect(await readings()).toBe(0);

    writeFileSync(join(folder, 'c'), 'put back by the operator');
    utimesSync(folder, 2, 2);
    await write('e');
    expect([await readings(), await readings()]).toEqual([1, 0]);

    writeFileSync(journalOf(folder), 'damaged\n'.repeat(5000));
    await write('f');
    expect(await readings()).toBe(0);
    expect(statSync(journalOf(folder)).size).toBeLessThan(20_000);

    rmSync(journalOf(folder));
    await write('g');
    utimesSync(folder, 3, 3);
    expect(await readings()).toBe(1);
    await write('h');
    expect(await readings()).toBe(0);
    expect(await writer.list()).toHaveLength(1007);
  },
);

it('sorts more names than one run holds', () => {
  const names = Array.from({ length: 50_000 }, (_, n) => String((n * 7919) % 50_000));
  const sorter = new NameSorter();
  for (const name of names) sorter.add(name);
  expect([...sorter.sorted()].flat().join()).toBe(names.sort().join());
});
