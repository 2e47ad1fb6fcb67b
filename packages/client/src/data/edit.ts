/** The values that one run of the function of `update` or `stm` reads and writes. */
import { isBytes } from '@kv/wire';
import { latin1 } from '../calls/bytes.js';
import { KvError } from '../calls/errors.js';
import { bytes, codecError, jsonPartsOf, type JsonParts } from './codec.js';
import { bytesOf, copyOf, type Bytes } from './data.js';
import { parseJson, parseKeepingNumbers } from './json-numbers.js';
import { observeJson, type KeyValue } from './key-value.js';
import { Origins, textOf, thawed, type Origin } from './origin.js';
import { differ, HAS_TWINS, restore, Unclear } from './restore.js';
import { Encoded, type Scope } from './scope.js';
import { attempt, strictJson } from './strict-json.js';

type Change<Value, Input> = (
  value: Value | undefined,
  kv: KeyValue<Value> | undefined,
) => Input | undefined | Promise<Input | undefined>;

const REMEDY =
  'To keep the hidden fields of an object, spread it: `{ ...old, payee: { ...old.payee, name } }`. To drop them, or to write a field that the schema converts or replaces, start from the stored value: `{ ...(kv.json() as Input), payee: { name } }`. `kv` is the second argument in `update` and the result of `stm.find`, and `Input` is the type that the schema takes.';

/** Wraps the function of `update`. The result of the wrapper must be encoded by `Scope.valueToWire`. */
export function exactly<Value, Input>(scope: Scope<Value, Input>, change: Change<Value, Input>): Change<Value, Input> {
  return async (value, kv) => {
    if (kv === undefined) return change(value, kv);
    const edits = new Edits(scope);
    try {
      const edit = edits.open(kv);
      const result = await change(edit.value, kv);
      if (result !== undefined) return edits.encode(kv.key, result, edit);
      refuseMutation(edit, 'undefined');
      return undefined;
    } finally {
      edits.close();
    }
  };
}

function refuseMutation({ kv, value, snapshot }: Edit<unknown>, returned: string): void {
  if (snapshotOf(value) === snapshot) return;
  throw new TypeError(
    `the update of key "${kv.keyText()}" has changed its argument but returned ${returned}, so nothing was written: return the new value`,
  );
}

/** What the function has read of one key. `value` is undefined if the codec refuses it, and `origin` if it is the stored JSON. */
export interface Edit<Value> {
  readonly kv: KeyValue<Value>;
  readonly value: Value | undefined;
  readonly snapshot: string | undefined;
  readonly origin: Origin | undefined;
  /** Set once the function has called `kv.json()`. It stands for the origin of what that has returned. */
  parsed?: Origin;
}

export class Edits<Value, Input> {
  readonly #scope: Scope<Value, Input>;
  readonly #json: JsonParts | undefined;
  readonly #all: Edit<Value>[] = [];
  readonly #results: unknown[] = [];
  readonly #origins = new Origins();
  /** The pairs whose value is their stored JSON, until a write needs to recognize their objects. */
  readonly #untraced: KeyValue<Value>[] = [];

  constructor(scope: Scope<Value, Input>) {
    this.#scope = scope;
    this.#json = jsonPartsOf(scope.codec);
  }

  /** Call this before the function gets the pair, because it may change the value in place. */
  open(kv: KeyValue<Value>): Edit<Value> {
    const isBytes = this.#scope.codec === (bytes as unknown);
    let value = isBytes ? (withoutText(kv.bytes) as Value) : attempt(() => kv.value);
    const snapshot = snapshotOf(value);
    const differs = this.#json !== undefined && value !== undefined && snapshot !== undefined && snapshot !== kv.text();
    const origin = differs ? this.#origins.trace(parseKeepingNumbers(kv.text()), (value = thawed(value))) : undefined;
    const edit: Edit<Value> = { kv, value, snapshot, origin };
    observeJson(kv, (parsed) => {
      edit.parsed ??= { stored: undefined, text: null, parts: new Map(), hidden: [], isExact: true };
      if (origin?.isExact !== false) return;
      this.#origins.known.set(parsed, edit.parsed);
      this.#origins.mark(parsed);
    });
    this.#all.push(edit);
    if (!differs && snapshot !== undefined && value !== undefined) this.#untraced.push(kv);
    return edit;
  }

