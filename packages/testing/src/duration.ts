/** Parses durations such as `'10m'`, `'1h30m'` and `'250ms'`. */
import { TestClusterError } from './errors.js';

/**
 * A number of milliseconds, or a text such as `'250ms'`, `'10m'` or `'1h30m'`. The units are `d`, `h`, `m`, `s` and
 * `ms`, and larger units come first.
 */
export type Duration = number | string;

const UNIT_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 } as const;
type Unit = keyof typeof UNIT_MS;
const ORDER: readonly Unit[] = ['d', 'h', 'm', 's', 'ms'];

const PART = /(\d+(?:\.\d+)?)(ms|[dhms])/y;

/**
 * Converts a duration to milliseconds, rounded up. Throws a `TestClusterError` with the code `invalidDuration` if it is
 * negative or malformed.
 */
export function millisecondsOf(duration: Duration): number {
  const ms = typeof duration === 'number' ? duration : parse(duration);
  if (Number.isFinite(ms) && ms >= 0 && ms <= Number.MAX_SAFE_INTEGER) return Math.ceil(ms);
  throw new TestClusterError('invalidDuration', `"${String(duration)}" is not a duration`, {
    remedy: `give milliseconds, or text such as '250ms', '10m' or '1h30m'`,
  });
}

/** Returns NaN if the text is not a duration. */
function parse(text: unknown): number {
  if (typeof text !== 'string' || text === '') return NaN;
  let ms = 0;
  let smallest = -1;
  PART.lastIndex = 0;
  while (PART.lastIndex < text.length) {
    const found = PART.exec(text);
    const unit = found?.[2] as Unit | undefined;
    if (unit === undefined || ORDER.indexOf(unit) <= smallest) return NaN;
    smallest = ORDER.indexOf(unit);
    ms += Number(found?.[1]) * UNIT_MS[unit];
  }
  return ms;
}
