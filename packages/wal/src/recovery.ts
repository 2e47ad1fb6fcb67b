/**
 * Reads a log from its files: chooses where to start, replays every record, and judges the end of the last segment.
 *
 * Nothing is changed here; `repairTail` (repair.ts) is the only function of this package that cuts bytes.
 */
import { join } from 'node:path';
import { toIndex, toTerm } from '@kv/raft';
import { checkArray, checkCounter, checkObject } from '@kv/wire';
import { WalError } from './errors.js';
import { listDirectory, withFile } from './file-io.js';
import type { FileHandle, FileSystem } from './file-system.js';
import { RecordType } from './record.js';
import type { AbridgeOptions, Recovered, SnapshotId } from './options.js';
import { repairOf } from './repair.js';
import { adviceOf, Replay, replayError } from './replay.js';
import { formatSegmentName, segmentsOf, type SegmentId } from './segment-name.js';
import { SegmentReader, type Damage } from './segment-reader.js';
import { ProvenPrefix } from './proven-prefix.js';
import { markedBytes } from './sync-mark.js';
import { judgeTail, type TailVerdict } from './torn-tail.js';

/** Where the next record goes. */
export interface TailPosition {
  readonly id: SegmentId;
  readonly path: string;
  /** End of the last valid record. */
  readonly offset: number;
  /** Running CRC after it. */
  readonly chain: number;
  /** Where a crc record begins before which all is known to be durable. */
  readonly unprovenFrom: number;
  readonly verdict: TailVerdict;
}

export interface LogContents {
  readonly recovered: Recovered;
  /** Every segment in the directory, also those before the start. */
  readonly segments: readonly SegmentId[];
  readonly tail: TailPosition;
}

const BEGINNING: SnapshotId = { index: toIndex(0), term: toTerm(0) };

/**
 * Reads the log in `directory`, from the newest of `snapshots` (newest first) that it has recorded at or below the
 * commit index, else from its beginning. Throws WalError with the codes of damage, `not-found`, `snapshot-missing`.
 */
export function readContents(
  fileSystem: FileSystem,
  directory: string,
  snapshots: readonly SnapshotId[],
  abridge?: AbridgeOptions,
): LogContents {
  checkArray(snapshots, 'options.snapshots');
  for (const snapshot of snapshots) {
    checkObject(snapshot, 'each of options.snapshots');
    checkCounter(snapshot.index, 'the index of each of options.snapshots');
    checkCounter(snapshot.term, 'the term of each of options.snapshots');
  }
  const segments = findSegments(fileSystem, directory);
  for (const start of [...snapshots, BEGINNING]) {
    const first = segments.findLastIndex((id) => id.firstIndex <= start.index);
    if (first < 0) continue;
    const needed = segments.slice(first);
    checkSequence(directory, needed);
    const contents = replayFrom(fileSystem, directory, needed, new Replay(start, abridge));
    if (contents !== undefined) return { ...contents, segments };
  }
  const known = snapshots.map((snapshot) => snapshot.index).join(', ');
  throw new WalError(
    'snapshot-missing',
    `the log in ${directory} begins at index ${segments[0]?.firstIndex ?? 0}, and none of the available snapshots ` +
      `(${known === '' ? 'none' : known}) is recorded in it at or below the commit index; ${adviceOf('snapshot-missing')}`,
    { file: directory },
  );
}

/** Returns the segments in order. Throws WalError `not-found` if there are none. */
export function findSegments(fileSystem: FileSystem, directory: string): readonly SegmentId[] {
  const segments = segmentsOf(listDirectory(fileSystem, directory));
  if (segments.length > 0) return segments;
  throw new WalError('not-found', `no log in ${directory}`, { file: directory });
}

/** Undefined if the start of the replay is not recorded, or above the commit index. */
function replayFrom(
  fileSystem: FileSystem,
  directory: string,
  segments: readonly SegmentId[],
  replay: Replay,
): Omit<LogContents, 'segments'> | undefined {
  let tail: TailPosition | undefined;
  for (const id of segments) {
    const path = join(directory, formatSegmentName(id));
    const chain: number | undefined = tail?.chain;
    tail = withFile(fileSystem, path, (file) =>
      replaySegment(replay, file, id, chain, id === segments.at(-1)),
    );
  }
  const problem = replay.finish();
  if (tail === undefined) return undefined;
  if (problem !== undefined) throw replayError(problem, tail.path, tail.offset);
  const { snapshot, metadata } = replay;
  if (snapshot === undefined || metadata === undefined) return undefined;
  const { hardState, entries, laterSnapshotIndex, abridged } = replay;
  const repair = repairOf(tail, undefined);
  return {
    recovered: {
      metadata,
      hardState,
      entries,
      snapshot,
      repair,
      ...(abridged && { abridged }),
      ...(laterSnapshotIndex !== undefined && { laterSnapshotIndex }),
    },
    tail,
  };
}

function replaySegment(
  replay: Replay,
  file: FileHandle,
  id: SegmentId,
  chain: number | undefined,
  isLast: boolean,
): TailPosition {
  const reader = new SegmentReader(file, chain);
  const path = file.path;
  const proven = new ProvenPrefix();
  for (;;) {
    const offset = reader.offset;
    const step = reader.next();
    if (step !== 'record') break;
    if (offset === 0 && reader.record.type !== RecordType.crc) {
      throw new WalError(
        'corrupt',
        `${path}: a segment begins with a crc record; ${adviceOf('corrupt')}`,
        { file: path, offset },
      );
    }
    const problem = replay.take(reader.window, reader.record);
    if (problem !== undefined) throw replayError(problem, path, offset);
    if (reader.record.type === RecordType.crc) {
      proven.add(offset, markedBytes(reader.window, reader.record, offset));
    }
  }
  const verdict: TailVerdict = isLast
    ? judgeTail(reader)
    : {
        kind: reader.damage === undefined ? 'clean' : 'damaged',
        reason: reader.damage?.reason ?? '',
      };
  if (verdict.kind === 'damaged')
    throw damageError(path, reader.offset, reader.damage, verdict.reason);
  if (reader.chain === undefined || reader.offset === 0) {
    throw damageError(path, 0, undefined, 'the segment has no header');
  }
  const { offset, chain: end } = reader;
  return { id, path, offset, chain: end, unprovenFrom: proven.end, verdict };
}

function checkSequence(directory: string, segments: readonly SegmentId[]): void {
  segments.forEach((id, i) => {
    const next = segments[i + 1];
    if (next === undefined || next.sequence === id.sequence + 1) return;
    throw new WalError(
      'sequence-gap',
      `${directory}: segment ${formatSegmentName(next)} follows ${formatSegmentName(id)}, so a segment is missing ` +
        `between them; ${adviceOf('sequence-gap')}`,
      { file: join(directory, formatSegmentName(next)) },
    );
  });
}

function damageError(
  path: string,
  offset: number,
  damage: Damage | undefined,
  reason: string,
): WalError {
  const code = damage?.kind === 'crc' ? 'crc-mismatch' : 'corrupt';
  return new WalError(code, `${path}, offset ${offset}: ${reason}; ${adviceOf(code)}`, {
    file: path,
    offset,
  });
}
