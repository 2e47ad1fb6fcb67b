/** Compares two values line by line. */
import type { Bytes } from '@kv/ctl/browser';
import { hexDump } from './bytes.js';
import { inspect, linesOf, type Format, type Viewing } from './value.js';

export interface DiffLine {
  readonly mark: ' ' | '-' | '+';
  readonly text: string;
}

/** The table of the longest common subsequence has at most this many cells. Beyond that, all lines in between count as replaced. */
const CELLS_MAX = 4_000_000;
const CONTEXT_LINES = 3;
const HEX_LINE_BYTES = 16;

const marked = (mark: DiffLine['mark'], lines: readonly string[]): DiffLine[] =>
  lines.map((text) => ({ mark, text }));

export function diffLines(before: readonly string[], after: readonly string[]): DiffLine[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  return marked(' ', before.slice(0, head)).concat(
    diffMiddle(before.slice(head, before.length - tail), after.slice(head, after.length - tail)),
    marked(' ', before.slice(before.length - tail)),
  );
}

function diffMiddle(before: readonly string[], after: readonly string[]): DiffLine[] {
  const lines: DiffLine[] = [];
  let [i, j] = [0, 0];
  if (before.length * after.length <= CELLS_MAX) {
    const width = after.length + 1;
    const table = new Uint16Array((before.length + 1) * width);
    const common = (a: number, b: number): number => table[a * width + b] ?? 0;
    for (let a = before.length - 1; a >= 0; a--) {
      for (let b = after.length - 1; b >= 0; b--) {
        table[a * width + b] =
          before[a] === after[b]
            ? common(a + 1, b + 1) + 1
            : Math.max(common(a + 1, b), common(a, b + 1));
      }
    }
    while (i < before.length && j < after.length) {
      const mark = before[i] === after[j] ? ' ' : common(i + 1, j) >= common(i, j + 1) ? '-' : '+';
      lines.push({ mark, text: (mark === '+' ? after[j] : before[i]) ?? '' });
      if (mark !== '+') i++;
      if (mark !== '-') j++;
    }
  }
  return lines.concat(marked('-', before.slice(i)), marked('+', after.slice(j)));
}

/** Bytes that were inserted or removed shift all later lines of a dump. This compares the ends as bytes, and gives them their new offsets. */
function diffShiftedHex(before: Bytes, after: Bytes): DiffLine[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head++;
  let tail = 0;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const end = Math.ceil((after.length - tail) / HEX_LINE_BYTES);
  const tailBytes = Math.max(0, after.length - end * HEX_LINE_BYTES);
  const old = hexDump(before.slice(0, before.length - tailBytes), HEX_LINE_BYTES);
  const made = hexDump(after, HEX_LINE_BYTES);
  return diffLines(old, made.slice(0, end)).concat(marked(' ', made.slice(end)));
}

/** Replaces each run of unchanged lines that are far from a change with its length. */
export function folded(lines: readonly DiffLine[]): (DiffLine | number)[] {
  const result: (DiffLine | number)[] = [];
  const isNear = new Uint8Array(lines.length);
  lines.forEach(({ mark }, at) => {
    if (mark !== ' ') isNear.fill(1, Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1);
  });
  for (const [at, line] of lines.entries()) {
    const last = result.at(-1);
    if (isNear[at] === 1) result.push(line);
    else if (typeof last === 'number') result[result.length - 1] = last + 1;
    else result.push(1);
  }
  return result;
}

/**
 * Uses the best format that shows a difference, so that a change of white space or of a managed field does not look like no change. For a
 * hidden Secret no format may show one, and then there are no lines.
 */
export function diffValues(
  before: Bytes | undefined,
  after: Bytes | undefined,
  viewing: Viewing = {},
): { readonly format: Format; readonly lines: readonly DiffLine[] } {
  const values = [
    before === undefined ? before : inspect(before, { ...viewing, other: after }),
    after === undefined ? after : inspect(after, { ...viewing, other: before, previous: before }),
  ];
  const best = (values[1] ?? values[0])?.formats[0] ?? 'Text';
  const suits = (format: Format): boolean =>
    format === 'Text' || values.every((value) => value?.formats.includes(format) ?? true);
  const isText = values.every((value) => value === undefined || value.text !== undefined);
  const formats = new Set<Format>([best, isText ? 'Text' : 'Hex', 'Hex']);
  for (const format of [...formats].filter(suits)) {
    const [first, second] = values;
    if (format === 'Hex' && first && second && first.bytes.length !== second.bytes.length) {
      return { format, lines: diffShiftedHex(first.bytes, second.bytes) };
    }
    const [old = [], made = []] = values.map((value) => (value ? linesOf(value, format) : []));
    const lines = diffLines(old, made);
    if (lines.some(({ mark }) => mark !== ' ')) return { format, lines };
  }
  return { format: best, lines: [] };
}
