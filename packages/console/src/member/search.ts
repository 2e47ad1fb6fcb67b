/** Searches the keys that the user may read. The store has an index only for prefixes, so any other match needs a scan. */
import { ALL_KEYS, scan, spanOfPrefix, type Bytes, type Pair } from '@kv/ctl/browser';
import { encodingOf, isFrame } from '@kv/ctl/kubernetes-recognize';
import { fromText, textOf } from '../data/bytes.js';
import { nowMs, pause } from '../data/clock.js';
import { counted } from '../data/format.js';
import { inspect, linesOf, loadDecoder, needsDecoder } from '../data/value.js';
import { gapIf, hiddenIn, type Listed } from './listed.js';
import { countKeys, pagerOf, readHead } from './reads.js';
import type { Session } from './session.js';

const REPORT_EVERY_KEYS = 4096;
/** Laying out values takes long, so the page gets a turn after this time. */
const SLICE_MS = 50;

export interface Found extends Listed<Bytes> {
  /** Set while the search runs. Its items then say nothing about the rest. */
  readonly progress?: { readonly scanned: number; readonly total: number };
  /** Set once it has ended: when it began. It may have missed any write after that revision. */
  readonly began?: { readonly revision: number; readonly timeMs: number };
}

export interface Search {
  readonly text: Bytes;
  readonly inValues: boolean;
  readonly wanted: number;
}

/** Reports the keys that start with the text, and then those that contain it in upper or lower case. */
export async function search(
  session: Session,
  { text, inValues, wanted }: Search,
  report: (found: Found) => void,
  signal: AbortSignal,
): Promise<void> {
  const pattern = patternOf(text);
  const hidden = hiddenIn(session, ALL_KEYS);
  const [first] = session.readable(ALL_KEYS);
  const timeMs = nowMs();
  const began = { revision: first ? await readHead(session, first, signal) : Infinity, timeMs };
  const total = await countKeys(session, ALL_KEYS, signal);
  const keys: Bytes[] = [];
  let [scanned, sliceEndMs] = [0, 0];
  const reportProgress = (): void => {
    report({ items: [...keys], gaps: hidden, progress: { scanned, total } });
  };
  const isInLayout = async (pair: Pair): Promise<boolean> => {
    if (performance.now() > sliceEndMs) {
      await pause(0, signal);
      signal.throwIfAborted();
      sliceEndMs = performance.now() + SLICE_MS;
    }
    return (await layoutsOf(pair)).some((layout) => pattern.test(layout));
  };
  for (const isScan of [false, true]) {
    for (const span of session.readable(isScan ? ALL_KEYS : spanOfPrefix(text))) {
      for await (const pair of scan(pagerOf(session, signal), span, 0n, !(isScan && inValues))) {
        const { key, value } = pair;
        if (isScan && ++scanned % REPORT_EVERY_KEYS === 0) reportProgress();
        if (isScan && key.startsWith(text)) continue;
        const matches =
          !isScan ||
          pattern.test(key) ||
          pattern.test(value) ||
          (mayDiffer(value, text) && (await isInLayout(pair)));
        if (!matches) continue;
        if (keys.length === wanted) {
          const cutOff = gapIf(true, 'cutOff', `These are the first ${counted(wanted, 'key')}.`);
          report({ items: keys, gaps: [...hidden, ...cutOff], began });
          return;
        }
        keys.push(key);
      }
    }
    if (!isScan) reportProgress();
  }
  report({ items: keys, gaps: hidden, began });
}

/** Whether a view of the value may show the text although its bytes lack it. JSON differs only in its escapes and around its punctuation. */
function mayDiffer(value: Bytes, text: Bytes): boolean {
  if (/^\s*[[{]/.test(value)) return value.includes('\\') || /[ \n:,[\]{}]/.test(text);
  return encodingOf(value) === 'protobuf' || isFrame(value);
}

/** The value as the views JSON and YAML show it, each in one line. */
async function layoutsOf({ key, value }: Pair): Promise<Bytes[]> {
  const decoder = needsDecoder(value) ? await loadDecoder(value) : undefined;
  const shown = inspect(value, { decoder, storedAt: key });
  if (shown.tree === undefined) return [];
  return (['JSON', 'YAML'] as const).map((format) =>
    fromText(
      linesOf(shown, format)
        .map((line) => line.trimStart())
        .join(' '),
    ),
  );
}

const literal = (bytes: Bytes): string =>
  bytes.replace(/[^]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);

const anyOf = (texts: readonly string[]): string =>
  `(?:${[...new Set(texts)].map((each) => literal(fromText(each))).join('|')})`;

/** The cases of one letter that `toUpperCase` and `toLowerCase` do not lead to from each other. */
const IRREGULAR_CASES: readonly (readonly string[])[] = [
  ['σ', 'ς', 'Σ'],
  ['ß', 'ẞ'],
  ['i', 'I', 'İ', 'ı'],
];

/**
 * Matches bytes, so that nothing has to be decoded. Each character stands for its UTF-8 in either case, composed or decomposed. The flag `i` would
 * fold bytes above 127 as if they were Latin-1.
 */
export function patternOf(text: Bytes): RegExp {
  const composed = textOf(text)?.normalize();
  const spellings = (sequence: Bytes): string => {
    // JSON doubles a backslash, and the field takes two for one.
    if (sequence === '\\') return '\\\\{1,2}';
    if (/^ss$/i.test(sequence)) return `(?:[sS]{2}|${anyOf(['ß', 'ẞ'])})`;
    const character = textOf(sequence);
    if (character === undefined) return literal(sequence);
    const upper = character.toUpperCase();
    const cases = [
      character,
      upper,
      character.toLowerCase(),
      upper.toLowerCase(),
      ...(IRREGULAR_CASES.find((each) => each.includes(character)) ?? []),
    ];
    return anyOf(cases.flatMap((each) => [each, each.normalize('NFD')]));
  };
  const source = composed === undefined ? text : fromText(composed);
  return new RegExp(source.replace(/[sS]{2}|[\xc2-\xf4][\x80-\xbf]+|[^]/g, spellings));
}
