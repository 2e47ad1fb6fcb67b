/**
 * Holds the parsed value of every flag. The command line, the environment and the configuration file all fill it
 * through the same parsers.
 */
import {
  parseBool,
  parseDuration,
  parseInteger,
  parseUrlList,
  quote,
  type EtcdUrl,
  type Parsed,
} from '@kv/base';
import { listItems } from '@kv/base/lists';
import { invariant } from '@kv/wire';
import { parseGates } from './feature-gates.js';
import { toCount } from './flags/counts.js';
import type { FlagSpec, FlagType, ParsedValues } from './flags/flag-spec.js';
import { ALL_FLAGS, type NameOf } from './flags/table.js';

type Integer = 'int' | 'uint' | 'u32' | 'u64' | 'i64';

/** Sorts the items and drops duplicates. */
export const asSet = (items: readonly string[]): readonly string[] => [...new Set(items)].sort();

const itemsOf = ({ takesLines }: FlagSpec, text: string): readonly string[] =>
  takesLines === true ? listItems(text) : text.split(',');

export class Settings {
  readonly #texts = new Map<string, string>();
  readonly #switches = new Map<string, boolean>();
  readonly #numbers = new Map<string, bigint>();
  readonly #urls = new Map<string, readonly EtcdUrl[]>();
  readonly #lists = new Map<string, readonly string[]>();
  readonly #gates = new Map<string, boolean>();
  readonly #given = new Set<string>();
  readonly #written = new Map<string, string>();

  /** Starts with every flag at its default. */
  constructor() {
    for (const flag of ALL_FLAGS) {
      // The default is no origin, which cannot be written: etcd refuses an empty `--cors`.
      if (flag.type === 'origins') {
        this.#lists.set(flag.name, []);
        continue;
      }
      const reason = this.#parse(flag, flag.default);
      invariant(reason === undefined, 'defaults parse', { flag: flag.name });
    }
  }

  /** Returns whether any source set the flag, even if it set the default value. */
  given(name: string): boolean {
    return this.#given.has(name);
  }

  /** Returns whether a switch is on, or a text or a list is not empty. */
  hasValue(name: NameOf<'bool' | 'string' | 'list' | 'set'>): boolean {
    return (
      this.#switches.get(name) ?? (this.#texts.get(name) ?? found(this.#lists, name)).length > 0
    );
  }

  /** Parses the text and stores it as the flag's value. If the text is invalid, returns Go's error message. */
  set(flag: FlagSpec, text: string): string | undefined {
    const empty = text === '' && (flag.type === 'urls' || flag.type === 'origins');
    // An empty list of URLs counts as given and changes nothing (etcd v3.7.1 pkg/flags/urls.go).
    const unchanged = empty && flag.type === 'urls';
    const reason = unchanged ? undefined : this.#parse(flag, text);
    if (reason !== undefined) return reason;
    this.#given.add(flag.name);
    this.#written.set(flag.name, text);
    return undefined;
  }

  /** The last text that `set` accepted for this flag. */
  written(name: string): string | undefined {
    return this.#written.get(name);
  }

  setGate(name: string, isOn: boolean): void {
    this.#gates.set(name, isOn);
  }

  /** Sets a flag of type `choice` without checking the value. Validation checks it later. */
  setText({ name }: FlagSpec, text: string): void {
    this.#texts.set(name, text);
    this.#given.add(name);
  }

  /** Sets a list from items that are already split, as they are in the configuration file. */
  setList({ name, takesLines }: FlagSpec, items: readonly string[]): void {
    this.#lists.set(name, takesLines === true ? items.flatMap(listItems) : items);
    this.#given.add(name);
  }

