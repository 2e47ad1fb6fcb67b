/**
 * The contract tests that every storage backend must pass, independent of the test runner. B1 to B4 in their names are
 * the guarantees that `backend.ts` lists.
 */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict';
import {
  append,
  backendCase,
  bytes,
  commitRecords,
  inTransaction,
  text,
} from './backend-harness.js';
import type { ContractCase } from './backend-harness.js';
import { imageContract } from './image-contract.js';
import { scrubContract } from './scrub-contract.js';

const records: readonly ContractCase[] = [
  backendCase('returns a record as head followed by tail, and undefined for none', (backend) => {
    commitRecords(backend, 1, 5);
    strictEqual(text(backend.readRecord(5)), 'h5t5');
    strictEqual(backend.readRecord(4), undefined);
    strictEqual(backend.readRecord(6), undefined);
  }),
  backendCase(
    'keeps records with empty heads or tails, zero bytes and bytes that are not UTF-8',
    (backend) => {
      const strange = Uint8Array.from({ length: 256 }, (_, i) => i);
      inTransaction(backend, () => {
        backend.appendRecord(1, strange, new Uint8Array(0));
        backend.appendRecord(2, bytes('\0'), strange);
        backend.appendRecord(Number.MAX_SAFE_INTEGER, strange, strange);
      });
      deepStrictEqual([...(backend.readRecord(1) ?? [])], [...strange]);
      deepStrictEqual([...backend.scanRecords(2, 1, 1e6)], [0, ...strange]);
      deepStrictEqual([...backend.scanHeads(3, 9, 1e6)], [...strange]);
      deepStrictEqual(
        [...backend.readRecords([Number.MAX_SAFE_INTEGER, 2])],
        [...strange, ...strange, 0, ...strange],
      );
    },
  ),
  backendCase(
    'scans heads and records ascending from a number, bounded in count and bytes',
    (backend) => {
      commitRecords(backend, 1, 2, 3, 7, 9);
      strictEqual(text(backend.scanHeads(2, 3, 1e6)), 'h2h3h7');
      strictEqual(text(backend.scanRecords(2, 3, 1e6)), 'h2t2h3t3h7t7');
      strictEqual(text(backend.scanHeads(10, 3, 1e6)), '');
      ok(backend.scanHeads(1, 5, 7).length <= 7);
      strictEqual(text(backend.scanRecords(1, 5, 1)), 'h1t1');
    },
  ),
  backendCase(
    'reads many records in the order asked for, leaving out what does not exist',
    (backend) => {
      commitRecords(backend, 1, 2, 3);
      strictEqual(text(backend.readRecords([3, 9, 1])), 'h3t3h1t1');
      strictEqual(text(backend.readRecords([])), '');
    },
  ),
  backendCase('deletes a closed interval of records', (backend) => {
    commitRecords(backend, 1, 2, 3, 4, 5);
    inTransaction(backend, () => {
      backend.deleteRecords(2, 4);
    });
    strictEqual(text(backend.scanHeads(1, 9, 1e6)), 'h1h5');
  }),
];

const rows: readonly ContractCase[] = [
  backendCase('writes, overwrites, reads and deletes rows, apart by bucket', (backend) => {
    inTransaction(backend, () => {
      backend.writeRow('a', bytes('k'), bytes('1'));
      backend.writeRow('a', bytes('k'), bytes('2'));
      backend.writeRow('b', bytes('k'), bytes('3'));
      backend.writeRow('b', bytes(''), bytes(''));
    });
    strictEqual(text(backend.readRow('a', bytes('k'))), '2');
    strictEqual(text(backend.readRow('b', bytes('k'))), '3');
    strictEqual(text(backend.readRow('b', bytes(''))), '');
    strictEqual(backend.readRow('c', bytes('k')), undefined);
    deepStrictEqual(backend.bucketNames(), ['a', 'b']);
    inTransaction(backend, () => {
      backend.deleteRow('a', bytes('k'));
    });
    deepStrictEqual(backend.bucketNames(), ['b']);
  }),
  backendCase('takes rows with long keys', (backend) => {
    const long = new Uint8Array(1_500_000).fill(7);
    inTransaction(backend, () => {
      backend.writeRow('b', long, bytes('1'));
    });
    strictEqual(text(backend.readRow('b', long)), '1');
  }),
  backendCase('scans rows in byte order of keys, after a key', (backend) => {
    const keys = ['', '\0', '\0\0', 'a', 'a\0', '\x7f', '\x80', '\xff', '\xff\0'];
    inTransaction(backend, () => {
      for (const key of keys.toReversed()) backend.writeRow('b', bytes(key), bytes(key));
    });
    const found = (after: Uint8Array | undefined, countMax: number): (string | undefined)[] =>
      backend.scanRows('b', after, countMax).map((row) => text(row.key));
    deepStrictEqual(found(undefined, 99), keys);
    deepStrictEqual(found(bytes('a'), 2), ['a\0', '\x7f']);
    deepStrictEqual(found(bytes('\xff\0'), 2), []);
  }),
  backendCase(
    'scans a table in order while its rows are added and deleted, and after a rollback',
    (backend) => {
      const write = (key: string): void => {
        backend.writeRow('table/t', bytes(key), bytes(key));
      };
      const keysAfter = (after: string): (string | undefined)[] =>
        backend.scanRows('table/t', bytes(after), 9).map((row) => text(row.key));
      inTransaction(backend, () => {
        for (const key of ['b', 'd', 'f']) write(key);
        backend.writeRow('table/t-other', bytes('c'), bytes('c'));
      });
      backend.begin();
      write('c');
      backend.deleteRow('table/t', bytes('d'));
      deepStrictEqual(keysAfter('a'), ['b', 'c', 'f']);
      // A scan continues after a key that no longer exists.
      deepStrictEqual(keysAfter('d'), ['f']);
      backend.rollback();
      deepStrictEqual(keysAfter('a'), ['b', 'd', 'f']);
    },
  ),
];

