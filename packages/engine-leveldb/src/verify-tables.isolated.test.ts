/**
 * Goal: no damage to a table aborts the process, and a damaged value or an unfinished table is no reason to refuse a database.
 * Method: damage copies of a real database, then read and compact all of it. An abort ends this test's process.
 */
import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { openEngineBackend } from '@kv/engine';
import { temporaryDirectory } from '@kv/harness';
import { effort, runSeed, scaled } from '@kv/harness/campaign';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseManifest } from './files/manifest.js';
import * as engine from './index.js';

const KEYS = 600;
const scratch = temporaryDirectory();
const original = join(scratch.path, 'original');
const keyOf = (n: number) => Buffer.from(`key/${String(n).padStart(5, '0')}`);
const noise = (length: number, seed: number) =>
  createHash('shake256', { outputLength: length }).update(String(seed)).digest();
const MARKED = Buffer.from('a value whose bytes can be found: 0123456789');

const filesIn = (folder: string, pattern: RegExp) =>
  readdirSync(folder)
    .filter((name) => pattern.test(name))
    .sort()
    .map((name) => join(folder, name));
const tablesIn = (folder: string) => filesIn(folder, /\.ldb$/);

/** Each opening turns the log of the one before it into a table. */
async function writeTable(folder: string, changes: { key: Buffer; value: Buffer | undefined }[]) {
  const opened = await engine.open(folder);
  await opened.write(changes);
  await opened.close();
}

beforeAll(async () => {
  mkdirSync(original);
  const keys = Array.from({ length: KEYS }, (_, n) => n);
  const random = noise(KEYS * 40, 1);
  const values = [
    (n: number) => Buffer.from(`compressible ${n} `.repeat(3)),
    (n: number) =>
      n % 7 === 0 ? undefined : random.subarray(n * 40, n * 40 + (n % 5 === 0 ? 40 : 4)),
  ];
  for (const valueOf of values) {
    await writeTable(
      original,
      keys.map((n) => ({ key: keyOf(n), value: valueOf(n) })),
    );
  }
  await writeTable(original, [{ key: keyOf(0), value: MARKED }]);
  await writeTable(original, []);
  expect(tablesIn(original)).toHaveLength(3);
});

afterAll(scratch.remove);

function copy(): string {
  const folder = join(scratch.path, 'store', 'data');
  rmSync(folder, { recursive: true, force: true });
  cpSync(original, folder, { recursive: true });
  return folder;
}

function change(path = '', edit: (bytes: Buffer) => Buffer): void {
  writeFileSync(path, edit(readFileSync(path)));
}

async function useEverything(folder: string): Promise<void> {
  const opened = await engine.open(folder);
  const listing = opened.pairs(Uint8Array.of(0), Uint8Array.of(0xff));
  const attempts = [
    ...Array.from({ length: KEYS }, (_, n) => () => opened.get(keyOf(n))),
    async () => {
      while ((await listing.next()).length > 0);
    },
    () => listing.close(),
    () => opened.compact(),
  ];
  for (const attempt of attempts) {
    try {
      await attempt();
    } catch (error) {
      expect(String(error)).toContain('Corruption');
    }
  }
  await opened.close();
}

const DAMAGE = {
  flip: (bytes: Buffer, at: number) =>
    bytes.fill(bytes.readUInt8(at) ^ (1 << (at % 8)), at, at + 1),
  zeros: (bytes: Buffer, at: number) => bytes.fill(0, at, Math.min(bytes.length, at + 512)),
  noise: (bytes: Buffer, at: number) =>
    bytes.fill(noise(8, at), at, Math.min(bytes.length, at + 8)),
  cut: (bytes: Buffer, at: number) => bytes.subarray(0, at + 1),
};

it('refuses or survives every kind of damage', { timeout: 600_000 }, async () => {
  const damage = fc.record({
    kind: fc.constantFrom(
      ...Array.from({ length: 12 }, () => 'flip' as const),
      'noise',
      'zeros',
      'cut',
    ),
    table: fc.nat(1),
    place: fc.noBias(fc.nat()),
  });
  await fc.assert(
    fc.property(fc.array(damage, { minLength: 1, maxLength: 4 }), async (damages) => {
      const folder = copy();
      for (const { kind, table, place } of damages) {
        change(tablesIn(folder)[table], (bytes) => DAMAGE[kind](bytes, place % bytes.length));
      }
      await useEverything(folder).catch((error: unknown) => {
        expect(String(error)).toMatch(/the file \d+\.ldb is corrupt/);
      });
    }),
    { seed: runSeed, numRuns: scaled(100, 400) },
  );
});

