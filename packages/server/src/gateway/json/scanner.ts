/**
 * An incremental scanner that validates a JSON value and finds where it ends. Its error messages are those of Go's
 * encoding/json, which etcd's clients receive. The input is a latin1 string, with one character per byte.
 */

/** The maximum nesting depth of objects and arrays, which is the same as in Go. */
const DEPTH_MAX = 10_000;

type State =
  | 'value'
  | 'valueOrEnd'
  | 'key'
  | 'keyOrEnd'
  | 'colon'
  | 'afterValue'
  | 'string'
  | 'escape'
  | 'hex'
  | 'literal'
  | 'minus'
  | 'zero'
  | 'digits'
  | 'point'
  | 'fraction'
  | 'exponent'
  | 'exponentSign'
  | 'exponentDigits'
  | 'done';

const LITERALS: Readonly<Record<string, string>> = { t: 'true', f: 'false', n: 'null' };

const isSpace = (char: string): boolean =>
  char === ' ' || char === '\n' || char === '\r' || char === '\t';
const isDigit = (char: string): boolean => char >= '0' && char <= '9';

/** Quotes a character as Go does in its JSON syntax errors: `'x'`. */
function quote(char: string): string {
  if (char === "'") return `'\\''`;
  if (char === '"') return `'"'`;
  const short: Readonly<Record<string, string>> = {
    '\\': '\\\\',
    '\u0007': '\\a',
    '\b': '\\b',
    '\f': '\\f',
    '\n': '\\n',
    '\r': '\\r',
    '\t': '\\t',
    '\v': '\\v',
  };
  const code = char.charCodeAt(0);
  const hex = code.toString(16).padStart(2, '0');
  if (code < 0x20 || code === 0x7f) return `'${short[char] ?? `\\x${hex}`}'`;
  // Go treats the byte as a Unicode code point, and escapes these because they are not printable.
  if ((code >= 0x80 && code <= 0xa0) || code === 0xad) return `'\\u00${hex}'`;
  return `'${short[char] ?? char}'`;
}

/** Thrown for invalid JSON. Its message matches that of Go's encoding/json. */
export class JsonSyntaxError extends Error {}

export class JsonScanner {
  #state: State = 'value';
  /**
   * The stack of open containers: `{` for an object whose key is being read, `:` for an object whose value is being
   * read, and `[` for an array.
   */
  #open: ('{' | ':' | '[')[] = [];
  #literal = '';
  #count = 0;
  /**
   * Whether the value ended before the last character scanned. That happens for a number, whose end shows only in the
   * character after it.
   */
  #endedBefore = false;

  /** Whether anything but white space was read. */
  get begun(): boolean {
    return this.#state !== 'value' || this.#open.length > 0;
  }

