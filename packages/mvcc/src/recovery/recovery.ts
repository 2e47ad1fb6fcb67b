/**
 * Recovers a store's in-memory state when it is opened. It reads the state row (consistent index and revisions),
 * rebuilds the key index from the heads of all records (the parts without the value), and checks the rows and records
 * against the counts and checksum sums in the state row.
 */
import { isRefusedThread } from '@kv/threads';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Backend } from '../backend/backend.js';
import { HeadReader } from '../codec/record.js';
import { corruptError } from '../errors.js';
import { newerFormatError, revisionTimesFormat } from '../formats/formats.js';
import { loadIndexFile } from './index-file.js';
import { JoinedRun } from '../records/joined-run.js';
import type { Key, LeaseId } from '../model.js';
import { keyOf, STATE_BUCKET, stateKey } from '../core/store-core.js';
import type { StoreCore } from '../core/store-core.js';
import { Digest, StoreState } from '../state/store-state.js';
import { readState, verifyBuckets } from '../state/verification.js';

const HEADS_PER_SCAN = 4000;
const BYTES_PER_SCAN = 1024 * 1024;

/**
 * Loads the store's consistent index, revisions and key index into `core`. Returns the lease of every existing key that
 * has one. If `indexFile` is given, only the records that are newer than that file are read. An
 * error then says nothing about the store, and the caller must try again without the file, on a new `core`.
 */
export async function recover(core: StoreCore, indexFile?: string): Promise<Map<Key, LeaseId>> {
  return (await recoverState(core)) === 'new' ? new Map() : restoreIndex(core, indexFile);
}

/** Loads and verifies everything but the records, and leaves the key index empty. */
export async function recoverState(core: StoreCore): Promise<'new' | 'loaded'> {
  const { format, newestFormat } = core;
  if (format > newestFormat) throw newerFormatError(core.backend.name, format, newestFormat);
  const stored = core.backend.readRow(STATE_BUCKET, stateKey);
  if (stored === undefined) {
    if (core.backend.scanHeads(0, 1, 1).length > 0) {
      throw corruptError(core.backend.name, 'there are records but no state row');
    }
    // A store without keys may still have users and leases. Treating it as a new store would write a state row whose
    // count and checksum of all bucket rows omit them.
    if (core.backend.bucketNames().length > 0) {
      throw corruptError(core.backend.name, 'there are rows but no state row');
    }
    if (format >= revisionTimesFormat) core.state.times = new Digest();
    core.transact(() => undefined);
    core.commitGroup();
    return 'new';
  }
  core.state = StoreState.decode(stored, core.backend.name);
  verifyBuckets(core.backend, core.state, (bucket, key) => {
    core.content.addRow(bucket, key);
  });
  await runWithYields(core.times.load());
  return 'loaded';
}

/** Whether the store has at least `count` records. It is false if the state row is unreadable, which `recover` then reports. */
export function hasRecords({ backend }: StoreCore, count: number): boolean {
  try {
    return readState(backend).records.count >= count;
  } catch {
    return false;
  }
}

async function restoreIndex(core: StoreCore, indexFile?: string): Promise<Map<Key, LeaseId>> {
  const leases = new Map<Key, LeaseId>();
  const found = new Digest();
  const position = { after: 0, main: 0 };
  const { backend, state } = core;
  if (indexFile !== undefined) {
    const saved = await loadIndexFile(core, indexFile, leases);
    core.savedIndex = saved;
    Object.assign(found, saved.records);
    position.after = saved.nextSeq - 1;
    position.main = saved.revision;
  }
  const ahead =
    state.records.count - found.count < core.limits.readAheadRecordsMin
      ? undefined
      : backend.headsAhead?.(position.after + 1, HEADS_PER_SCAN, BYTES_PER_SCAN);
  const restore = async (batches: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const bytes of batches) restoreHeads(core, bytes, position, { found, leases });
  };
  await restore(ahead ?? scannedHeads(backend, position)).catch((error: unknown) => {
    if (!isRefusedThread(error)) throw error;
    return restore(scannedHeads(backend, position));
  });
  assertComplete(core, found, position);
  return leases;
}

