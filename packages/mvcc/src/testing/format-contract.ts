/**
 * The contract tests for backends that support data formats: the format and the revision times must take part in
 * transactions, crashes, copies and replacements. They are separate from `backendContract`, which also applies to
 * backends without data formats.
 */
import { deepStrictEqual, ok, strictEqual, throws } from 'node:assert/strict';
import type { Backend } from '../backend/backend.js';
import type { BackendFormats, RevisionTime } from '../backend/format-port.js';
import { backendCase, type BackendHarness, type ContractCase } from './backend-harness.js';
import { imageOf } from './image-contract.js';

const time = (timeMs: number, revision: number): RevisionTime => ({
  timeMs,
  revision,
  checksum: 0xffff_ffff - revision,
});

function formatsOf(backend: Backend): BackendFormats {
  ok(backend.formats !== undefined, 'the backend has data formats');
  return backend.formats;
}

/** Opens a backend, raises it to data format 2, and commits these revision times. */
async function raised(harness: BackendHarness, ...rows: readonly RevisionTime[]): Promise<Backend> {
  const backend = await harness.open();
  const formats = formatsOf(backend);
  backend.begin();
  formats.raise(2);
  for (const row of rows) formats.writeTime(row);
  backend.commit();
  return backend;
}

const timesOf = (backend: Backend): RevisionTime[] => formatsOf(backend).scanTimes(-1, 1e6);

export const formatContract: readonly ContractCase[] = [
  backendCase('begins with format 1, which has no table of revision times', (backend) => {
    const formats = formatsOf(backend);
    strictEqual(formats.current, 1);
    ok(formats.newest >= 2);
    throws(() => formats.scanTimes(-1, 1));
    throws(() => formats.findTime(5));
  }),
  backendCase(
    'raises its format with the other changes of a transaction, or not at all',
    (backend) => {
      const formats = formatsOf(backend);
      backend.begin();
      formats.raise(2);
      strictEqual(formats.current, 2);
      formats.writeTime(time(5, 1));
      strictEqual(formats.findTime(5)?.revision, 1);
      backend.rollback();
      strictEqual(formats.current, 1);
      throws(() => formats.scanTimes(-1, 1));
      backend.begin();
      formats.raise(2);
      backend.commit();
      strictEqual(formats.current, 2);
      deepStrictEqual(timesOf(backend), []);
    },
  ),
  {
    name: 'finds the last time at or below one, and replaces the row of a time',
    async run(harness) {
      const backend = await raised(harness, time(0, 1), time(7, 2), time(7, 3), time(2 ** 52, 4));
      const formats = formatsOf(backend);
      const revisionAt = (timeMs: number): number | undefined => formats.findTime(timeMs)?.revision;
      deepStrictEqual([-1, 0, 6.5, 7, 8, 2 ** 52, Infinity].map(revisionAt), [
        undefined,
        1,
        1,
        3,
        3,
        4,
        4,
      ]);
      deepStrictEqual(timesOf(backend), [time(0, 1), time(7, 3), time(2 ** 52, 4)]);
      deepStrictEqual(formats.scanTimes(0, 1), [time(7, 3)]);
      await backend.close();
    },
  },
  {
    name: 'deletes a closed interval of times',
    async run(harness) {
      const backend = await raised(harness, ...[1, 2, 3, 4, 5].map((at) => time(at, at)));
      backend.begin();
      formatsOf(backend).deleteTimes(2, 4);
      backend.commit();
      deepStrictEqual(timesOf(backend), [time(1, 1), time(5, 5)]);
      await backend.close();
    },
  },
  {
    name: 'keeps format and times over close and open, a crash, in a copy and in a replacement',
    async run(harness) {
      const rows = [time(10, 2), time(20, 5)];
      let backend = await raised(harness, ...rows);
      const image = await imageOf(backend);
      await backend.checkpoint();
      backend = await harness.reopen(backend);
      deepStrictEqual([formatsOf(backend).current, timesOf(backend)], [2, rows]);
      backend = await harness.crash(backend);
      deepStrictEqual([formatsOf(backend).current, timesOf(backend)], [2, rows]);
      await backend.close();
      const copy = await harness.openImage(image);
      deepStrictEqual([formatsOf(copy).current, timesOf(copy)], [2, rows]);
      await copy.close();
      const old = await harness.open();
      await old.prepareReplacement(harness.place(image, old));
      const next = old.replace();
      deepStrictEqual([formatsOf(next).current, timesOf(next)], [2, rows]);
      await next.close();
    },
  },
];
