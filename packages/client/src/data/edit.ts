/**
 * One read-modify-write of a value, as in `update` and `stm`. What the caller has not changed is stored as it was, or
 * the write is refused.
 */
import { latin1 } from '../calls/bytes.js';
import { KvError } from '../calls/errors.js';
import { bytes, codecError, isJson, type Codec } from './codec.js';
import { bytesOf, copyOf } from './data.js';
import { differences, fieldOf, isNested, merge, type MergeRules, type Path } from './json-merge.js';
import { literalOf, parseKeepingNumbers } from './json-numbers.js';
import { wasParsed, type KeyValue } from './key-value.js';
import { Encoded } from './scope.js';

type Change<Value, Input> = (
  value: Value | undefined,
  kv: KeyValue<Value> | undefined,
) => Input | undefined | Promise<Input | undefined>;

const START_FROM_STORED =
  'Start from the stored value, which `kv.json()` returns: `kv` is the second argument in `update`, and the result of `stm.find`.';

/** Wraps the function of `update`. The result of the wrapper must be encoded by `Scope.valueToWire`. */
export function exactly<Value, Input>(
  codec: Codec<Value, Input>,
  change: Change<Value, Input>,
): Change<Value, Input> {
  return async (value, kv) => {
    if (kv === undefined) return change(value, kv);
    const edit = new Edit(codec, kv);
    const result = await change(edit.value, kv);
    if (result !== undefined) return edit.apply(result);
    if (!edit.isMutated) return undefined;
    throw new TypeError(
      `the update of key "${kv.keyText()}" has changed its argument but returned undefined, so nothing was written: return the new value`,
    );
  };
}

export class Edit<Value, Input> {
  readonly #codec: Codec<Value, Input>;
  readonly #kv: KeyValue<Value>;
  readonly #bytes: Value | undefined;
  /** The value as it was handed out. Decoding it again would not do, because a default may be random or the current time. */
  readonly #seen: string | undefined;
  /** Undefined unless the value differs from the stored JSON, because otherwise there is nothing to keep. */
  readonly #layout: Layout | undefined;
  /** The stored JSON. It is empty with another codec. */
  readonly #storedText: string;

  /** Call this before the caller gets the pair, because it may change the value in place. */
  constructor(codec: Codec<Value, Input>, kv: KeyValue<Value>) {
    this.#codec = codec;
    this.#kv = kv;
    this.#bytes = codec === (bytes as unknown) ? (withoutText(kv.bytes) as Value) : undefined;
    this.#seen = this.#snapshot();
    this.#storedText = isJson(codec) ? kv.text() : '';
    const differs = isJson(codec) && this.#seen !== undefined && this.#seen !== this.#storedText;
    this.#layout = differs ? layoutOf(this.value) : undefined;
  }

  /** The value for the caller. Throws `codec` as `KeyValue.value` does. */
  get value(): Value {
    return this.#bytes ?? this.#kv.value;
  }

  get isMutated(): boolean {
    return this.#snapshot() !== this.#seen;
  }

  /** Returns undefined if the codec refuses the stored value, or makes something of it that has a cycle. */
  #snapshot(): string | undefined {
    try {
      const { value } = this;
      return value instanceof Uint8Array && !isJson(this.#codec) ? latin1(value) : snapshotOf(value);
    } catch {
      return undefined;
    }
  }

