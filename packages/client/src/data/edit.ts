/** The values that one run of the function of `update` or `stm` reads and writes. */
import { isBytes } from '@kv/wire';
import { latin1 } from '../calls/bytes.js';
import { KvError } from '../calls/errors.js';
import { bytes, codecError, jsonPartsOf, type JsonParts } from './codec.js';
import { bytesOf, copyOf, type Bytes } from './data.js';
import { checkIdentities, Unclear, Usage } from './identity.js';
import { parseJson, parseKeepingNumbers } from './json-numbers.js';
import { observeJson, type KeyValue } from './key-value.js';
import { Origins, textOf, thawed, type Origin } from './origin.js';
import { findMisplaced } from './reordering.js';
import { MISSING, restore } from './restore.js';
import { Encoded, type Scope } from './scope.js';
import { attempt, strictJson } from './strict-json.js';

type Change<Value, Input> = (
  value: Value | undefined,
  kv: KeyValue<Value> | undefined,
) => Input | undefined | Promise<Input | undefined>;

const TERMS =
  '`kv` is the second argument in `update` and the result of `stm.find`, and `Input` is the type that the schema takes.';
const HIDDEN_REMEDY = `To keep the hidden fields of an object, spread it: \`{ ...old, payee: { ...old.payee, name } }\`. To drop them, or to add a new object while you remove another, start from the stored value: \`{ ...(kv.json() as Input), payee: { name } }\`. ${TERMS}`;
const CONVERTED_REMEDY = `To write a value with a field that the schema converts or replaces, start from the stored value, \`kv.json() as Input\`, and change that. ${TERMS}`;

