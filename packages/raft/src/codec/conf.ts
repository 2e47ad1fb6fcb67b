/** Encodes and decodes raftpb.ConfState, ConfChange, ConfChangeV2 and Snapshot. */
import type { WireReader } from '@kv/wire';
import { checkConfChange, checkSnapshot } from '../arguments.js';
import type {
  ConfChange,
  ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  ConfChangeV2,
} from '../conf-change.js';
import {
  EMPTY_CONF_STATE,
  NONE,
  NO_DATA,
  toIndex,
  toTerm,
  type ConfState,
  type NodeId,
  type Snapshot,
  type SnapshotMeta,
} from '../types.js';
import {
  decode,
  readChoice,
  readData,
  readIndex,
  readInner,
  readNodeId,
  readTerm,
} from './fields.js';
import { counterSize, delimitedSize, Sizer, Writer, type Sink } from './writer.js';

const CHANGE_TYPES: readonly ConfChangeType[] = [
  'addNode',
  'removeNode',
  'updateNode',
  'addLearnerNode',
];

const TRANSITIONS: readonly ConfChangeTransition[] = ['auto', 'jointImplicit', 'jointExplicit'];

function encode(write: (sink: Sink) => void): Uint8Array {
  const sizer = new Sizer();
  write(sizer);
  const writer = new Writer(new Uint8Array(sizer.size), 0);
  write(writer);
  return writer.bytes;
}

/** Lists are written one number per field, as proto2 does, and `auto_leave` also when false, as etcd does. */
function writeConfState(state: ConfState, sink: Sink): void {
  for (const id of state.voters) sink.identifier(0x08, id);
  for (const id of state.learners) sink.identifier(0x10, id);
  for (const id of state.votersOutgoing) sink.identifier(0x18, id);
  for (const id of state.learnersNext) sink.identifier(0x20, id);
  sink.bool(0x28, state.autoLeave);
}

export function encodeConfState(state: ConfState): Uint8Array {
  return encode((sink) => {
    writeConfState(state, sink);
  });
}

/** Throws `RaftError('malformed')`. */
export function decodeConfState(bytes: Uint8Array, start = 0, end?: number): ConfState {
  return decode('ConfState', (reader) => readConfState(reader), bytes, start, end);
}

/**
 * Protobuf merges an embedded message that occurs more than once. Here and below, `before` is what was already read.
 */
function readConfState(reader: WireReader, before: ConfState = EMPTY_CONF_STATE): ConfState {
  const voters = [...before.voters];
  const learners = [...before.learners];
  const votersOutgoing = [...before.votersOutgoing];
  const learnersNext = [...before.learnersNext];
  const lists = [voters, learners, votersOutgoing, learnersNext];
  let { autoLeave } = before;
  while (!reader.done) {
    const tag = reader.fieldTag();
    const list = lists[(tag >>> 3) - 1];
    if (list !== undefined && (tag & 7) === 0) {
      list.push(readNodeId(reader));
    } else if (list !== undefined && (tag & 7) === 2) {
      readPacked(reader, list);
    } else if (tag === 0x28) {
      autoLeave = reader.bool();
    } else {
      reader.skip(tag);
    }
  }
  for (const list of lists) list.sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  return { voters, learners, votersOutgoing, learnersNext, autoLeave };
}

function readPacked(reader: WireReader, list: NodeId[]): void {
  const outer = reader.enter();
  while (!reader.done) list.push(readNodeId(reader));
  reader.leave(outer);
}

function writeSingle(change: ConfChangeSingle, sink: Sink): void {
  sink.counter(0x08, CHANGE_TYPES.indexOf(change.type));
  sink.identifier(0x10, change.nodeId);
}

export function encodeConfChange(change: ConfChange): Uint8Array {
  checkConfChange(change);
  return encode((sink) => {
    if (change.id !== 0n) sink.identifier(0x08, change.id);
    sink.counter(0x10, CHANGE_TYPES.indexOf(change.type));
    sink.identifier(0x18, change.nodeId);
    if (change.context.length !== 0) sink.data(0x22, change.context);
  });
}

/** `context` of the result is borrowed from `bytes`. Throws `RaftError('malformed')`. */
export function decodeConfChange(bytes: Uint8Array): ConfChange {
  return decode('ConfChange', readConfChange, bytes);
}