  /** Returns what to put in place of the caller's `result`. Throws `codec` if that is invalid, or if its meaning is unclear. */
  apply(result: Input): Input {
    if (!isJson(this.#codec)) return result;
    // A caller who could not read the stored value replaces it.
    if (this.#seen === undefined && !wasParsed(this.#kv)) return result;
    try {
      return new Encoded(this.#merged(result)) as Input;
    } catch (cause) {
      if (cause instanceof KvError) throw cause;
      const error = codecError(this.#codec.name, 'encode', `key "${this.#kv.keyText()}"`, cause);
      if (this.#takesItsOutput()) throw error;
      throw new KvError('codec', error.message, { outcome: 'definite', cause, remedy: START_FROM_STORED });
    }
  }

  /** A schema that renames a field, or makes a `Set` of it, refuses what it has handed out, whatever the caller has changed. */
  #takesItsOutput(): boolean {
    try {
      this.#codec.encode(this.#codec.decode(this.#kv.bytes) as unknown as Input);
      return true;
    } catch {
      return false;
    }
  }

  #merged(result: Input): Uint8Array {
    const codec = this.#codec;
    const storedText = this.#storedText;
    const returnedText = codec.encode(result) as string;
    // Nothing was stripped, added, converted or rounded, which is the usual case without a schema.
    if (storedText === this.#seen) return bytesOf('value', returnedText);
    const read = (text: string): unknown =>
      parseKeepingNumbers(snapshotOf(codec.decode(bytesOf('value', text))) ?? 'null');
    const stored = parseKeepingNumbers(storedText);
    const seen = this.#seen === undefined ? stored : parseKeepingNumbers(this.#seen);
    const returned = parseKeepingNumbers(returnedText);
    const refuse = (path: Path, problem: string): never => {
      const field = path.length === 0 ? 'the value' : `"${path.join('.')}"`;
      throw new KvError('codec', `key "${this.#kv.keyText()}" was not changed: ${field} ${problem}`, {
        outcome: 'definite',
        remedy: START_FROM_STORED,
      });
    };
    const knowsStored = wasParsed(this.#kv);
    const isCleared = (path: Path): boolean => {
      const [parentPath, name] = [path.slice(0, -1), path.at(-1) ?? ''];
      const parent = parentPath.reduce(fieldOf, result);
      if (!Object.hasOwn(Object(parent) as object, name)) return false;
      // A schema such as `catch(undefined)` hands out a field as undefined, and `{ ...old }` copies that without meaning to delete it.
      const original = [...(this.#layout?.paths.get(parent) ?? parentPath), name];
      return knowsStored || this.#layout?.undefinedFields.has(JSON.stringify(original)) !== true;
    };
    const originOf: MergeRules['originOf'] = (path) => {
      const from = this.#layout?.paths.get(path.reduce(fieldOf, result));
      if (from === undefined || JSON.stringify(from) === JSON.stringify(path)) return undefined;
      const origin = [from.reduce(fieldOf, stored), from.reduce(fieldOf, seen)] as const;
      return origin.every(isNested) ? origin : undefined;
    };

    // The merged value must read as the returned one would. If it does not, the two differ in more than what the schema
    // ignores, and it is unclear which of them the caller meant. Defaults are written only if leaving them out makes it differ.
    // A function that starts from the stored value gets no defaults, so it has set every field that it adds.
    let unclear: Path | undefined;
    for (const defaults of knowsStored ? (['all'] as const) : (['none', 'changed', 'all'] as const)) {
      const rules: MergeRules = { knowsStored, defaults, isCleared, originOf, refuse };
      const text = JSON.stringify(merge(stored, seen, returned, rules));
      if (text === returnedText) return bytesOf('value', text);
      let paths: Path[];
      try {
        paths = differences(read(text), read(returnedText));
      } catch (error) {
        if (defaults === 'all') throw error;
        continue;
      }
      // A field that differs between two reads, such as the current time, does not come from the stored value.
      const isReadAgain = paths.length > 0 && this.#seen !== undefined;
      const unstable = new Set(isReadAgain ? differences(seen, read(storedText)).map(String) : []);
      unclear = paths.find((path) => !unstable.has(String(path)));
      if (unclear === undefined) return bytesOf('value', text);
    }
    return refuse(unclear ?? [], 'comes from a transform of the schema, and would be transformed twice or lost');
  }
}

/** What the JSON of a value does not show about it. */
interface Layout {
  /** The path of each object and array. It is undefined for one that occurs twice. */
  readonly paths: ReadonlyMap<unknown, Path | undefined>;
  /** The paths, as JSON, of the fields that are present but undefined. */
  readonly undefinedFields: ReadonlySet<string>;
}

function layoutOf(root: unknown): Layout {
  const paths = new Map<unknown, Path | undefined>();
  const undefinedFields = new Set<string>();
  const visit = (value: unknown, path: Path): void => {
    const isKnown = paths.has(value);
    if (value === undefined) undefinedFields.add(JSON.stringify(path));
    if (!isNested(value) || ArrayBuffer.isView(value)) return;
    paths.set(value, isKnown ? undefined : path);
    if (isKnown) return;
    for (const [name, part] of Object.entries(value)) visit(part, [...path, name]);
  };
  visit(root, []);
  return { paths, undefinedFields };
}

/** JSON that differs whenever the value does, also for what JSON cannot hold. It equals the value's own JSON where that exists. */
function snapshotOf(root: unknown): string | undefined {
  return JSON.stringify(root, (_name, value: unknown) => {
    if (typeof value === 'bigint') return literalOf(String(value));
    if (value instanceof Uint8Array) return `\0${latin1(value)}`;
    return value instanceof Map || value instanceof Set ? ['\0', ...value] : value;
  });
}

/** Returns a copy that refuses to become a string. JavaScript would make `"52,49"` of the bytes of `41`, and `old + 1` would store `52,491`. */
function withoutText(stored: Uint8Array): Uint8Array {
  return Object.defineProperty(copyOf(stored), 'toString', { value: refuseText });
}

function refuseText(): never {
  throw new TypeError('the value is bytes: use `withCodec(json)` or `withCodec(text)` to compute with it');
}
