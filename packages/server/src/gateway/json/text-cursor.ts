/**
 * Reads the tokens of a JSON text, and builds error messages with line and column. The text is a latin1 string, with
 * one character per byte.
 */
import { utf8Decoder } from '@kv/wire';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/**
 * Thrown for a value that does not fit its field, or for an unexpected token. The message goes to the client and
 * matches that of protobuf-go.
 */
export class JsonValueError extends Error {}

/** Matches a number, or a literal such as `true` or `null`. */
const WORD = /[-+.\w]*/y;
/** The maximum number of characters of a token that an error message quotes. A token can be megabytes long. */
const QUOTED_CHARS_MAX = 1024;

const isSpace = (code: number): boolean =>
  code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09;

export class TextCursor {
  readonly text: string;
  pos = 0;
  /** The position at which the JSON value begins. Lines and columns in error messages count from there. */
  readonly #start: number;
  /**
   * The cached position of the next backslash. Most requests have none, and then no string has to be searched for
   * escapes.
   */
  #nextBackslash = -1;

  constructor(text: string) {
    this.text = text;
    this.#start = this.skipSpace();
  }

  /**
   * Skips whitespace and returns the code of the next character without consuming it. Returns NaN at the end of the
   * text.
   */
  peek(): number {
    const code = this.text.charCodeAt(this.pos);
    return code > 0x20 ? code : this.text.charCodeAt(this.skipSpace());
  }

  /** Consumes the next non-whitespace character if it has this code, and returns whether it did. */
  take(code: number): boolean {
    if (this.peek() !== code) return false;
    this.pos += 1;
    return true;
  }

  skipSpace(): number {
    while (isSpace(this.text.charCodeAt(this.pos))) this.pos += 1;
    return this.pos;
  }

  /**
   * Reads the string whose opening quote is at `pos`, and returns its content without decoding escapes. Sets `isPlain`
   * to whether the string has no escapes.
   */
  rawString(): string {
    const from = this.pos + 1;
    if (this.#nextBackslash < from) {
      const found = this.text.indexOf('\\', from);
      this.#nextBackslash = found < 0 ? Infinity : found;
    }
    let end = this.text.indexOf('"', from);
    this.isPlain = end < this.#nextBackslash;
    if (!this.isPlain) end = this.#endOfEscaped(from);
    if (end < 0) throw this.unexpected(this.pos);
    this.pos = end + 1;
    return this.text.slice(from, end);
  }

  /** Whether the string that `rawString` last read had no escapes. */
  isPlain = true;

  /** Reads a number or a literal, and returns its source text. */
  word(): string {
    const from = this.skipSpace();
    WORD.lastIndex = from;
    WORD.test(this.text);
    this.pos = WORD.lastIndex;
    return this.text.slice(from, this.pos);
  }

  /**
   * Decodes the UTF-8 and the escapes of a string that {@link rawString} returned. `at` is the string's position, for
   * error messages.
   */
  meaningOf(raw: string, at: number): string {
    // JSON forbids control characters in strings. After this error, `parseMessage` runs the scanner, which reports the
    // exact problem.
    if (/[^ -\xff]/.test(raw)) throw this.unexpected(at);
    const text = /[\x80-\xff]/.test(raw) ? this.#decoded(raw, at) : raw;
    if (!text.includes('\\')) return text;
    const meaning = this.#unescaped(text, at);
    const half = /\p{Surrogate}/u.exec(meaning)?.[0];
    if (half === undefined) return meaning;
    const code = new RegExp(`\\\\u${half.charCodeAt(0).toString(16)}`, 'i').exec(text)?.[0];
    throw this.syntaxError(at, `invalid escape code ${JSON.stringify(code)} in string`);
  }

  #decoded(raw: string, at: number): string {
    try {
      return utf8Decoder.decode(Buffer.from(raw, 'latin1'));
    } catch {
      throw this.syntaxError(at, 'invalid UTF-8 in string');
    }
  }

  /**
   * Decodes escapes with `JSON.parse`. A string must be decoded within one step, and V8 does that many times faster
   * than a loop in JavaScript.
   */
  #unescaped(text: string, at: number): string {
    try {
      return JSON.parse(`"${text}"`) as string;
    } catch {
      throw this.unexpected(at);
    }
  }

  /** Returns the error for a token that is not allowed at this position. */
  unexpected(at: number): JsonValueError {
    return this.syntaxError(at, `unexpected token ${this.tokenAt(at)}`);
  }

  syntaxError(at: number, problem: string): JsonValueError {
    return new JsonValueError(`proto: syntax error ${this.#lineAndColumn(at)}: ${problem}`);
  }

  /** Returns the error for valid JSON that does not fit the field. */
  invalid(at: number, problem: string): JsonValueError {
    return new JsonValueError(`proto: ${this.#lineAndColumn(at)}: ${problem}`);
  }

  /** Returns the source text of the token at this position, shortened if it is long, for an error message. */
  tokenAt(at: number): string {
    const head = this.text.slice(at, at + QUOTED_CHARS_MAX);
    const token = /^(?:"(?:[^"\\]|\\.)*"?|[-+.\w]+|.)/s.exec(head)?.[0] ?? '';
    const text = Buffer.from(token, 'latin1').toString();
    return token.length < QUOTED_CHARS_MAX - 1 ? text : `${text}...`;
  }

  #endOfEscaped(from: number): number {
    for (let at = from; at < this.text.length; at += 1) {
      const code = this.text.charCodeAt(at);
      if (code === QUOTE) return at;
      if (code === BACKSLASH) at += 1;
    }
    return -1;
  }

  #lineAndColumn(at: number): string {
    let line = 1;
    let column = 1;
    for (let index = this.#start; index < at; index += 1) {
      const code = this.text.charCodeAt(index);
      if (code === 0x0a) {
        line += 1;
        column = 1;
      } else if ((code & 0xc0) !== 0x80) {
        // Count a column for each character, not for UTF-8 continuation bytes.
        column += 1;
      }
    }
    return `(line ${String(line)}:${String(column)})`;
  }
}
