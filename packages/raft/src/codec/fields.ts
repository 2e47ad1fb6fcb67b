/** Reads the fields of raftpb messages, and reports invalid bytes as `RaftError('malformed')`. */
import { checkBytes, WireReader } from '@kv/wire';
import { RaftError } from '../errors.js';
import {
  NO_DATA,
  toIndex,
  toNodeId,
  toTerm,
  type LogIndex,
  type NodeId,
  type Term,
} from '../types.js';

/**
 * Reads the message `name` in `bytes` from `start` (inclusive) to `end` (exclusive). The range comes from a disk or a
 * peer, so an invalid one is an error and not a failed assertion. Throws `RaftError('malformed')`.
 */
export function decode<T>(
  name: string,
  read: (reader: WireReader) => T,
  bytes: Uint8Array,
  start = 0,
  end?: number,
): T {
  checkBytes(bytes, 'bytes');
  end ??= bytes.length;
  if (start < 0 || start > end || end > bytes.length) {
    throw new RaftError('malformed', `range ${start} to ${end} exceeds ${bytes.length} bytes`);
  }
  try {
    return read(new WireReader(bytes, start, end));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new RaftError('malformed', `malformed raftpb.${name}: ${reason}`, { cause });
  }
}

/** Reads an embedded message. */
export function readInner<T>(reader: WireReader, read: (reader: WireReader) => T): T {
  const outer = reader.enter();
  const value = read(reader);
  reader.leave(outer);
  return value;
}

export function readTerm(reader: WireReader): Term {
  return toTerm(reader.counter());
}

export function readIndex(reader: WireReader): LogIndex {
  return toIndex(reader.counter());
}

export function readNodeId(reader: WireReader): NodeId {
  return toNodeId(reader.uint64());
}

/** Reads an enum, and returns the element of `names` at its number. */
export function readChoice<T>(reader: WireReader, names: readonly T[], what: string): T {
  const value = names[reader.int32()];
  if (value === undefined) throw new RaftError('malformed', `${what} is unknown`);
  return value;
}

/** Reads a bytes field as a view of the input. */
export function readData(reader: WireReader): Uint8Array {
  const data = reader.bytes();
  return data.length === 0 ? NO_DATA : data;
}
