/** Finds the parts of a recorded object that differ from one cluster, application or pod to the next: IDs, names, addresses and times. */
import { SUFFIX_CHARACTERS } from '@kv/harness/kubernetes';
import { WORDS } from './vocabulary.js';

export type TokenKind = 'hex' | 'digits' | 'suffix' | 'word' | 'seconds' | 'nanos';

export interface Token {
  readonly kind: TokenKind;
  readonly at: number;
  /** The token's bytes, as Latin-1. */
  readonly text: string;
}

const PATTERN = new RegExp(
  [
    String.raw`(?<hex>[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<![a-z0-9])[0-9a-f]{12,})`,
    // The end of an address, a version, or a number that stands alone.
    String.raw`(?<digits>(?<=\b10\.\d+\.)\d+\.\d+|(?<=[-:]|^)\d+\.\d+\.\d+$|(?<==|^)\d{3,}$)`,
    `(?<![a-z0-9])(?<suffix>[${SUFFIX_CHARACTERS}]{5,10})(?![a-z0-9])`,
    '(?<word>[a-z]+|[A-Z]+)',
  ].join('|'),
  'g',
);
const KNOWN_WORDS = new Set(WORDS);
/** Kubernetes' protobuf values begin with `k8s\0`. */
const MAGIC_BYTES = 4;
/** A number in this range in the first field of a message is a time. */
const SECONDS = { min: 1.5e9, max: 4e9 };

export function tokensOfText(text: string, offset = 0): Token[] {
  return [...text.matchAll(PATTERN)].flatMap(({ 0: found, index, groups = {} }) => {
    const kind = (['hex', 'digits', 'suffix'] as const).find((name) => groups[name] !== undefined);
    if (kind === undefined && !KNOWN_WORDS.has(found.toLowerCase())) return [];
    return { kind: kind ?? 'word', at: offset + index, text: found };
  });
}

export function readVarint(bytes: Buffer, start: number): { value: number; end: number } {
  let [value, end] = [0, start];
  for (let scale = 1; ; scale *= 128) {
    const byte = bytes[end++] ?? 0;
    value += (byte & 127) * scale;
    if (byte < 128) return { value, end };
  }
}

/** Walks a protobuf message without its schema. Returns undefined if the bytes are not a message. */
function tokensOfMessage(bytes: Buffer, start: number, end: number): Token[] | undefined {
  const tokens: Token[] = [];
  let isTime = false;
  let at = start;
  while (at < end) {
    const tag = readVarint(bytes, at);
    const field = readVarint(bytes, tag.end);
    at = field.end;
    if (tag.value % 8 === 2) {
      at += field.value;
      if (at > end) return undefined;
      const text = bytes.toString('latin1', field.end, at);
      const isText = /^[ -~]*$/.test(text);
      tokens.push(
        ...(isText ? tokensOfText(text, field.end) : (tokensOfMessage(bytes, field.end, at) ?? [])),
      );
    } else if (tag.value % 8 === 0) {
      const place = { at: tag.end, text: bytes.toString('latin1', tag.end, at) };
      if (tag.value === 0x08 && field.value > SECONDS.min && field.value < SECONDS.max) {
        isTime = true;
        tokens.push({ kind: 'seconds', ...place });
      } else if (isTime && field.value > 0) tokens.push({ kind: 'nanos', ...place });
    } else return undefined;
  }
  return at === end ? tokens : undefined;
}

export function tokensOfValue(value: Buffer): Token[] {
  const tokens = tokensOfMessage(value, MAGIC_BYTES, value.length);
  if (tokens === undefined) throw new Error('a recorded value is not a protobuf message');
  return tokens;
}