const transactions: readonly ContractCase[] = [
  backendCase('B1 rolls back every change of a transaction', (backend) => {
    inTransaction(backend, () => {
      append(backend, 1, 2);
      backend.writeRow('b', bytes('k'), bytes('old'));
    });
    backend.begin();
    append(backend, 3);
    backend.deleteRecords(1, 1);
    backend.writeRow('b', bytes('k'), bytes('new'));
    backend.writeRow('b', bytes('l'), bytes('new'));
    backend.rollback();
    strictEqual(text(backend.scanRecords(1, 9, 1e6)), 'h1t1h2t2');
    strictEqual(text(backend.readRow('b', bytes('k'))), 'old');
    strictEqual(backend.readRow('b', bytes('l')), undefined);
  }),
  backendCase('B3 shows a transaction its own changes', (backend) => {
    backend.begin();
    append(backend, 1, 2, 3);
    strictEqual(text(backend.readRecord(2)), 'h2t2');
    strictEqual(text(backend.scanHeads(1, 9, 1e6)), 'h1h2h3');
    backend.deleteRecords(2, 2);
    strictEqual(text(backend.readRecords([1, 2, 3])), 'h1t1h3t3');
    backend.writeRow('b', bytes('k'), bytes('v'));
    strictEqual(text(backend.readRow('b', bytes('k'))), 'v');
    backend.commit();
  }),
  backendCase('B4 returns bytes that later changes leave alone', (backend) => {
    inTransaction(backend, () => {
      backend.writeRow('b', bytes('k'), bytes('v'));
    });
    const row = backend.readRow('b', bytes('k'));
    row?.fill(0);
    strictEqual(text(backend.readRow('b', bytes('k'))), 'v');
  }),
];

const durability: readonly ContractCase[] = [
  {
    name: 'keeps everything over close and open',
    async run(harness) {
      let backend = await harness.open();
      inTransaction(backend, () => {
        append(backend, 1);
        backend.writeRow('b', bytes('k'), bytes('v'));
      });
      await backend.checkpoint();
      backend = await harness.reopen(backend);
      strictEqual(text(backend.readRecord(1)), 'h1t1');
      strictEqual(text(backend.readRow('b', bytes('k'))), 'v');
      await backend.close();
    },
  },
  {
    name: 'checkpoints what was opened and not written',
    async run(harness) {
      let backend = await harness.open();
      await backend.checkpoint();
      backend = await harness.reopen(backend);
      await backend.checkpoint();
      await backend.close();
    },
  },
  {
    name: 'B2 a crash leaves a state after some commit, not before the last checkpoint',
    async run(harness) {
      let backend = await harness.open();
      for (let i = 1; i <= 3; i++) commitRecords(backend, i);
      await backend.checkpoint();
      for (let i = 4; i <= 6; i++) {
        inTransaction(backend, () => {
          append(backend, i);
          backend.writeRow('b', bytes('last'), bytes(`${i}`));
        });
      }
      backend.begin();
      append(backend, 7);
      backend.writeRow('b', bytes('last'), bytes('7'));
      backend = await harness.crash(backend);
      const last = Number(text(backend.readRow('b', bytes('last'))) ?? 3);
      ok(last >= 3 && last <= 6, `the crash left commit ${last}`);
      const heads = Array.from({ length: last }, (_, i) => `h${i + 1}`).join('');
      strictEqual(text(backend.scanHeads(1, 99, 1e6)), heads);
      await backend.close();
    },
  },
  {
    name: 'runs checkpoints beside transactions, and one after the other',
    async run(harness) {
      const backend = await harness.open();
      const running: Promise<void>[] = [];
      for (let i = 1; i <= 20; i++) {
        commitRecords(backend, i);
        running.push(backend.checkpoint());
      }
      await Promise.all(running);
      const survivor = await harness.crash(backend);
      strictEqual(survivor.scanHeads(1, 99, 1e6).length > 0, true);
      strictEqual(text(survivor.readRecord(20)), 'h20t20');
      await survivor.close();
    },
  },
];

const space: readonly ContractCase[] = [
  backendCase(
    'counts sizes: use falls when records are deleted, size when space is reclaimed',
    async (backend) => {
      const value = new Uint8Array(10_000).fill(7);
      inTransaction(backend, () => {
        for (let i = 1; i <= 200; i++) backend.appendRecord(i, bytes('h'), value);
      });
      const full = backend.size();
      ok(full.bytes >= 2_000_000 && full.inUseBytes <= full.bytes);
      inTransaction(backend, () => {
        backend.deleteRecords(1, 200);
      });
      await backend.checkpoint();
      ok(backend.size().inUseBytes < full.inUseBytes / 2);
      while (backend.reclaim(16) === 'more');
      ok(backend.size().bytes < full.bytes / 2);
      deepStrictEqual(backend.verify(), []);
    },
  ),
  backendCase('closes twice', (backend) => backend.close()),
];

/** All cases of the backend contract. */
export const backendContract: readonly ContractCase[] = [
  ...records,
  ...rows,
  ...transactions,
  ...durability,
  ...imageContract,
  ...scrubContract,
  ...space,
];