function readConfChange(reader: WireReader): ConfChange {
  let id = 0n;
  let type: ConfChangeType = 'addNode';
  let nodeId: NodeId = NONE;
  let context = NO_DATA;
  while (!reader.done) {
    const tag = reader.fieldTag();
    switch (tag) {
      case 0x08:
        id = reader.uint64();
        break;
      case 0x10:
        type = readChoice(reader, CHANGE_TYPES, 'a change type');
        break;
      case 0x18:
        nodeId = readNodeId(reader);
        break;
      case 0x22:
        context = readData(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  return { id, type, nodeId, context };
}

export function encodeConfChangeV2(change: ConfChangeV2): Uint8Array {
  checkConfChange(change);
  return encode((sink) => {
    sink.counter(0x08, TRANSITIONS.indexOf(change.transition));
    for (const single of change.changes) {
      sink.data(
        0x12,
        encode((inner) => {
          writeSingle(single, inner);
        }),
      );
    }
    if (change.context.length !== 0) sink.data(0x1a, change.context);
  });
}

/**
 * Empty bytes mean "leave the joint configuration". `context` is borrowed from `bytes`. Throws
 * `RaftError('malformed')`.
 */
export function decodeConfChangeV2(bytes: Uint8Array): ConfChangeV2 {
  return decode('ConfChangeV2', readConfChangeV2, bytes);
}

function readConfChangeV2(reader: WireReader): ConfChangeV2 {
  let transition: ConfChangeTransition = 'auto';
  const changes: ConfChangeSingle[] = [];
  let context = NO_DATA;
  while (!reader.done) {
    const tag = reader.fieldTag();
    switch (tag) {
      case 0x08:
        transition = readChoice(reader, TRANSITIONS, 'a transition');
        break;
      case 0x12:
        changes.push(readInner(reader, readSingle));
        break;
      case 0x1a:
        context = readData(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  return { transition, changes, context };
}

function readSingle(reader: WireReader): ConfChangeSingle {
  let type: ConfChangeType = 'addNode';
  let nodeId: NodeId = NONE;
  while (!reader.done) {
    const tag = reader.fieldTag();
    switch (tag) {
      case 0x08:
        type = readChoice(reader, CHANGE_TYPES, 'a change type');
        break;
      case 0x10:
        nodeId = readNodeId(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  return { type, nodeId };
}

function encodeSnapshotMeta(meta: SnapshotMeta): Uint8Array {
  return encode((sink) => {
    sink.data(0x0a, encodeConfState(meta.confState));
    sink.counter(0x10, meta.index);
    sink.counter(0x18, meta.term);
  });
}

/** Returns the encoded size of a snapshot, without a length prefix. */
export function snapshotSize(snapshot: Snapshot): number {
  const { confState, index, term } = snapshot.meta;
  const sizer = new Sizer();
  writeConfState(confState, sizer);
  const meta = delimitedSize(sizer.size) + 2 + counterSize(index) + counterSize(term);
  const data = snapshot.data.length;
  return (data === 0 ? 0 : delimitedSize(data)) + delimitedSize(meta);
}

/** Writes `snapshotSize(snapshot)` bytes. Copies the data, once. */
export function writeSnapshotFields(snapshot: Snapshot, writer: Writer): void {
  if (snapshot.data.length !== 0) writer.data(0x0a, snapshot.data);
  writer.data(0x12, encodeSnapshotMeta(snapshot.meta));
}

export function encodeSnapshot(snapshot: Snapshot): Uint8Array {
  checkSnapshot(snapshot);
  const writer = new Writer(new Uint8Array(snapshotSize(snapshot)), 0);
  writeSnapshotFields(snapshot, writer);
  return writer.bytes;
}

/** `data` of the result is borrowed from `bytes`. Throws `RaftError('malformed')`. */
export function decodeSnapshot(bytes: Uint8Array, start = 0, end?: number): Snapshot {
  return decode('Snapshot', (reader) => readSnapshot(reader), bytes, start, end);
}

const emptySnapshot: Snapshot = {
  meta: { index: toIndex(0), term: toTerm(0), confState: EMPTY_CONF_STATE },
  data: NO_DATA,
};

/** Reads a snapshot up to the reader's end. */
export function readSnapshot(reader: WireReader, before: Snapshot = emptySnapshot): Snapshot {
  let { data, meta } = before;
  while (!reader.done) {
    const tag = reader.fieldTag();
    switch (tag) {
      case 0x0a:
        data = readData(reader);
        break;
      case 0x12:
        meta = readInner(reader, (inner) => readSnapshotMeta(inner, meta));
        break;
      default:
        reader.skip(tag);
    }
  }
  return { meta, data };
}

function readSnapshotMeta(reader: WireReader, before: SnapshotMeta): SnapshotMeta {
  let { index, term, confState } = before;
  while (!reader.done) {
    const tag = reader.fieldTag();
    switch (tag) {
      case 0x0a:
        confState = readInner(reader, (inner) => readConfState(inner, confState));
        break;
      case 0x10:
        index = readIndex(reader);
        break;
      case 0x18:
        term = readTerm(reader);
        break;
      default:
        reader.skip(tag);
    }
  }
  return { index, term, confState };
}