/** Wraps the function of `update`. The result of the wrapper must be encoded by `Scope.valueToWire`. */
export function exactly<Value, Input>(
  scope: Scope<Value, Input>,
  change: Change<Value, Input>,
): Change<Value, Input> {
  return async (value, kv) => {
    if (kv === undefined) return change(value, kv);
    const edits = new Edits(scope);
    try {
      const edit = edits.open(kv);
      const result = await change(edit.value, kv);
      if (result === undefined) {
        refuseMutation(edit, 'undefined');
        return undefined;
      }
      const encoded = edits.encode(kv.key, result, edit);
      edits.check();
      return encoded;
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

/** What the function has read of one key. `value` is undefined if the codec refuses it. */
export interface Edit<Value> {
  readonly kv: KeyValue<Value>;
  readonly value: Value | undefined;
  readonly snapshot: string | undefined;
  /** Undefined if the value is the stored JSON, as long as no other value that was read has a guarded origin. */
  origin?: Origin;
  /** The guarded origins within the value. */
  guarded: readonly Origin[];
  /** Set once the function has called `kv.json()`. It stands for the origin of what that has returned. */
  parsed?: Origin;
}

/** A put, or a delete if it has no `usage`. It replaces the value that the function has read as `target`. */
interface Write<Value> {
  readonly key: string;
  readonly target: Edit<Value> | undefined;
  readonly usage?: Usage;
}

const PARSED: Origin = {
  stored: undefined,
  text: null,
  parts: new Map(),
  hidden: [],
  isExact: true,
  hides: false,
  isConverted: false,
  isAltered: false,
};

export class Edits<Value, Input> {
  readonly #scope: Scope<Value, Input>;
  readonly #json: JsonParts | undefined;
  readonly #all: Edit<Value>[] = [];
  readonly #results: unknown[] = [];
  readonly #origins = new Origins();
  /** By their target or else their key, so that a write replaces an earlier one that the function has not read back. */
  readonly #writes = new Map<unknown, Write<Value>>();

  constructor(scope: Scope<Value, Input>) {
    this.#scope = scope;
    this.#json = jsonPartsOf(scope.codec);
  }

  /** Call this before the function gets the pair, because it may change the value in place. */
  open(kv: KeyValue<Value>): Edit<Value> {
    const isBytes = this.#scope.codec === (bytes as unknown);
    let value = isBytes ? (withoutText(kv.bytes) as Value) : attempt(() => kv.value);
    const snapshot = snapshotOf(value);
    const differs =
      this.#json !== undefined &&
      value !== undefined &&
      snapshot !== undefined &&
      snapshot !== kv.text();
    if (differs) value = thawed(value);
    const edit: Edit<Value> = { kv, value, snapshot, guarded: [] };
    this.#all.push(edit);
    const origins = this.#origins;
    if (differs) {
      const before = origins.guarded.length;
      edit.origin = origins.trace(parseKeepingNumbers(kv.text()), value);
      edit.guarded = origins.guarded.slice(before);
      const { check, stringify } = this.#json;
      if (check)
        findMisplaced(edit.origin, value, (json) => check(stringify(json)), origins.misplaced);
    }
    if (origins.guarded.length > 0) {
      // The objects of the other values must be recognized too, or they could pass for clones of those with hidden fields.
      for (const other of this.#all)
        if (other.value !== undefined && other.snapshot !== undefined)
          other.origin ??= origins.trace(other.value, other.value);
      origins.markLookalikes();
    }
    observeJson(kv, (parsed) => {
      edit.parsed ??= { ...PARSED };
      if (edit.origin?.isExact !== false) return;
      // From now on, only a mark tells which of the two forms the function has spread.
      origins.known.set(parsed, edit.parsed);
      origins.mark(parsed);
      origins.mark(value);
    });
    return edit;
  }

  /** Encodes the new value of a key if the codec is JSON. The function has read `edit` of that key. Throws `codec` if the value is invalid or unclear. */
  encode(key: Bytes, result: Input, edit: Edit<Value> | undefined): Input {
    if (this.#json === undefined) return result;
    // `(list) => list.push(3)` returns a number.
    if (edit && kindOf(result) !== kindOf(edit.value))
      refuseMutation(edit, 'a value of another type');
    this.#results.push(result);
    const usage = new Usage();
    try {
      const text = this.#text(this.#json, result, edit, usage);
      this.#record(key, edit, usage);
      return new Encoded(bytesOf('value', text)) as Input;
    } catch (cause) {
      if (cause instanceof Unclear) throw refusal(this.#nameOf(key), cause);
      const error = codecError(
        this.#scope.codec.name,
        'encode',
        `key "${this.#nameOf(key)}"`,
        cause,
      );
      if (edit?.origin?.isExact !== false) throw error;
      throw new KvError('codec', error.message, {
        outcome: 'definite',
        cause,
        remedy: CONVERTED_REMEDY,
      });
    }
  }

  /** Records that the function deletes a key, of which it has read `edit`. */
  delete(key: Bytes, edit: Edit<Value> | undefined): void {
    this.#record(key, edit);
  }

  #record(key: Bytes, target: Edit<Value> | undefined, usage?: Usage): void {
    if (this.#origins.guarded.length === 0) return;
    const name = this.#nameOf(key);
    this.#writes.set(target ?? name, { key: name, target, ...(usage && { usage }) });
  }

  #nameOf(key: Bytes): string {
    return new TextDecoder().decode(this.#scope.keyToWire(key));
  }

  /** Throws `codec` if it is unclear which object owns some hidden fields. That depends on all writes, so call this after the last. */
  check(): void {
    const writes = [...this.#writes.values()];
    const usages = writes.flatMap(({ usage }) => usage ?? []);
    for (const { key, usage } of writes) {
      if (usage === undefined) continue;
      // A put that follows a delete of its key starts afresh.
      const others = writes.filter((write) => write.usage !== undefined || write.key !== key);
      try {
        checkIdentities(
          usage,
          others.flatMap(({ target }) => target?.guarded ?? []),
          usages,
        );
      } catch (cause) {
        throw cause instanceof Unclear ? refusal(key, cause) : cause;
      }
    }
  }

  #text(
    { stringify, check, hasSchema }: JsonParts,
    result: Input,
    target: Edit<Value> | undefined,
    usage: Usage,
  ): string {
    if (this.#all.every(({ origin }) => origin === undefined)) {
      // Nothing was hidden, added or converted, which is the usual case without a schema.
      const text = stringify(result);
      const output = check?.(text);
      if (!hasSchema || (attempt(() => JSON.stringify(output)) ?? snapshotOf(output)) === text)
        return text;
    }
    const marks = this.#origins.of(result);
    const own = marks.filter((origin) => !this.#all.some(({ parsed }) => parsed === origin));
    // A value that was read from some key is that key's value. Any other is a rebuilt form of the target's.
    const isWhole = ({ value, origin, parsed }: Edit<Value>): boolean =>
      marks.some((each) => each === origin || each === parsed) ||
      (typeof value === 'object' && value === (result as unknown));
    const edit = target && isWhole(target) ? target : (this.#all.findLast(isWhole) ?? target);
    const isParsed = own.length === 0 && (edit ? [edit] : this.#all).some(({ parsed }) => parsed);
    const isStored =
      (isParsed && marks.length > 0) || this.#all.every(({ value }) => value === undefined);
    const source = isStored ? 'stored' : isParsed ? 'either' : 'schema';
    let root = edit?.origin;
    if (edit && (isParsed || (!root && edit.value !== undefined)))
      root = { ...traceStored(edit.kv), hidden: isStored ? [] : (root?.hidden ?? []) };
    usage.source = edit?.guarded ?? [];
    const validate = check && ((json: unknown): unknown => check(stringify(json)));
    const text = stringify(
      restore(result, { origins: this.#origins, root, own, source, validate }, usage),
    );
    if (source === 'schema') return text;
    // The function has seen the hidden fields, so it means to drop those that it leaves out. The exception is an object that
    // equals what the schema has shown, which may be a clone of that.
    const shown = new Set(isStored ? [] : edit?.guarded.map((origin) => origin.text));
    const suspects = usage.newcomers
      .splice(0)
      .filter(({ fields }) => shown.size > 0 && shown.has(textOf(fields)));
    for (const { fields, path } of suspects) {
      const name = edit?.guarded
        .find((origin) => origin.text === textOf(fields))
        ?.hidden.find((each) => !Object.hasOwn(fields, each));
      if (name !== undefined) throw new Unclear([...path, name], MISSING, true);
    }
    usage.presumed.clear();
    for (const origin of edit?.guarded ?? []) usage.certain.add(origin);
    return text;
  }

  /** Call this when the function has ended, with what it has returned. */
  close(returned?: unknown): void {
    for (const { kv } of this.#all) observeJson(kv, undefined);
    this.#origins.unmark([...this.#results, returned]);
  }
}

const traceStored = (kv: KeyValue<unknown>): Origin =>
  new Origins().trace(parseKeepingNumbers(kv.text()), parseJson(kv.text(), { bigints: true }));

const refusal = (key: string, cause: Unclear): KvError =>
  new KvError('codec', `key "${key}" was not changed: ${cause.message}`, {
    outcome: 'definite',
    cause,
    remedy: cause.isAboutHidden ? HIDDEN_REMEDY : CONVERTED_REMEDY,
  });

const kindOf = (value: unknown): string =>
  Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value;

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
  throw new TypeError(
    'the value is bytes: use `withCodec(json)` or `withCodec(text)` to compute with it',
  );
}
