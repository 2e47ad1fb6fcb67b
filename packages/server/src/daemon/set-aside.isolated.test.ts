/** Goal: setting data aside loses no file, wherever it is interrupted. Method: each rename fails in turn, and the call is then repeated. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { setAside } from './set-aside.js';

const renames = vi.hoisted(() => ({ left: Infinity }));
vi.mock('node:fs', async (original) => {
  const real = await original<typeof fs>();
  const renameSync: typeof real.renameSync = (from, to) => {
    if (renames.left-- === 0) throw new Error('crash');
    real.renameSync(from, to);
  };
  return { ...real, renameSync };
});

const STORE = ['member/snap/db', 'member/snap/db-wal'];
const RECEIVED = 'member/snap/0000000000000009.snap.db';
const LOG = [RECEIVED, 'member/snap/1-2.snap', 'member/wal/0-0.wal', 'member/wal/1-5.wal'];
const STAYING = [
  'member/cluster.json',
  'member/snap/db.lock',
  'member/wal/.lock.tmp',
  'member/wal/notes.txt',
];

function dataDirWith(
  files: readonly string[],
  dataDir = fs.mkdtempSync(join(tmpdir(), 'kv-set-aside-')),
): string {
  onTestFinished(() => {
    fs.rmSync(dataDir, { recursive: true, force: true });
  });
  for (const file of files) {
    fs.mkdirSync(dirname(join(dataDir, file)), { recursive: true });
    fs.writeFileSync(join(dataDir, file), file);
  }
  return dataDir;
}

const filesIn = (folder: string): readonly string[] =>
  fs
    .readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(
      (name) => !name.startsWith('member/set-aside') && fs.statSync(join(folder, name)).isFile(),
    )
    .toSorted();

it.each([
  ['store', STORE, [...LOG, ...STAYING]],
  ['log', [...STORE, ...LOG], STAYING],
] as const)(
  'moves a lost %s into one folder, after a crash at any point',
  async (lost, moved, kept) => {
    for (let crashAt = 0; crashAt <= moved.length; crashAt++) {
      const dataDir = dataDirWith([...STORE, ...LOG, ...STAYING]);
      const options = { dataDir, walDir: '', lost, now: new Date(0) };
      renames.left = crashAt;
      await expect(setAside(options)).rejects.toThrow('crash');
      const folder = await setAside(options);
      expect([filesIn(folder), filesIn(dataDir)]).toEqual([moved.toSorted(), kept.toSorted()]);
      expect(await setAside(options)).toBe(folder);
    }
  },
);

it('keeps the two newest folders, even if the clock runs backwards', async () => {
  const dataDir = dataDirWith(STAYING);
  const folders: string[] = [];
  for (let n = 0; n < 11; n++) {
    dataDirWith(STORE, dataDir);
    folders.push(
      basename(await setAside({ dataDir, walDir: '', lost: 'store', now: new Date(-1000 * n) })),
    );
  }
  expect(fs.readdirSync(join(dataDir, 'member', 'set-aside')).toSorted()).toEqual(
    folders.slice(-2),
  );
});
