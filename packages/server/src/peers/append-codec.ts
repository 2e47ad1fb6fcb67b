/**
 * The format of the stream that carries appends, which etcd calls msgappv2 (etcd v3.7.1
 * server/etcdserver/api/rafthttp/msgappv2_codec.go). An append that continues the one before it in the same term needs only
 * its entries and its commit index; all else follows from what came before.
 *
 * ```
 *   0                                          link heartbeat
 *   1  count  { size  raftpb.Entry }*  commit  entries that follow the last one
 *   2  size   raftpb.Message                   a whole message
 * ```
 *
 * Numbers are eight bytes, big-endian. Both sides track the term and index of the last entry.
 */
import { toIndex, toTerm } from '@kv/raft';
import type { Entry, LogIndex, Message, MsgApp, NodeId, Term } from '@kv/raft';
import { decodeEntry } from '@kv/raft/codec';
import { entrySize, messageSize, writeEntry, writeMessage } from '@kv/raft/internal';
import { ByteQueue } from './byte-queue.js';
import { PeerError, readMessage, reading } from '@kv/member';
import { FRAME_BYTES_MAX, FRAME_ENTRIES_MAX } from './limits.js';
import { readSize, writeUint64 } from './stream-codec.js';
import type { StreamDecoder, StreamEncoder } from './stream-codec.js';

const HEARTBEAT = 0;
const ENTRIES = 1;
const WHOLE = 2;

const NUMBER_BYTES = 8;

/**
 * The term and index at which the previous append ended. The encoder and the decoder track them in the same way, so a
 * message that continues from there can omit them.
 */
class Tail {
  term: Term = toTerm(0);
  index: LogIndex = toIndex(0);

  isContinuedBy(message: Message): message is MsgApp {
    return (
      message.type === 'MsgApp' &&
      message.index === this.index &&
      message.logTerm === this.term &&
      message.logTerm === message.term
    );
  }

  /** Advances past a message for which `isContinuedBy` returned true. */
  continue(entries: number): void {
    this.index = toIndex(this.index + entries);
  }

  restart(message: Message): void {
    this.term = message.term;
    if (message.type !== 'MsgApp') return;
    this.index = message.entries.at(-1)?.index ?? message.index;
  }
}

interface Plan {
  readonly message: Message;
  /** The entries to write in the compact form, or undefined if the whole message must be written. */
  readonly entries: readonly Entry[] | undefined;
  readonly bytes: number;
}

export class AppendEncoder implements StreamEncoder {
  readonly #tail = new Tail();

  encode(messages: readonly Message[]): Buffer {
    const plans = messages.map((message) => this.#plan(message));
    const bytes = Buffer.allocUnsafe(plans.reduce((sum, plan) => sum + plan.bytes, 0));
    let at = 0;
    for (const plan of plans) at = write(plan, bytes, at);
    return bytes;
  }

  heartbeat(): Buffer {
    return Buffer.from([HEARTBEAT]);
  }

  #plan(message: Message): Plan {
    if (!this.#tail.isContinuedBy(message)) {
      this.#tail.restart(message);
      return { message, entries: undefined, bytes: 1 + NUMBER_BYTES + messageSize(message) };
    }
    const { entries } = message;
    this.#tail.continue(entries.length);
    let bytes = 1 + NUMBER_BYTES + NUMBER_BYTES;
    for (const entry of entries) bytes += NUMBER_BYTES + entrySize(entry);
    return { message, entries, bytes };
  }
}

function write({ message, entries }: Plan, bytes: Buffer, start: number): number {
  if (entries === undefined || message.type !== 'MsgApp') {
    const at = writeUint64(bytes, messageSize(message), bytes.writeUInt8(WHOLE, start));
    return writeMessage(message, bytes, at);
  }
  let at = writeUint64(bytes, entries.length, bytes.writeUInt8(ENTRIES, start));
  for (const entry of entries) {
    at = writeUint64(bytes, entrySize(entry), at);
    at = writeEntry(entry, bytes, at);
  }
  return writeUint64(bytes, message.commit, at);
}

