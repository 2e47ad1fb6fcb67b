/** Encodes and decodes raftpb.Entry and raftpb.HardState. */
import type { WireReader } from '@kv/wire';
import { checkEntry } from '../arguments.js';
import {
  NONE,
  NO_DATA,
  toIndex,
  toTerm,
  type Entry,
  type EntryType,
  type HardState,
  type NodeId,
} from '../types.js';
import { decode, readChoice, readData, readIndex, readNodeId, readTerm } from './fields.js';
import { counterSize, delimitedSize, identifierSize, Writer } from './writer.js';

const ENTRY_TYPES: readonly EntryType[] = ['normal', 'confChange', 'confChangeV2'];

/**
 * Returns the encoded size of an entry, without a length prefix. Fields that etcd 3.7 omits when unset are omitted when
 * zero.
 */
export function entrySize(entry: Entry): number {
  let size = 0;
  if (entry.type !== 'normal') size += 2;
  if (entry.term !== 0) size += 1 + counterSize(entry.term);
  if (entry.index !== 0) size += 1 + counterSize(entry.index);
  if (entry.data.length !== 0) size += delimitedSize(entry.data.length);
  return size;
}

/** Returns the total encoded size of the entries. */
export function entriesSize(entries: readonly Entry[]): number {
  let size = 0;
  for (const entry of entries) size += entrySize(entry);
  return size;
}

/** Writes `entrySize(entry)` bytes at `at`, and returns the position after them. Copies the data, once. */
export function writeEntry(entry: Entry, bytes: Uint8Array, at: number): number {
  const writer = new Writer(bytes, at);
  writeEntryFields(entry, writer);
  return writer.at;
}

/** Like {@link writeEntry}, for an existing writer. */
export function writeEntryFields(entry: Entry, writer: Writer): void {
  if (entry.type !== 'normal') writer.counter(0x08, ENTRY_TYPES.indexOf(entry.type));
  if (entry.term !== 0) writer.counter(0x10, entry.term);
  if (entry.index !== 0) writer.counter(0x18, entry.index);
  if (entry.data.length !== 0) writer.data(0x22, entry.data);
}

export function encodeEntry(entry: Entry): Uint8Array {
  checkEntry(entry);
  const bytes = new Uint8Array(entrySize(entry));
  writeEntry(entry, bytes, 0);
  return bytes;
}

/**
 * Decodes `bytes` from `start` (inclusive) to `end` (exclusive). `data` of the result is borrowed from `bytes`.
 * Throws `RaftError('malformed')`.
 */
export function decodeEntry(bytes: Uint8Array, start = 0, end?: number): Entry {
  return decode('Entry', readEntry, bytes, start, end);
}

/** Reads an entry up to the reader's end. */
export function readEntry(reader: WireReader): Entry {
  let term = toTerm(0);
  let index = toIndex(0);
  let type: EntryType = 'normal';
  let data = NO_DATA;
  while (!reader.done) {
    const tag = reader.fieldTag();
    switch (tag) {
      case 0x08:
        type = readChoice(reader, ENTRY_TYPES, 'an entry type');
        break;
      case 0x10:
        term = readTerm(reader);
        break;
      case 0x18:
        index = readIndex(reader);
        break;
      case 0x22:
        data = readData(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  return { term, index, type, data };
}

/** Encodes all three fields, also when zero, as etcd does. */
export function encodeHardState(state: HardState): Uint8Array {
  const size = 3 + counterSize(state.term) + identifierSize(state.vote) + counterSize(state.commit);
  const writer = new Writer(new Uint8Array(size), 0);
  writer.counter(0x08, state.term);
  writer.identifier(0x10, state.vote);
  writer.counter(0x18, state.commit);
  return writer.bytes;
}

/** Throws `RaftError('malformed')`. */
export function decodeHardState(bytes: Uint8Array, start = 0, end?: number): HardState {
  return decode('HardState', readHardState, bytes, start, end);
}

function readHardState(reader: WireReader): HardState {
  let term = toTerm(0);
  let vote: NodeId = NONE;
  let commit = toIndex(0);
  while (!reader.done) {
    const tag = reader.fieldTag();
    switch (tag) {
      case 0x08:
        term = readTerm(reader);
        break;
      case 0x10:
        vote = readNodeId(reader);
        break;
      case 0x18:
        commit = readIndex(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  return { term, vote, commit };
}
