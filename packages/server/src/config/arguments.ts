/** Parses the command line by the rules of Go's `flag` package. */
import { editDistance, parseBool, parseDuration, quote } from '@kv/base';
import { FLAG_BY_NAME, IGNORED_FLAGS } from './flags/table.js';
import { FORMER_BY_NAME } from './flags/former.js';
import { isSwitch } from './settings.js';
import type { Settings } from './settings.js';

export type Arguments =
  /** All flags were valid. `rest` holds the remaining arguments, starting at the first one that is not a flag. */
  | { readonly type: 'parsed'; readonly rest: readonly string[] }
  | { readonly type: 'help' }
  /** A syntax error. `text` is the message that Go prints before the usage. It must equal etcd's, so any advice is in `hint`. */
  | { readonly type: 'error'; readonly text: string; readonly hint?: string | undefined };

const error = (text: string, hint?: string): Arguments => ({ type: 'error', text, hint });

/** Fills `settings` from the arguments after the program's name. Stops at the first error, as Go does. */
export function parseArguments(words: readonly string[], settings: Settings): Arguments {
  for (let at = 0; at < words.length; at += 1) {
    const word = words[at] ?? '';
    if (word.length < 2 || !word.startsWith('-')) return { type: 'parsed', rest: words.slice(at) };
    if (word === '--') return { type: 'parsed', rest: words.slice(at + 1) };
    const body = word.slice(word.startsWith('--') ? 2 : 1);
    if (body.startsWith('-') || body.startsWith('=')) return error(`bad flag syntax: ${word}`);
    const equals = body.indexOf('=');
    const name = equals < 0 ? body : body.slice(0, equals);
    const inline = equals < 0 ? undefined : body.slice(equals + 1);
    const flag = FLAG_BY_NAME.get(name) ?? FORMER_BY_NAME.get(name);
    if (flag === undefined && !IGNORED_FLAGS.has(name)) {
      if (name === 'help' || name === 'h') return { type: 'help' };
      const near = nearestFlag(name);
      const hint = near === undefined ? undefined : `did you mean --${near}?`;
      return error(`flag provided but not defined: -${name}`, hint);
    }
    // An ignored flag may have any value after `=`, and never consumes the next argument.
    if (flag === undefined) continue;
    if (isSwitch(flag.type)) {
      const value = inline ?? 'true';
      if (parseBool(value) === undefined) {
        return error(`invalid boolean value ${quote(value)} for -${name}: parse error`);
      }
      settings.set(flag, value);
      continue;
    }
    const value = inline ?? words[at + 1];
    if (value === undefined) return error(`flag needs an argument: -${name}`);
    if (inline === undefined) at += 1;
    const reason = settings.set(flag, value);
    if (reason !== undefined) {
      const hint = flag.type === 'duration' ? unitHint(value) : undefined;
      return error(`invalid value ${quote(value)} for flag -${name}: ${reason}`, hint);
    }
  }
  return { type: 'parsed', rest: [] };
}

function unitHint(value: string): string | undefined {
  const lacksUnit = /^[\d.]+$/.test(value) && parseDuration(`${value}ms`).ok;
  return lacksUnit ? `a duration needs a unit, as in ${value}ms or ${value}s` : undefined;
}

/**
 * Returns the known flag that is most similar to a mistyped name, or undefined if none is similar enough to suggest.
 */
export function nearestFlag(
  name: string,
  names: Iterable<string> = FLAG_BY_NAME.keys(),
  distanceMax: number = Infinity,
): string | undefined {
  let best: { readonly name: string; readonly distance: number } | undefined;
  for (const known of names) {
    const distance = editDistance(name, known);
    const isNear = distance <= Math.min(distanceMax, Math.max(1, known.length / 4));
    if (isNear && distance < (best?.distance ?? Infinity)) {
      best = { name: known, distance };
    }
  }
  return best?.name;
}
