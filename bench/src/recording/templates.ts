/**
 * Turns recorded objects into templates, from which any number of objects can be made. Every token is replaced by another of the same
 * length. The recording itself shows how far a token is shared, and its replacement is shared exactly as far.
 */
import { SUFFIX_CHARACTERS } from '@kv/harness/kubernetes';
import { REPLICAS } from './fixture.js';
import type { Recorded } from './fixture.js';
import { readVarint, tokensOfText, tokensOfValue } from './tokens.js';
import type { Token, TokenKind } from './tokens.js';
import { WORDS } from './vocabulary.js';

/** Objects with the same number for a scope share the tokens of that scope. */
export interface Identity {
  readonly application: number;
  readonly node: number;
  readonly object: number;
  /** Counts the object's writes. */
  readonly write: number;
}

type Scope = keyof Identity;

interface Slot {
  readonly kind: TokenKind;
  readonly scope: Scope;
  readonly at: number;
  readonly length: number;
  /** Equal tokens have the same salt. For a time, it is the recorded number of seconds. */
  readonly salt: number;
}

export interface Template {
  readonly bytes: Buffer;
  readonly slots: readonly Slot[];
}

export interface Version {
  readonly key: Template;
  readonly value: Template;
}

/** The successive versions of one object, or the events about one object. */
export interface History<T> {
  readonly application: string;
  readonly versions: readonly T[];
}

const ALPHABETS = {
  hex: Buffer.from('0123456789abcdef'),
  digits: Buffer.from('0123456789'),
  suffix: Buffer.from(SUFFIX_CHARACTERS),
};
const WORDS_BY_LENGTH = Map.groupBy(WORDS, (word) => word.length);
const AGE_SECONDS_MAX = 30 * 86_400;
const SECONDS_PER_WRITE = 10;
/** `-` and `.` come before this character, and stay where they are. */
const FIRST_DIGIT = 0x30;
const FIRST_LOWER_CASE = 0x61;

/** Returns a well-mixed unsigned number of 32 bits. */
function mix(first: number, second: number): number {
  let bits = Math.imul(first ^ (first >>> 15), 0x2c1b_3c6d) + second;
  bits = Math.imul(bits ^ (bits >>> 13), 0x297a_2d39);
  bits = Math.imul(bits ^ (bits >>> 16), 0x45d9_f3b);
  return (bits ^ (bits >>> 15)) >>> 0;
}

const hashOf = (text: string): number => Buffer.from(text, 'latin1').reduce(mix, 0);

/** For each token, the applications, the histories and the versions that have it. */
type Usage = Map<string, Record<'applications' | 'histories' | 'versions', Set<unknown>>>;

/** `nodeTokens` are the names and addresses of the recorded nodes. */
export function templatesOf(
  histories: readonly History<Recorded>[],
  nodeTokens: ReadonlySet<string>,
): History<Version>[] {
  const usage: Usage = new Map();
  // Unrelated objects have equal times only by chance, so a time is compared only within its own history.
  const nameOf = ({ kind, text }: Token, history: number): string =>
    kind === 'seconds' ? `${history} ${text}` : text;
  const parsed = histories.map(({ application, versions }, history) => ({
    application,
    versions: versions.map((version) => {
      const tokens = tokensOfValue(version.value);
      for (const token of tokens) {
        const name = nameOf(token, history);
        const users = usage.get(name) ?? {
          applications: new Set(),
          histories: new Set(),
          versions: new Set(),
        };
        usage.set(name, users);
        users.applications.add(application);
        users.histories.add(history);
        users.versions.add(version);
      }
      return { ...version, tokens };
    }),
  }));
  const scopeOf = (token: Token, history: number): Scope | undefined => {
    if (token.kind === 'word') return 'application';
    if (nodeTokens.has(token.text)) return 'node';
    const users = usage.get(nameOf(token, history));
    if (users === undefined || users.applications.size > 1) return undefined;
    if (users.histories.size >= REPLICAS) return 'application';
    return users.versions.size > 1 ? 'object' : 'write';
  };
  const templateOf = (bytes: Buffer, tokens: readonly Token[], history: number): Template => ({
    bytes,
    slots: tokens.flatMap((token) => {
      const { kind, at, text } = token;
      const scope = scopeOf(token, history);
      if (scope === undefined) return [];
      // A node must have the same name in every template, whichever recorded node the template had.
      const hash = hashOf(scope === 'node' ? kind : text.toLowerCase());
      const salt = kind === 'seconds' ? readVarint(bytes, at).value : hash;
      return { kind, scope, at, length: text.length, salt };
    }),
  });
  return parsed.map(({ application, versions }, history) => ({
    application,
    versions: versions.map(({ key, value, tokens }) => ({
      key: templateOf(Buffer.from(key), tokensOfText(key), history),
      value: templateOf(value, tokens, history),
    })),
  }));
}

/** Writes a varint of exactly `length` bytes. */
function writeVarint(out: Buffer, { at, length }: Slot, value: number): void {
  let rest = value;
  for (let n = 0; n < length; n += 1) {
    out[at + n] = (rest % 128) | (n < length - 1 ? 128 : 0);
    rest = Math.floor(rest / 128);
  }
}

function fillSlot(out: Buffer, slot: Slot, identity: Identity): void {
  const { kind, scope, at, length, salt } = slot;
  const seed = mix(
    scope === 'write' ? mix(identity.object, identity.write) : identity[scope],
    salt,
  );
  if (kind === 'seconds') {
    const later = scope === 'write' ? identity.write * SECONDS_PER_WRITE : 0;
    writeVarint(out, slot, salt - (mix(identity.object, 0) % AGE_SECONDS_MAX) + later);
  } else if (kind === 'nanos') {
    writeVarint(out, slot, 1000 * (seed % Math.floor(Math.min(1e9, 128 ** length) / 1000)) || 0);
  } else if (kind === 'word') {
    const words = WORDS_BY_LENGTH.get(length) ?? [];
    const word = words[seed % words.length] ?? '';
    const caseOffset = (out[at] ?? 0) < FIRST_LOWER_CASE ? 32 : 0;
    for (let n = 0; n < length; n += 1) out[at + n] = word.charCodeAt(n) - caseOffset;
  } else {
    const alphabet = ALPHABETS[kind];
    for (let n = 0; n < length; n += 1) {
      if ((out[at + n] ?? 0) >= FIRST_DIGIT)
        out[at + n] = alphabet[mix(seed, n) % alphabet.length] ?? 0;
    }
  }
}

/** Writes the object with this identity into a buffer of the template's size, and returns the buffer. */
export function render({ bytes, slots }: Template, identity: Identity, out: Buffer): Buffer {
  bytes.copy(out);
  for (const slot of slots) fillSlot(out, slot, identity);
  return out;
}