  /** Encodes the new value of a key if the codec is JSON. The function has read `edit` of that key. Throws `codec` if the value is invalid or unclear. */
  encode(key: Bytes, result: Input, edit: Edit<Value> | undefined): Input {
    if (this.#json === undefined) return result;
    // `(list) => list.push(3)` returns a number.
    if (edit && kindOf(result) !== kindOf(edit.value)) refuseMutation(edit, 'a value of another type');
    this.#results.push(result);
    try {
      return new Encoded(bytesOf('value', this.#text(this.#json, result, edit))) as Input;
    } catch (cause) {
      const where = `key "${new TextDecoder().decode(this.#scope.keyToWire(key))}"`;
      const error = codecError(this.#scope.codec.name, 'encode', where, cause);
      if (!(cause instanceof Unclear) && edit?.origin?.isExact !== false) throw error;
      const message = cause instanceof Unclear ? `${where} was not changed: ${cause.message}` : error.message;
      throw new KvError('codec', message, { outcome: 'definite', cause, remedy: REMEDY });
    }
  }

  #text({ stringify, check, hasSchema }: JsonParts, result: Input, target: Edit<Value> | undefined): string {
    if (this.#all.every(({ origin }) => origin === undefined)) {
      // Nothing was hidden, added or converted, which is the usual case without a schema.
      const text = stringify(result);
      const output = check?.(text);
      if (!hasSchema || (attempt(() => JSON.stringify(output)) ?? snapshotOf(output)) === text) return text;
    }
    const marks = this.#origins.of(result);
    const own = marks.filter((origin) => !this.#all.some(({ parsed }) => parsed === origin));
    // A value that was read from some key is that key's value. Any other is a rebuilt form of the target's.
    const isWhole = ({ value, origin, parsed }: Edit<Value>): boolean =>
      marks.some((each) => each === origin || each === parsed) || (typeof value === 'object' && value === (result as unknown));
    const edit = target && isWhole(target) ? target : (this.#all.findLast(isWhole) ?? target);
    const isParsed = own.length === 0 && (edit ? [edit] : this.#all).some(({ parsed }) => parsed);
    const isStored = (isParsed && marks.length > 0) || this.#all.every(({ value }) => value === undefined);
    const source = isStored ? 'stored' : isParsed ? 'either' : 'schema';
    let root = edit?.origin;
    if (root?.isExact === false) for (const kv of this.#untraced.splice(0)) traceStored(kv, this.#origins);
    if (edit && (isParsed || (!root && edit.value !== undefined)))
      root = { ...traceStored(edit.kv, new Origins()), hidden: isStored ? [] : (root?.hidden ?? []) };
    // Without a mark, the JSON of another key's value may be a copy of that value, or a coincidence.
    const text = own.length === 0 && !isParsed && this.#all.length > 1 ? textOf(result) : undefined;
    if (root && root.text !== text && this.#all.some(({ origin }) => origin && origin.text === text && differ(origin, root)))
      throw new Unclear([], HAS_TWINS);
    const roots = root === undefined || own.includes(root) ? own : [root, ...own];
    return stringify(restore(result, roots, this.#origins, source, check && ((json) => check(stringify(json)))));
  }

  /** Call this when the function has ended, with what it has returned. */
  close(returned?: unknown): void {
    for (const { kv } of this.#all) observeJson(kv, undefined);
    this.#origins.unmark([...this.#results, returned]);
  }
}

const traceStored = (kv: KeyValue<unknown>, origins: Origins): Origin =>
  origins.trace(parseKeepingNumbers(kv.text()), parseJson(kv.text(), { bigints: true }));

const kindOf = (value: unknown): string => (Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value);

/** A text that differs whenever the value does. It is the value's own JSON where that exists, and undefined for a cycle. */
function snapshotOf(value: unknown): string | undefined {
  if (isBytes(value)) return `\0${latin1(value)}`;
  return attempt(() => strictJson(value, true)) ?? attempt(() => `\0${textOf(value)}`);
}

/** Returns a copy that refuses to become a string. JavaScript would make `"52,49"` of the bytes of `41`, and `old + 1` would store `52,491`. */
function withoutText(stored: Uint8Array): Uint8Array {
  return Object.defineProperty(copyOf(stored), 'toString', { value: refuseText });
}

function refuseText(): never {
  throw new TypeError('the value is bytes: use `withCodec(json)` or `withCodec(text)` to compute with it');
}