/** The element of the stream format that the decoder expects next. */
type Expected =
  | { readonly type: 'type' }
  | { readonly type: 'wholeSize' }
  | { readonly type: 'whole'; readonly size: number }
  | { readonly type: 'count' }
  | { readonly type: 'entrySize' }
  | { readonly type: 'entry'; readonly size: number }
  | { readonly type: 'commit' };

const TYPE: Expected = { type: 'type' };
const WHOLE_SIZE: Expected = { type: 'wholeSize' };
const COUNT: Expected = { type: 'count' };
const ENTRY_SIZE: Expected = { type: 'entrySize' };
const COMMIT: Expected = { type: 'commit' };

export class AppendDecoder implements StreamDecoder {
  readonly #local: NodeId;
  readonly #remote: NodeId;
  readonly #queue = new ByteQueue();
  readonly #tail = new Tail();
  #expected: Expected = TYPE;
  /** The entries decoded so far of the append that is being read. */
  #entries: Entry[] = [];
  #entriesLeft = 0;

  /**
   * The stream carries messages from `remote` to `local`. The decoder needs both IDs, because appends in the compact
   * form omit sender and receiver.
   */
  constructor(local: NodeId, remote: NodeId) {
    this.#local = local;
    this.#remote = remote;
  }

  push(chunk: Uint8Array, receive: (message: Message) => void): void {
    this.#queue.push(chunk);
    while (this.#queue.length >= sizeOf(this.#expected)) {
      const message = this.#read(this.#expected);
      if (message !== undefined) receive(message);
    }
  }

  #read(expected: Expected): Message | undefined {
    const queue = this.#queue;
    switch (expected.type) {
      case 'type':
        this.#expected = expectedAfter(queue.take(1).readUInt8(0));
        return undefined;
      case 'wholeSize':
        this.#expected = { type: 'whole', size: readSize(queue, 'message', FRAME_BYTES_MAX) };
        return undefined;
      case 'whole': {
        const message = readMessage(queue.take(expected.size));
        this.#tail.restart(message);
        this.#expected = TYPE;
        return message;
      }
      case 'count':
        this.#entriesLeft = readSize(queue, 'a number of entries', FRAME_ENTRIES_MAX);
        this.#entries = [];
        this.#expected = this.#entriesLeft === 0 ? COMMIT : ENTRY_SIZE;
        return undefined;
      case 'entrySize': {
        const size = readSize(queue, 'entry', FRAME_BYTES_MAX);
        // Fast path: the entry has nearly always arrived together with its size.
        if (size <= queue.length) this.#takeEntry(size);
        else this.#expected = { type: 'entry', size };
        return undefined;
      }
      case 'entry':
        this.#takeEntry(expected.size);
        return undefined;
      case 'commit':
        this.#expected = TYPE;
        return this.#append(toIndex(readSize(queue, 'commit index', Number.MAX_SAFE_INTEGER)));
    }
  }

  #takeEntry(size: number): void {
    const bytes = this.#queue.take(size);
    this.#entries.push(reading(() => decodeEntry(bytes)));
    this.#entriesLeft -= 1;
    this.#expected = this.#entriesLeft === 0 ? COMMIT : ENTRY_SIZE;
  }

  #append(commit: LogIndex): Message {
    const { term, index } = this.#tail;
    const entries = this.#entries;
    this.#entries = [];
    this.#tail.continue(entries.length);
    const addressed = { from: this.#remote, to: this.#local, term };
    return { type: 'MsgApp', ...addressed, logTerm: term, index, entries, commit };
  }
}

function sizeOf(expected: Expected): number {
  switch (expected.type) {
    case 'type':
      return 1;
    case 'whole':
    case 'entry':
      return expected.size;
    case 'wholeSize':
    case 'count':
    case 'entrySize':
    case 'commit':
      return NUMBER_BYTES;
  }
}

function expectedAfter(type: number): Expected {
  switch (type) {
    case HEARTBEAT:
      return TYPE;
    case ENTRIES:
      return COUNT;
    case WHOLE:
      return WHOLE_SIZE;
    default:
      throw new PeerError('malformed', `unknown frame type ${type} on the append stream`);
  }
}