  /**
   * Scans `text` from `from` to `to`. Returns the position after the value's last character, or undefined if the value
   * has not ended yet. Throws `JsonSyntaxError`.
   */
  scan(text: string, from = 0, to: number = text.length): number | undefined {
    for (let at = from, end = Math.min(to, text.length); at < end; at += 1) {
      const char = text.charAt(at);
      // Fast path: most input is ordinary characters inside strings.
      if (this.#state === 'string' && char > '"' && char !== '\\') continue;
      this.#step(char);
      if (this.#state !== 'done') continue;
      return this.#endedBefore ? at : at + 1;
    }
    return undefined;
  }

  /**
   * Returns whether the value is complete if the input ends here. A top-level number has no closing character, so
   * `scan` cannot tell.
   */
  endsHere(): boolean {
    this.#step(' ');
    return this.#state === 'done';
  }

  #step(char: string): void {
    switch (this.#state) {
      case 'string':
        this.#inString(char);
        return;
      case 'escape':
        this.#escape(char);
        return;
      case 'hex':
        if (!/[0-9a-fA-F]/.test(char)) throw wrong(char, 'in \\u hexadecimal character escape');
        this.#count += 1;
        if (this.#count === 4) this.#state = 'string';
        return;
      case 'literal':
        this.#inLiteral(char);
        return;
      case 'value':
      case 'valueOrEnd':
      case 'key':
      case 'keyOrEnd':
      case 'colon':
      case 'afterValue':
        if (!isSpace(char)) this.#between(char);
        return;
      default:
        this.#inNumber(char);
    }
  }

  /** Handles a character that is not inside a string, number or literal. */
  #between(char: string): void {
    const state = this.#state;
    if (state === 'value' || state === 'valueOrEnd') {
      if (state === 'valueOrEnd' && char === ']') this.#close();
      else this.#begin(char);
    } else if (state === 'key' || state === 'keyOrEnd') {
      if (state === 'keyOrEnd' && char === '}') this.#close();
      else if (char === '"') this.#state = 'string';
      else throw wrong(char, 'looking for beginning of object key string');
    } else if (state === 'colon') {
      if (char !== ':') throw wrong(char, 'after object key');
      this.#open[this.#open.length - 1] = ':';
      this.#state = 'value';
    } else {
      this.#afterValue(char);
    }
  }

  #begin(char: string): void {
    const literal = LITERALS[char];
    if (char === '{' || char === '[') {
      if (this.#open.push(char) > DEPTH_MAX) throw new JsonSyntaxError('exceeded max depth');
      this.#state = char === '{' ? 'keyOrEnd' : 'valueOrEnd';
    } else if (char === '"') this.#state = 'string';
    else if (char === '-') this.#state = 'minus';
    else if (char === '0') this.#state = 'zero';
    else if (isDigit(char)) this.#state = 'digits';
    else if (literal !== undefined) {
      this.#literal = literal;
      this.#count = 1;
      this.#state = 'literal';
    } else throw wrong(char, 'looking for beginning of value');
  }

  #afterValue(char: string): void {
    const isObject = this.#open.at(-1) === ':';
    if (char === (isObject ? '}' : ']')) {
      this.#close();
    } else if (char !== ',') {
      throw wrong(char, isObject ? 'after object key:value pair' : 'after array element');
    } else {
      if (isObject) this.#open[this.#open.length - 1] = '{';
      this.#state = isObject ? 'key' : 'value';
    }
  }

  #close(): void {
    this.#open.pop();
    this.#ended();
  }

  /** Moves to the state that follows a complete value or object key. */
  #ended(): void {
    const open = this.#open.at(-1);
    if (open === undefined) this.#state = 'done';
    else this.#state = open === '{' ? 'colon' : 'afterValue';
  }

  #inString(char: string): void {
    if (char === '"') this.#ended();
    else if (char === '\\') this.#state = 'escape';
    else if (char < ' ') throw wrong(char, 'in string literal');
  }

  #escape(char: string): void {
    if (!'bfnrtu\\/"'.includes(char)) throw wrong(char, 'in string escape code');
    this.#count = 0;
    this.#state = char === 'u' ? 'hex' : 'string';
  }

  #inLiteral(char: string): void {
    const expected = this.#literal.charAt(this.#count);
    if (char !== expected) {
      throw wrong(char, `in literal ${this.#literal} (expecting '${expected}')`);
    }
    this.#count += 1;
    if (this.#count === this.#literal.length) this.#ended();
  }

  #inNumber(char: string): void {
    const next = this.#afterDigit(char);
    if (next !== undefined) {
      this.#state = next;
      return;
    }
    // The number has ended, so this character belongs to the next token.
    this.#ended();
    this.#endedBefore = this.#state === 'done';
    if (!this.#endedBefore) this.#step(char);
  }

  /** Returns the next state within a number, or undefined if the number ended before this character. */
  #afterDigit(char: string): State | undefined {
    const isExponent = char === 'e' || char === 'E';
    switch (this.#state) {
      case 'minus':
        if (!isDigit(char)) throw wrong(char, 'in numeric literal');
        return char === '0' ? 'zero' : 'digits';
      case 'zero':
      case 'digits':
        if (isDigit(char) && this.#state === 'digits') return 'digits';
        if (char === '.') return 'point';
        return isExponent ? 'exponent' : undefined;
      case 'point':
        if (!isDigit(char)) throw wrong(char, 'after decimal point in numeric literal');
        return 'fraction';
      case 'fraction':
        if (isDigit(char)) return 'fraction';
        return isExponent ? 'exponent' : undefined;
      case 'exponent':
        if (char === '+' || char === '-') return 'exponentSign';
        break;
      case 'exponentDigits':
        return isDigit(char) ? 'exponentDigits' : undefined;
      default:
    }
    if (!isDigit(char)) throw wrong(char, 'in exponent of numeric literal');
    return 'exponentDigits';
  }
}

function wrong(char: string, where: string): JsonSyntaxError {
  return new JsonSyntaxError(`invalid character ${quote(char)} ${where}`);
}
