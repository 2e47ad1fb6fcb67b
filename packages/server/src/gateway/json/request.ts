/**
 * Converts JSON directly to an encoded protobuf message, in one pass and without intermediate objects. It accepts the
 * same input as etcd's gateway, which uses protobuf-go's encoding/protojson and ignores unknown fields.
 */
import { WireWriter, messagesNestedMax } from '@kv/wire';
import { decodeBase64, decodeBrokenBase64 } from './base64.js';
import { parseInteger } from './integer.js';
import type { FieldTable, MessageTable } from './message-table.js';
import { JsonScanner, JsonSyntaxError } from './scanner.js';
import { JsonValueError, TextCursor } from './text-cursor.js';

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const LETTER_N = 0x6e;

/** The smallest and largest value of each integer type. */
const RANGES: Readonly<Record<string, readonly [bigint, bigint]>> = {
  int32: [-(2n ** 31n), 2n ** 31n - 1n],
  enum: [-(2n ** 31n), 2n ** 31n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
};

/**
 * The approximate number of characters that are parsed in one step, after which the parser yields to other requests. A
 * string or a number is never split across steps.
 */
export const STEP_CHARS: number = 16 * 1024;
/** Copying this many bytes takes about as long as parsing one character. */
const MOVED_BYTES_PER_CHAR = 256;

/** A computation that yields after each step, so that its caller can let other requests run. */
type Steps<Result> = Generator<undefined, Result, undefined>;

/**
 * Returns the encoded message for the first JSON value in `body`, and ignores whatever follows that value. A body
 * without a value gives an empty message. Throws `JsonSyntaxError` or `JsonValueError`, whose messages are meant for
 * the client.
 */
export function* parseMessage(table: MessageTable, body: Buffer): Steps<Uint8Array> {
  const text = body.toString('latin1');
  const cursor = new TextCursor(text);
  if (Number.isNaN(cursor.peek())) return new Uint8Array(0);
  try {
    const reader = new RequestReader(cursor);
    yield* reader.message(table, 1);
    return reader.finish();
  } catch (error) {
    if (!(error instanceof JsonValueError)) throw error;
    // A syntax error anywhere in the value takes precedence over the error found so far, so scan the whole value for
    // one.
    const scanner = new JsonScanner();
    if ((yield* endOfValue(scanner, text, 0)) === undefined && !scanner.endsHere()) {
      throw new JsonSyntaxError('unexpected EOF');
    }
    throw error;
  }
}

/** Runs `parseMessage` to completion without yielding. */
export function messageOfJson(table: MessageTable, body: Buffer): Uint8Array {
  const steps = parseMessage(table, body);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Returns the position after the JSON value that begins at `start`, or undefined if the text ends before the value
 * does.
 */
function* endOfValue(scanner: JsonScanner, text: string, start: number): Steps<number | undefined> {
  for (let from = start; from < text.length; from += STEP_CHARS) {
    if (from > start) yield;
    const end = scanner.scan(text, from, from + STEP_CHARS);
    if (end !== undefined) return end;
  }
  return undefined;
}

class RequestReader {
  readonly #cursor: TextCursor;
  readonly #writer = new WireWriter();
  /** The position in the text at which the parser next yields. */
  #stepEnd = STEP_CHARS;

  constructor(cursor: TextCursor) {
    this.#cursor = cursor;
  }

  finish(): Uint8Array {
    return this.#writer.finish();
  }

  /**
   * Parses one JSON object. It uses only one generator per nesting level, because the maximum allowed depth must fit on
   * the stack.
   */
  *message(table: MessageTable, depth: number): Steps<void> {
    const cursor = this.#cursor;
    if (!cursor.take(OPEN_BRACE)) throw cursor.unexpected(cursor.pos);
    if (depth > messagesNestedMax) throw new JsonValueError('proto: exceeded max recursion depth');
    if (cursor.take(CLOSE_BRACE)) return;
    let seen = 0;
    let set = 0;
    do {
      if (this.#endsStep()) yield;
      const at = cursor.skipSpace();
      const field = this.#name(table);
      if (field === undefined) {
        // An unknown field is ignored, but its value must be JSON.
        const end = yield* endOfValue(new JsonScanner(), cursor.text, cursor.pos);
        if (end === undefined) throw new JsonSyntaxError('unexpected EOF');
        cursor.pos = end;
        continue;
      }
      if ((seen & field.bit) !== 0) {
        throw cursor.invalid(at, `duplicate field ${cursor.tokenAt(at)}`);
      }
      seen |= field.bit;
      if (cursor.peek() === LETTER_N) {
        this.#null();
        continue;
      }
      if ((set & field.oneofBits) !== 0) {
        const problem = `error parsing ${cursor.tokenAt(at)}, oneof ${field.oneof} is already set`;
        throw cursor.invalid(at, problem);
      }
      set |= field.bit;
      if (field.repeated && !this.#openList(field)) continue;
      do {
        if (field.type === 'message') {
          const start = cursor.pos;
          this.#writer.uint32(field.tag).fork();
          yield* this.message(field.message(), depth + 1);
          this.#writer.join();
          // The protobuf writer moves a long nested message to make room for its length prefix, once at every nesting
          // level. Count that copying towards the work before the next yield.
          this.#stepEnd -= Math.floor((cursor.pos - start) / MOVED_BYTES_PER_CHAR);
        } else {
          this.#scalar(field, field.isPacked);
        }
        if (this.#endsStep()) yield;
      } while (field.repeated && cursor.take(COMMA));
      if (field.repeated) this.#closeList(field);
    } while (cursor.take(COMMA));
    if (!cursor.take(CLOSE_BRACE)) throw cursor.unexpected(cursor.pos);
  }

  #endsStep(): boolean {
    const { pos } = this.#cursor;
    if (pos < this.#stepEnd) return false;
    this.#stepEnd = pos + STEP_CHARS;
    return true;
  }

  /** Reads a field name and its colon. Returns undefined if the message has no such field. */
  #name(table: MessageTable): FieldTable | undefined {
    const cursor = this.#cursor;
    const at = cursor.pos;
    if (cursor.peek() !== QUOTE) throw cursor.unexpected(at);
    const raw = cursor.rawString();
    const field =
      (cursor.isPlain ? table.byName.get(raw) : undefined) ??
      table.byName.get(cursor.meaningOf(raw, at));
    if (!cursor.take(COLON)) throw cursor.unexpected(cursor.pos);
    return field;
  }

  #null(): void {
    const at = this.#cursor.pos;
    if (this.#cursor.word() !== 'null') throw this.#cursor.unexpected(at);
  }

  /** Reads the opening bracket of an array. If the array is empty, also reads the closing bracket and returns false. */
  #openList(field: FieldTable): boolean {
    const cursor = this.#cursor;
    if (!cursor.take(OPEN_BRACKET)) throw cursor.unexpected(cursor.pos);
    if (cursor.take(CLOSE_BRACKET)) return false;
    if (field.isPacked) this.#writer.uint32(field.tag).fork();
    return true;
  }

  #closeList(field: FieldTable): void {
    if (field.isPacked) this.#writer.join();
    if (!this.#cursor.take(CLOSE_BRACKET)) throw this.#cursor.unexpected(this.#cursor.pos);
  }

  /**
   * Reads one scalar value and encodes it. With `isPacked`, the value is an element of a packed list and gets no tag of
   * its own.
   */
  #scalar(field: FieldTable, isPacked: boolean): void {
    const at = this.#cursor.skipSpace();
    switch (field.type) {
      case 'bytes':
        this.#writer.uint32(field.tag).bytes(this.#bytes() ?? this.#fail(field, at));
        return;
      case 'string': {
        if (this.#cursor.peek() !== QUOTE) this.#fail(field, at);
        const text = this.#cursor.meaningOf(this.#cursor.rawString(), at);
        this.#writer.uint32(field.tag).string(text);
        return;
      }
      case 'bool': {
        const word = this.#cursor.word();
        if (word !== 'true' && word !== 'false') this.#fail(field, at);
        if (!isPacked) this.#writer.uint32(field.tag);
        this.#writer.bool(word === 'true');
        return;
      }
      default: {
        const value = field.type === 'enum' ? this.#enum(field) : this.#integer(field);
        if (value === undefined) this.#fail(field, at);
        if (value === 'unknown') return;
        if (!isPacked) this.#writer.uint32(field.tag);
        this.#writer.int64(value);
      }
    }
  }

  #bytes(): Uint8Array | undefined {
    const cursor = this.#cursor;
    if (cursor.peek() !== QUOTE) return undefined;
    const at = cursor.pos;
    const raw = cursor.rawString();
    return cursor.isPlain ? decodeBase64(raw) : decodeBrokenBase64(cursor.meaningOf(raw, at));
  }

  /** Reads an integer, given as a JSON number or as a string. */
  #integer(field: FieldTable): bigint | undefined {
    const cursor = this.#cursor;
    if (cursor.peek() !== QUOTE) return numberIn(field, cursor.word());
    const at = cursor.pos;
    const raw = cursor.rawString();
    return inRange(field, cursor.isPlain ? raw : cursor.meaningOf(raw, at));
  }

  #enum(field: FieldTable): bigint | undefined | 'unknown' {
    const cursor = this.#cursor;
    if (cursor.peek() !== QUOTE) return numberIn(field, cursor.word());
    const at = cursor.pos;
    const number = field.enumNumbers.get(cursor.meaningOf(cursor.rawString(), at));
    return number === undefined ? 'unknown' : BigInt(number);
  }

  #fail(field: FieldTable, at: number): never {
    const value = this.#cursor.tokenAt(at);
    const problem = `invalid value for ${field.type} field ${field.jsonName}: ${value}`;
    throw this.#cursor.invalid(at, problem);
  }
}

/** Parses an unquoted number, which must end in a digit. A quoted number is checked less strictly. */
function numberIn(field: FieldTable, word: string): bigint | undefined {
  return /\d$/.test(word) ? inRange(field, word) : undefined;
}

function inRange({ type }: FieldTable, text: string): bigint | undefined {
  const value = /^(?:0|[1-9]\d{0,14})$/.test(text) ? BigInt(Number(text)) : parseInteger(text);
  const range = RANGES[type];
  if (value === undefined || range === undefined) return undefined;
  return value < range[0] || value > range[1] ? undefined : value;
}
