/** Changes what a machine has stored, as a failing disk or a bug would. */
import { join } from 'node:path';
import { alterStore, damageStore, MemoryBackend } from '@kv/mvcc/testing';
import { loadSnapshots, readLog, WalError } from '@kv/wal';
import { dataDirOf } from '@kv/member/internals';
import type { Chance } from './chance.js';
import type { Machine, MachineImage } from './machine.js';

/** A term, and how far a log reached in that term. */
export interface LogPosition {
  readonly term: number;
  readonly index: number;
}

/** A change that was made. `isGone` tells whether a snapshot, a compaction or a crash has removed it since. */
export interface Change {
  readonly isGone: () => boolean;
}

const LASTING: Change = { isGone: () => false };
const { walDir, snapDir } = dataDirOf('/data', '');

/** The member can tell damage from a torn write only if later writes follow it, so this many bytes at the end of the log are spared. */
const LOG_TAIL_BYTES = 3000;

/** Flips a bit of a record while the member runs. Returns undefined if there is no record, or the store is on another engine. */
export function flipInRecord(machine: Machine, chance: Chance): Change | undefined {
  const { backend } = machine;
  const records = backend instanceof MemoryBackend ? backend.recordsAfter(0, Infinity) : [];
  if (records.length === 0) return undefined;
  const { seq, head, tail } = chance.pick(records);
  const bytes = tail.length > 0 && chance.happens(0.8) ? tail : head;
  const at = chance.below(bytes.length);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << chance.below(8));
  return changeOf(machine, seq);
}

const ROW_FLIPS = [
  'a bit of the value of a row',
  'a bit of the key of a row',
  'a bit of the state row',
] as const;

/** Flips a bit of a row in the store of a stopped member. */
export function flipInRow(
  { backend }: Machine,
  chance: Chance,
  kinds: readonly (typeof ROW_FLIPS)[number][] = ROW_FLIPS,
): Change | undefined {
  if (!(backend instanceof MemoryBackend) || backend.bucketNames().length < 2) return undefined;
  damageStore(backend, chance.pick(kinds), chance.below);
  void backend.checkpoint();
  return LASTING;
}

/** Changes a value in the store of a stopped member, and renews the checksums. */
export function alterValue(machine: Machine, chance: Chance): Change | undefined {
  const { backend } = machine;
  if (!(backend instanceof MemoryBackend) || backend.bucketNames().length === 0) return undefined;
  const seq = alterStore(backend, chance.below);
  void backend.checkpoint();
  return seq === undefined ? undefined : changeOf(machine, seq);
}

/** Flips a bit in the newest WAL segment of a stopped member. */
export function flipInLog({ disk }: Machine, chance: Chance): Change | undefined {
  const segments = disk.list(walDir).filter((name) => name.endsWith('.wal'));
  const newest = segments.toSorted().at(-1);
  if (newest === undefined) return undefined;
  const path = join(walDir, newest);
  const bytes = disk.content(path).findLastIndex((byte) => byte !== 0) - LOG_TAIL_BYTES;
  if (bytes <= 0) return undefined;
  disk.flipBit(path, chance.below(bytes), chance.below(8));
  return LASTING;
}

function changeOf(machine: Machine, seq: number): Change {
  const read = (): Buffer => Buffer.from(machine.backend.readRecord(seq) ?? []);
  const changed = read();
  return { isGone: () => !read().equals(changed) };
}

/** Returns the position of the log that a member would recover from this copy, or undefined if it would refuse the log. */
export async function recoverablePosition({
  disk,
}: MachineImage): Promise<LogPosition | undefined> {
  try {
    const { snapshots } = await loadSnapshots(snapDir, disk);
    const { hardState, snapshot, entries } = readLog(walDir, { snapshots, fileSystem: disk });
    const last = entries.at(-1) ?? snapshot;
    return { term: Math.max(hardState?.term ?? 0, last.term), index: last.index };
  } catch (error) {
    if (error instanceof WalError) return undefined;
    throw error;
  }
}
