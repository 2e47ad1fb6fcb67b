/** The key range and the consistency that a command's flags select. */
import { fromBytes, quote, toBytes, type ByteString, type FlagSet } from '@kv/cli';
import { prefixEnd as endOfBytes } from '@kv/wire';
import { ExitCode, ExitError, badArgs } from '../../exit.js';

/** As a range end, this means "no end". As a key, it is the lowest possible one. */
export const OPEN_END = '\0';

export interface Range {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The range of a key, an optional end, `--prefix` and `--from-key`; an empty key with one of the two means all keys. */
export function rangeOfFlags(flags: FlagSet, key: ByteString, end: ByteString | undefined): Range {
  const prefix = flags.bool('prefix');
  const fromKey = flags.bool('from-key');
  if (end !== undefined && (prefix || fromKey)) {
    throw badArgs(
      'too many arguments, only accept one argument when `--prefix` or `--from-key` is set',
    );
  }
  if (prefix && key !== '') return range(key, prefixEnd(key));
  if (prefix || fromKey) return range(key === '' ? OPEN_END : key, OPEN_END);
  return range(key, end ?? '');
}

export function range(key: ByteString, rangeEnd: ByteString): Range {
  return { key: toBytes(key), rangeEnd: toBytes(rangeEnd) };
}

/** The first key after all that begin with `prefix`; no end when every byte is 0xff. */
export function prefixEnd(prefix: ByteString): ByteString {
  return fromBytes(endOfBytes(toBytes(prefix)));
}

/** Throws `ExitError` for anything but `l` and `s`; `shown` is the value that the message names. */
export function isSerializable(value: ByteString, shown: ByteString = value): boolean {
  if (value === 's') return true;
  if (value === 'l') return false;
  throw new ExitError(ExitCode.badFeature, `unknown consistency flag ${quote(shown)}`);
}
