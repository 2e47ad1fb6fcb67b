/**
 * The contract tests for snapshots of a backend: it must copy itself consistently while it is written, and be
 * replaceable by another database.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import type { Backend, BackendImage } from '../backend/backend.js';
import { MvccError } from '../errors.js';
import { append, bytes, commitRecords, inTransaction, text } from './backend-harness.js';
import type { BackendHarness, ContractCase } from './backend-harness.js';

async function bytesOf(image: BackendImage): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of image.chunks) parts.push(chunk);
  return Buffer.concat(parts);
}

export async function imageOf(backend: Backend): Promise<Uint8Array> {
  const image = await backend.exportImage();
  const whole = await bytesOf(image);
  await image.close();
  return whole;
}

/**
 * Creates a backend with one row, and a file beside it with the copy of another backend, in which that row has a
 * different value.
 */
async function withReplacement(
  harness: BackendHarness,
): Promise<{ readonly backend: Backend; readonly file: string }> {
  const other = await harness.open();
  inTransaction(other, () => {
    append(other, 7);
    other.writeRow('b', bytes('k'), bytes('new'));
  });
  const image = await imageOf(other);
  await other.close();
  const backend = await harness.open();
  inTransaction(backend, () => {
    append(backend, 1, 2);
    backend.writeRow('b', bytes('k'), bytes('old'));
  });
  await backend.checkpoint();
  return { backend, file: harness.place(image, backend) };
}

export const imageContract: readonly ContractCase[] = [
  {
    name: 'keeps a table that it has never heard of over a crash, in an image and in a replacement',
    async run(harness) {
      const keys = ['', '\0', 'a', '\xff'];
      const rowsOf = (backend: Backend): unknown =>
        backend.scanRows('table/t', undefined, 9).map(({ key, value }) => [text(key), text(value)]);
      const expected = keys.map((key) => [key, `${key}!`]);
      let backend = await harness.open();
      inTransaction(backend, () => {
        for (const key of keys) backend.writeRow('table/t', bytes(key), bytes(`${key}!`));
      });
      await backend.checkpoint();
      backend = await harness.crash(backend);
      deepStrictEqual(rowsOf(backend), expected);
      const image = await imageOf(backend);
      await backend.close();
      const old = await harness.open();
      inTransaction(old, () => {
        old.writeRow('table/gone', bytes('k'), bytes('old'));
      });
      await old.prepareReplacement(harness.place(image, old));
      const next = old.replace();
      deepStrictEqual([next.bucketNames(), rowsOf(next)], [['table/t'], expected]);
      await next.close();
    },
  },
  {
    name: 'exports a consistent image while transactions go on',
    async run(harness) {
      const backend = await harness.open();
      inTransaction(backend, () => {
        append(backend, 1, 2);
        backend.writeRow('b', bytes('k'), bytes('v'));
      });
      const exporting = backend.exportImage();
      commitRecords(backend, 3);
      const image = await exporting;
      const whole = await bytesOf(image);
      strictEqual(whole.length, image.bytes);
      await image.close();
      await image.close();
      await backend.close();
      const copy = await harness.openImage(whole);
      strictEqual(text(copy.readRecords([1, 2])), 'h1t1h2t2');
      strictEqual(text(copy.readRow('b', bytes('k'))), 'v');
      await copy.close();
    },
  },
  {
    name: 'reads rows out of the copy, not out of what came later',
    async run(harness) {
      const { backend } = await withReplacement(harness);
      const address = { bucket: 'b', key: bytes('k') };
      const image = await backend.exportImage([address, { bucket: 'b', key: bytes('none') }]);
      inTransaction(backend, () => {
        backend.writeRow('b', bytes('k'), bytes('later'));
      });
      strictEqual(text(image.rows[0]), 'old');
      strictEqual(image.rows[1], undefined);
      await image.close();
      await backend.close();
    },
  },
  {
    name: 'is replaced by another database, and stays so',
    async run(harness) {
      const { backend, file } = await withReplacement(harness);
      backend.begin();
      backend.writeRow('b', bytes('open'), bytes('given up'));
      await backend.prepareReplacement(file);
      strictEqual(text(backend.readRow('b', bytes('k'))), 'old');
      let next = backend.replace();
      strictEqual(next.name, backend.name);
      strictEqual(text(next.readRow('b', bytes('k'))), 'new');
      strictEqual(text(next.scanHeads(1, 9, 1e6)), 'h7');
      commitRecords(next, 8);
      await next.checkpoint();
      next = await harness.reopen(next);
      strictEqual(text(next.scanHeads(1, 9, 1e6)), 'h7h8');
      deepStrictEqual(next.verify(), []);
      await next.close();
    },
  },
  {
    name: 'a crash after the replacement was prepared finds the new database',
    async run(harness) {
      const { backend, file } = await withReplacement(harness);
      commitRecords(backend, 3);
      await backend.prepareReplacement(file);
      const survivor = await harness.crash(backend);
      strictEqual(text(survivor.scanHeads(1, 9, 1e6)), 'h7');
      deepStrictEqual(survivor.verify(), []);
      await survivor.close();
    },
  },
  {
    name: 'reads a copy on after it was replaced, beside copies that are made then',
    async run(harness) {
      const { backend, file } = await withReplacement(harness);
      const before = await backend.exportImage();
      await backend.prepareReplacement(file);
      const next = backend.replace();
      const after = await next.exportImage([{ bucket: 'b', key: bytes('k') }]);
      strictEqual(text(after.rows[0]), 'new');
      const old = await harness.openImage(await bytesOf(before));
      strictEqual(text(old.readRow('b', bytes('k'))), 'old');
      await old.close();
      await before.close();
      const copy = await harness.openImage(await bytesOf(after));
      strictEqual(text(copy.scanHeads(1, 9, 1e6)), 'h7');
      await copy.close();
      await next.close();
    },
  },
  {
    name: 'is replaced while it is copied: the copy is whole or fails, and the new database keeps what it is given',
    async run(harness) {
      const { backend, file } = await withReplacement(harness);
      inTransaction(backend, () => {
        for (let i = 3; i < 40; i++) backend.appendRecord(i, bytes('h'), new Uint8Array(1_000_000));
      });
      const copied = backend.exportImage().then(
        async (image) => {
          ok((await bytesOf(image)).length >= 37_000_000);
          await image.close();
        },
        (error: unknown) => {
          strictEqual(error instanceof MvccError && error.code, 'replaced');
        },
      );
      await backend.prepareReplacement(file);
      const next = backend.replace();
      commitRecords(next, 8);
      await copied;
      await next.checkpoint();
      const survivor = await harness.crash(next);
      strictEqual(text(survivor.scanHeads(1, 9, 1e6)), 'h7h8');
      await survivor.close();
    },
  },
];
