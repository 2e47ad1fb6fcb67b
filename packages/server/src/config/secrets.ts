/** Keeps secrets that were given as flags or variables out of the log and the debug pages. */
import { isSecretName, redactUrls } from '@kv/wire';
import type { FlagSpec } from './flags/flag-spec.js';
import { FLAG_BY_NAME } from './flags/table.js';

const HIDDEN = '***';

/** Returns the value of a flag with its secrets replaced by `***`. */
export function shown(flag: FlagSpec, value: string): string {
  if (flag.isSecret === true && value !== '') return HIDDEN;
  // An operator may give the secret key of a backup where its public key belongs.
  if (/AGE-(SECRET-KEY|PLUGIN)-/i.test(value)) return HIDDEN;
  // These flags take `name[:password]`.
  const isUser = ['discovery-user', 'join-user', 'follow-user'].includes(flag.name);
  return isUser ? value.replace(/:.*/s, `:${HIDDEN}`) : redactUrls(value);
}

/**
 * Hides secrets in the value of an unknown flag, judging by its name.
 */
function shownOfUnknown(name: string, value: string): string {
  return isSecretName(name) && value !== '' ? HIDDEN : redactUrls(value);
}

/**
 * Returns the arguments of a command line with their secrets hidden. Covers both `--flag=secret` and `--flag secret`.
 */
export function withoutSecrets(words: readonly string[]): readonly string[] {
  return words.map((word, at) => {
    const before = /^--?([^=-][^=]*)$/.exec(words[at - 1] ?? '')?.[1] ?? '';
    const asValue = shownByName(before, word);
    if (asValue === HIDDEN) return HIDDEN;
    const [, dashesAndName = '', name = '', value] = /^(--?([^=-][^=]*))=(.*)$/s.exec(word) ?? [];
    return value === undefined ? asValue : `${dashesAndName}=${shownByName(name, value)}`;
  });
}

function shownByName(name: string, value: string): string {
  const flag = FLAG_BY_NAME.get(name);
  return flag === undefined ? shownOfUnknown(name, value) : shown(flag, value);
}
