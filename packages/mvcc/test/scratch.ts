/** A scratch folder per test file, and small helpers that the tests share. */
import { Buffer } from 'node:buffer';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll } from 'vitest';
import type { Key, KeyRange, LeaseId, Revision, StoredKeyValue } from '../src/model.js';
import { valueOf } from '../src/codec/record.js';
import type { ReadView, WriteTxn } from '../src/api/api.js';
import type { Backend } from '../src/backend/backend.js';
import type { RevisionProblem, SlicedTask } from '../src/api/options.js';
import { MemoryBackend } from '../src/testing/memory-backend.js';

export const EVERYTHING: KeyRange = { type: 'all' };
export const NO_LEASE = 0n as LeaseId;

export const key = (text: string): Key => text as Key;
export const rev = (revision: number): Revision => revision as Revision;
export const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'));
export const textOf = (kv: StoredKeyValue | undefined): string | undefined =>
  kv === undefined ? undefined : Buffer.from(valueOf(kv)).toString('latin1');

/** Creates a folder that is removed after the file's tests. Each call of `path()` returns a new database path in it. */
export function scratch(): { readonly path: () => string } {
  const folder = mkdtempSync(join(tmpdir(), 'kv-mvcc-'));
  let count = 0;
  afterAll(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  return { path: () => join(folder, `db-${++count}`) };
}

/**
 * Copies a database, its write-ahead log and any pending replacement as they are now, which is what `kill -9` would
 * leave. Other threads may still be writing, so the files are read until they no longer change. `copyFileSync` would
 * never return if the log were truncated during the copy.
 */
export function copyDatabase(from: string, to: string): void {
  const read = (): (readonly [string, Buffer])[] =>
    ['', '-wal', '.next']
      .filter((suffix) => existsSync(from + suffix))
      .map((suffix) => [suffix, readFileSync(from + suffix)]);
  let files = read();
  for (let again = read(); !isDeepStrictEqual(files, again); again = read()) files = again;
  for (const [suffix, contents] of files) writeFileSync(to + suffix, contents);
}

/** Runs the operations as one request of the transaction, and returns the revision after it. */
export function request(txn: WriteTxn, ...operations: readonly (() => void)[]): number {
  txn.beginRequest();
  for (const operation of operations) operation();
  return txn.endRequest().revision;
}

/** Returns the view, and throws if the read reported a compacted or future revision instead. */
export function viewOf(view: ReadView | RevisionProblem): ReadView {
  if (view.type !== 'view') throw new Error(`no view: ${view.type}`);
  return view;
}

/** Reads all pairs of a range through a cursor. */
export function pairsOf(view: ReadView, range: KeyRange = EVERYTHING): StoredKeyValue[] {
  const cursor = view.cursor(range, { keysOnly: false });
  const pairs: StoredKeyValue[] = [];
  while (!cursor.done) pairs.push(...cursor.next(1000));
  return pairs;
}

/** Summarizes the pairs of a range as `key=value@modRevision`, for short assertions. */
export function summary(view: ReadView, range: KeyRange = EVERYTHING): string {
  return pairsOf(view, range)
    .map((kv) => `${kv.key}=${textOf(kv) ?? ''}@${kv.modRevision}`)
    .join(' ');
}

export function finish<T>(task: SlicedTask<T> | RevisionProblem): T {
  if ('type' in task) throw new Error(`no task: ${task.type}`);
  for (;;) {
    const result = task.step();
    if (result !== undefined) return result;
  }
}

/** Narrows a backend to `MemoryBackend`, for tests that simulate a power loss. */
export function inMemory(backend: Backend): MemoryBackend {
  if (!(backend instanceof MemoryBackend)) throw new Error(`${backend.name} is not in memory`);
  return backend;
}
