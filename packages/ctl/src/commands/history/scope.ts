/** The keys to which `undo` applies: those that `--prefix` and `--exact-key` name. */
import { quote, type ByteString } from '@kv/cli';
import { keyAfter, spanOfPrefix, type Span } from '../../changes/store.js';
import type { CommandContext } from '../../context.js';
import { badArgs } from '../../exit.js';

export interface Scope {
  readonly span: Span;
  readonly isKey: boolean;
  /** Completes "no key has", as in `the prefix "/app/"`. */
  readonly text: ByteString;
}

export const scopeOfPrefix = (prefix: ByteString): Scope => ({
  span: spanOfPrefix(prefix),
  isKey: false,
  text: `the prefix ${quote(prefix)}`,
});

export const scopeOfKey = (key: ByteString): Scope => ({
  span: { start: key, end: keyAfter(key) },
  isKey: true,
  text: `the name ${quote(key)}`,
});

/** Returns the scopes in key order. None overlaps another, because a plan must have only one step for each key. */
export function scopesOf({ flags }: CommandContext): readonly Scope[] {
  const prefixes = [...new Set(flags.strings('prefix'))];
  const keys = [...new Set(flags.strings('exact-key'))];
  if (keys.includes('')) throw badArgs('--exact-key cannot be empty');
  // An unset shell variable must not widen the other prefixes to the whole store.
  if (prefixes.includes('') && prefixes.length + keys.length > 1) {
    throw badArgs('an empty --prefix cannot be combined with other prefixes or keys');
  }
  const covering = (name: ByteString): number =>
    prefixes.filter((prefix) => name.startsWith(prefix)).length;
  return [
    ...prefixes.filter((prefix) => covering(prefix) === 1).map(scopeOfPrefix),
    ...keys.filter((key) => covering(key) === 0).map(scopeOfKey),
  ].sort((a, b) => (a.span.start < b.span.start ? -1 : 1));
}