/** Builds the key index after `recoverState`, and blocks the event loop until it is done. Returns the same as `recover`. */
export function restoreIndexNow(core: StoreCore): Map<Key, LeaseId> {
  const gathered = { found: new Digest(), leases: new Map<Key, LeaseId>() };
  const position = { after: 0, main: 0 };
  for (;;) {
    const bytes = core.backend.scanHeads(position.after + 1, HEADS_PER_SCAN, BYTES_PER_SCAN);
    if (bytes.length === 0) break;
    restoreHeads(core, bytes, position, gathered);
  }
  assertComplete(core, gathered.found, position);
  return gathered.leases;
}

function restoreHeads(
  core: StoreCore,
  bytes: Uint8Array,
  position: { after: number; main: number },
  gathered: Gathered,
): void {
  const run = new JoinedRun(new HeadReader(), bytes, false, position.after, core.backend.name);
  try {
    restoreRun(core, run, bytes, position, gathered);
  } catch (error) {
    // A buffer of records is verified only once it has been read to its end, so a damaged record may have caused this
    // error. If so, report the damage instead.
    throw run.problem() ?? error;
  }
}

function assertComplete(
  core: StoreCore,
  found: Digest,
  position: { readonly after: number },
): void {
  const { state } = core;
  if (!found.equals(state.records) || position.after >= state.nextSeq) {
    throw corruptError(
      core.backend.name,
      `its records are not those that were written (${found.count} found up to number ${position.after}, ` +
        `${state.records.count} written below ${state.nextSeq})`,
    );
  }
}

/** Reads all records without their values, and yields to the event loop after each scan. */
async function* scannedHeads(
  backend: Backend,
  position: { readonly after: number },
): AsyncGenerator<Uint8Array, void, undefined> {
  for (;;) {
    const bytes = backend.scanHeads(position.after + 1, HEADS_PER_SCAN, BYTES_PER_SCAN);
    if (bytes.length === 0) return;
    yield bytes;
    await nextTurn();
  }
}

/**
 * Runs a generator to its end, and yields to the event loop between its steps. A received snapshot is opened while the
 * member serves requests, and must not block them.
 */
export async function runWithYields<T>(steps: Generator<undefined, T>): Promise<T> {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
    await nextTurn();
  }
}

/**
 * The results of the scan of all records at start-up: their digest (count and sum of checksums), and the lease of each
 * key.
 */
interface Gathered {
  readonly found: Digest;
  readonly leases: Map<Key, LeaseId>;
}

function restoreRun(
  core: StoreCore,
  run: JoinedRun,
  bytes: Uint8Array,
  position: { after: number; main: number },
  { found, leases }: Gathered,
): void {
  const { head } = run;
  while (run.next()) {
    found.add(head.checksum);
    core.content.addRecord(head, bytes);
    if (head.main < position.main || head.main > core.state.revision) {
      throw core.corruptRecord(run.seq, `revision ${head.main} cannot follow what precedes it`);
    }
    const signedSeq = head.isTombstone ? -run.seq : run.seq;
    const { keyStart, keyEnd, main, created, version } = head;
    const size = head.headEnd - head.keyValueStart + head.tailBytes;
    const hasLease = head.lease !== 0n && !head.isTombstone;
    if (
      !core.index.load(bytes, keyStart, keyEnd, main, signedSeq, created, version, size, hasLease)
    ) {
      throw core.corruptRecord(run.seq, 'a tombstone follows a tombstone of its key');
    }
    core.large.add(run.seq, size);
    if (hasLease) leases.set(keyOf(head, bytes), head.lease);
    else if (leases.size > 0) leases.delete(keyOf(head, bytes));
    position.main = head.main;
    position.after = run.seq;
  }
}