it('reports a damaged key as damage of the store, and changes no file', async () => {
  const folder = copy();
  // This shortens the first key to three bytes.
  change(tablesIn(folder)[2], (bytes) => bytes.fill(3, 1, 2));
  const contents = () => filesIn(folder, /./).map((path) => readFileSync(path, 'hex'));
  const before = contents();
  await expect(openEngineBackend(join(folder, '..'), 'leveldb', engine)).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(/the file \d+\.ldb is corrupt/) as unknown,
  });
  expect(contents()).toEqual(before);
});

it('opens a database with only a damaged value', async () => {
  const folder = copy();
  change(tablesIn(folder)[2], (bytes) => DAMAGE.flip(bytes, bytes.indexOf('0123456789')));
  const opened = await engine.open(folder);
  expect(opened.get(keyOf(0))).toHaveLength(MARKED.length);
  await opened.close();
});

it('ignores a table that a crash has left unfinished', async () => {
  const folder = copy();
  const table = readFileSync(tablesIn(folder)[0] ?? '');
  writeFileSync(join(folder, '000099.ldb'), table.fill(0, 0, 4096));
  const opened = await engine.open(folder);
  expect(Buffer.from(opened.get(keyOf(0)) ?? [])).toEqual(MARKED);
  await opened.close();
});

it('finds the tables that LevelDB keeps, in a manifest of several blocks', async () => {
  const folder = copy();
  const opened = await engine.open(folder);
  for (let n = 0; n < 12; n++) {
    const key = Buffer.concat([keyOf(n * 100), Buffer.alloc(5000 + n, n)]);
    await opened.write([{ key, value: MARKED }]);
    await opened.compact();
  }
  await opened.close();
  const manifest = readFileSync(filesIn(folder, /^MANIFEST/)[0] ?? '');
  expect(manifest.length).toBeGreaterThan(2 * 32_768);
  expect(
    parseManifest(manifest)
      .tables.toSorted((a, b) => a.number - b.number)
      .map(({ bytes }) => bytes),
  ).toEqual(tablesIn(folder).map((path) => statSync(path).size));
});

it('refuses a table with a damaged footer', async () => {
  const folder = copy();
  change(tablesIn(folder)[0], (bytes) => DAMAGE.flip(bytes, bytes.length - 3));
  await expect(engine.open(folder)).rejects.toThrow(/the file \d+\.ldb is corrupt/);
});

it('reports a compaction that has failed', async () => {
  const folder = copy();
  // The first block then claims another length than it decompresses to.
  change(tablesIn(folder)[0], (bytes) => DAMAGE.flip(bytes, 0));
  const opened = await engine.open(folder);
  await expect(opened.compact()).rejects.toThrow('Corruption');
  await opened.close();
});

it.each(['cut', 'flip'] as const)(
  'loses no table to a manifest with a %s anywhere',
  async (kind) => {
    const folder = copy();
    const writer = await engine.open(folder);
    // Each of these writes fills the memtable, so the next one turns it into a table.
    for (let n = 1; n <= 3; n++) await writer.write([{ key: keyOf(n), value: Buffer.alloc(5e6) }]);
    await writer.close();
    const [manifest = ''] = filesIn(folder, /^MANIFEST/);
    const [intact, tables] = [readFileSync(manifest), tablesIn(folder)];
    const work = join(scratch.path, 'work');
    let refused = 0;
    for (let at = 0; at < intact.length; at += effort > 0 ? 1 : 7) {
      writeFileSync(manifest, DAMAGE[kind](Buffer.from(intact), at));
      rmSync(work, { recursive: true, force: true });
      cpSync(folder, work, { recursive: true });
      const opened = await engine.open(work).catch(() => undefined);
      if (opened === undefined) {
        refused += 1;
        expect(tablesIn(work).length, `at ${at}`).toBeGreaterThanOrEqual(tables.length);
        continue;
      }
      expect(
        [1, 2, 3].map((n) => opened.get(keyOf(n))?.length),
        `at ${at}`,
      ).toEqual([5e6, 5e6, 5e6]);
      await opened.close();
    }
    expect(refused).toBeGreaterThan(0);
  },
  120_000,
);