  /** Returns the parsed value of a flag of any type. Code that knows the flag's name uses the typed getters below. */
  value({ name, type }: FlagSpec): ParsedValues[FlagType] {
    if (type === 'gates') return new Map(this.#gates);
    return (
      this.#texts.get(name) ??
      this.#switches.get(name) ??
      this.#numbers.get(name) ??
      this.#urls.get(name) ??
      found(this.#lists, name)
    );
  }

  text(name: NameOf<'string' | 'choice' | 'phase'>): string {
    return found(this.#texts, name);
  }

  isOn(name: NameOf<'bool'>): boolean {
    return found(this.#switches, name);
  }

  integer(name: NameOf<Integer>): bigint {
    return found(this.#numbers, name);
  }

  /** Returns an integer flag as a `number`, clamped to the safe integers. */
  count(name: NameOf<Integer>): number {
    return toCount(this.integer(name));
  }

  durationNs(name: NameOf<'duration'>): bigint {
    return found(this.#numbers, name);
  }

  urls(name: NameOf<'urls'>): readonly EtcdUrl[] {
    return found(this.#urls, name);
  }

  list(name: NameOf<'list' | 'set' | 'origins'>): readonly string[] {
    return found(this.#lists, name);
  }

  /** The feature gates that the operator set explicitly. */
  get gates(): ReadonlyMap<string, boolean> {
    return this.#gates;
  }

  #parse(flag: FlagSpec, text: string): string | undefined {
    switch (flag.type) {
      case 'string':
        this.#texts.set(flag.name, text);
        return undefined;
      case 'bool':
        return keep(this.#switches, flag.name, parseSwitch(text));
      case 'int':
      case 'uint':
      case 'u32':
      case 'u64':
      case 'i64':
        return this.#parseInteger(flag.name, flag.type, text);
      case 'duration':
        return this.#parseDuration(flag.name, text);
      case 'urls':
        return this.#parseUrls(flag.name, text);
      case 'origins':
        return this.#parseOrigins(flag.name, text);
      case 'list': {
        const before = flag.isRepeatable === true ? (this.#lists.get(flag.name) ?? []) : [];
        this.#lists.set(flag.name, [...before, ...(text === '' ? [] : itemsOf(flag, text))]);
        return undefined;
      }
      case 'set':
        this.#lists.set(flag.name, text === '' ? [] : asSet(itemsOf(flag, text)));
        return undefined;
      case 'choice':
        if (flag.choices?.includes(text) !== true) return 'invalid value';
        this.#texts.set(flag.name, text);
        return undefined;
      case 'phase':
        return this.#parsePhases(flag, text);
      case 'gates':
        return this.#parseGates(text);
    }
  }

  #parseInteger(name: string, type: Integer, text: string): string | undefined {
    const value = parseInteger(text, type);
    if (value.ok || type !== 'u32') return keep(this.#numbers, name, value);
    // etcd parses uint32 flags with its own code instead of Go's `flag` package, so the message is strconv's full
    // error.
    const why = value.reason === 'parse error' ? 'invalid syntax' : value.reason;
    return `strconv.ParseUint: parsing ${quote(text)}: ${why}`;
  }

  #parseDuration(name: string, text: string): string | undefined {
    const value = parseDuration(text);
    if (!value.ok) return 'parse error';
    this.#numbers.set(name, value.value);
    return undefined;
  }

  #parseUrls(name: string, text: string): string | undefined {
    if (text === '') {
      this.#urls.set(name, []);
      return undefined;
    }
    return keep(this.#urls, name, parseUrlList(text));
  }

  #parseOrigins(name: string, text: string): string | undefined {
    if (text === '*') {
      this.#lists.set(name, ['*']);
      return undefined;
    }
    const origins: string[] = [];
    for (const item of text.split(',').map((part) => part.trim())) {
      // etcd requires a port. We do not, because browsers omit a default port from an origin, and operators copy
      // origins from browsers.
      const hasNoPort = /^https?:\/\/(\[[^\]]+\]|[^:/?#[\]]+)$/i.test(item);
      const urls = parseUrlList(hasNoPort ? `${item}:80` : item);
      if (!urls.ok) return urls.reason;
      origins.push(...(hasNoPort ? [item] : urls.value.map((url) => url.text)));
    }
    this.#lists.set(name, asSet(origins));
    return undefined;
  }

  #parsePhases(flag: FlagSpec, text: string): string | undefined {
    const unknown = text.split(',').find((item) => !flag.choices?.includes(item));
    if (unknown !== undefined) return `invalid value ${quote(unknown)}`;
    this.#texts.set(flag.name, text);
    return undefined;
  }

  /** Adds to the gates that are already set, so that `--feature-gates` can be repeated. */
  #parseGates(text: string): string | undefined {
    const gates = parseGates(text);
    if (!gates.ok) return gates.reason;
    for (const [name, value] of gates.value) this.#gates.set(name, value);
    return undefined;
  }
}

function parseSwitch(text: string): Parsed<boolean> {
  const value = parseBool(text);
  return value === undefined ? { ok: false, reason: 'parse error' } : { ok: true, value };
}

function keep<T>(map: Map<string, T>, name: string, value: Parsed<T>): string | undefined {
  if (!value.ok) return value.reason;
  map.set(name, value.value);
  return undefined;
}

function found<T>(map: ReadonlyMap<string, T>, name: string): T {
  const value = map.get(name);
  invariant(value !== undefined, 'every flag has a value of its type', { name });
  return value;
}

/** Returns whether flags of this type need no value on the command line. */
export const isSwitch = (type: FlagType): boolean => type === 'bool';
