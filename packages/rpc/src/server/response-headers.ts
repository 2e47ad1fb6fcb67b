/**
 * The header blocks that a gRPC server sends, already encoded. Two fields recur in every response: the content type and
 * status 0. Each enters the peer's dynamic table at its first use, and takes one byte from then on. No other field ever
 * enters the table, so two variables describe its state.
 */
import { TableSize, encodeHeaders, pushInteger, pushString } from '../hpack/encoder.js';
import { encodeStatusMessage } from '../errors.js';

const CONTENT_TYPE = 'application/grpc';
const STATUS_OK = 0x88;
/** `content-type` in the static table. */
const CONTENT_TYPE_INDEX = 31;
/** First index of the dynamic table: its newest entry. */
const NEWEST = 62;
/** Two entries of up to 32 + 12 + 16 bytes; a smaller table is not used at all. */
const TABLE_BYTES_NEEDED = 128;

/** A literal field: `pattern` says what becomes of the table, `nameIndex` 0 that the name follows (RFC 7541 §6.2). */
function literal(
  pattern: number,
  prefixBits: number,
  nameIndex: number,
  name: string,
  value: string,
): number[] {
  const out: number[] = [];
  pushInteger(out, pattern, prefixBits, nameIndex);
  if (nameIndex === 0) pushString(out, name);
  pushString(out, value);
  return out;
}

/** A field that is not added to the dynamic table. */
const plain = (name: string, value: string, nameIndex = 0): number[] =>
  literal(0, 4, nameIndex, name, value);
/** A field that is added to the dynamic table. */
const remembered = (name: string, value: string, nameIndex = 0): number[] =>
  literal(0x40, 6, nameIndex, name, value);

const plainHead = Buffer.from([
  STATUS_OK,
  ...plain('content-type', CONTENT_TYPE, CONTENT_TYPE_INDEX),
]);
const firstHead = Buffer.from([
  STATUS_OK,
  ...remembered('content-type', CONTENT_TYPE, CONTENT_TYPE_INDEX),
]);
const plainOk = Buffer.from(plain('grpc-status', '0'));
const firstOk = Buffer.from(remembered('grpc-status', '0'));
const NEWEST_HEAD = Buffer.from([STATUS_OK, 0x80 | NEWEST]);
const SECOND_NEWEST_HEAD = Buffer.from([STATUS_OK, 0x80 | (NEWEST + 1)]);
const NEWEST_OK = Buffer.from([0x80 | NEWEST]);
const SECOND_NEWEST_OK = Buffer.from([0x80 | (NEWEST + 1)]);

/** One per connection. Blocks must be written in the order in which they were asked for. */
export class ResponseHeaders {
  readonly #table = new TableSize(TABLE_BYTES_NEEDED);
  /** The position of each of the two fields in the dynamic table. */
  #head: 'absent' | 'newest' | 'second' = 'absent';
  #ok: 'absent' | 'newest' | 'second' = 'absent';

  /** SETTINGS_HEADER_TABLE_SIZE of the peer. */
  setTableBytes(bytes: number): void {
    this.#table.limit(bytes);
  }

  /** `:status 200` and the content type. */
  head(): Uint8Array {
    return this.#complete(this.#table.suffices ? this.#indexedHead() : plainHead);
  }

  /** Trailers of a call that succeeded. */
  ok(): Uint8Array {
    return this.#complete(this.#table.suffices ? this.#indexedOk() : plainOk);
  }

  #indexedHead(): Uint8Array {
    if (this.#head === 'newest') return NEWEST_HEAD;
    if (this.#head === 'second') return SECOND_NEWEST_HEAD;
    this.#head = 'newest';
    if (this.#ok === 'newest') this.#ok = 'second';
    return firstHead;
  }

  #indexedOk(): Uint8Array {
    if (this.#ok === 'newest') return NEWEST_OK;
    if (this.#ok === 'second') return SECOND_NEWEST_OK;
    this.#ok = 'newest';
    if (this.#head === 'newest') this.#head = 'second';
    return firstOk;
  }

  /** Trailers of a call that failed. */
  failure(code: number, message: string): Uint8Array {
    return this.#complete(Buffer.from(this.#status(code, message)));
  }

  /** Headers and trailers in one, for a call that failed before anything was sent. */
  failureOnly(httpStatus: number, code: number, message: string): Uint8Array {
    const status = httpStatus === 200 ? [STATUS_OK] : plain(':status', String(httpStatus));
    const block = [
      ...status,
      ...plain('content-type', CONTENT_TYPE),
      ...this.#status(code, message),
    ];
    return this.#complete(Buffer.from(block));
  }

  /** The fields of a response that is not gRPC. They are not added to the dynamic table. */
  others(fields: readonly (readonly [name: string, value: string])[]): Uint8Array {
    return this.#complete(encodeHeaders(fields));
  }

  #status(code: number, message: string): number[] {
    return [
      ...plain('grpc-status', String(code)),
      ...plain('grpc-message', encodeStatusMessage(message)),
    ];
  }

  #complete(block: Uint8Array): Uint8Array {
    return this.#table.updateDue ? this.#table.announce(block) : block;
  }
}
