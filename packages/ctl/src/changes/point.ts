/** Parses a point in the store's history: a revision, a date and time, a time of day, or a time such as `2h-ago`. */

export type Point = { readonly revision: bigint } | { readonly timeMs: number };

const DAY_MS = 8.64e7;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1e3, m: 6e4, h: 3.6e6, d: DAY_MS };
const TIME =
  /^(?:(\d{4}-\d\d-\d\d)[T ])?([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d)([.,]\d+)?)? ?(.*)$/i;
const ZONE = /^(?:Z|UTC|GMT|(?:UTC|GMT)?([+-])([01]?\d|2[0-3])(?::?([0-5]\d))?)$/i;

export const POINT_FORMS: string =
  'a revision, a time with a zone such as 2030-01-31T12:00:00Z, a local time of day such as 14:05, or a time such as 90s-ago, 1h30m-ago or 2d-ago';

/** Returns undefined for a text that is none of `POINT_FORMS`. */
export function parsePoint(text: string, nowMs: number = Date.now()): Point | undefined {
  if (/^\d+$/.test(text)) {
    const revision = BigInt(text);
    return revision > 0n && revision < 2n ** 63n ? { revision } : undefined;
  }
  if (/^(\d{1,7}[smhd])+-ago$/.test(text)) {
    let timeMs = nowMs;
    for (const [, count, unit = ''] of text.matchAll(/(\d+)([smhd])/g)) {
      timeMs -= Number(count) * (UNIT_MS[unit] ?? 0);
    }
    return { timeMs: Math.max(0, timeMs) };
  }
  const timeMs = parseTime(text, nowMs);
  return timeMs === undefined ? undefined : { timeMs };
}

function parseTime(text: string, nowMs: number): number | undefined {
  const [, date, hours, minutes, seconds = '0', fraction = '.', zone = ''] = TIME.exec(text) ?? [];
  if (hours === undefined) return undefined;
  const ofDayMs =
    ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000 +
    Number(fraction.slice(1, 4).padEnd(3, '0'));
  // A date without a zone is refused: it is usually copied from a log, whose zone need not be that of this machine.
  if (zone === '') return date === undefined ? localTime(ofDayMs, nowMs) : undefined;
  const offsetMs = offsetOf(zone);
  if (offsetMs === undefined) return undefined;
  if (date === undefined) return nearest(ofDayMs - offsetMs, nowMs);
  const dayMs = Date.parse(`${date}T00:00:00Z`);
  // `Date.parse` rolls a date such as February 30 over into the next month.
  if (Number.isNaN(dayMs) || !new Date(dayMs).toISOString().startsWith(date)) return undefined;
  return dayMs + ofDayMs - offsetMs;
}

function offsetOf(zone: string): number | undefined {
  const match = ZONE.exec(zone);
  if (match === null) return undefined;
  const [, sign, hours = '0', minutes = '0'] = match;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 6e4;
}

/**
 * Returns the occurrence of a time of day in UTC that is nearest to now. That may be in the future, which the cluster refuses. Taking the
 * last occurrence instead would roll back a whole day for a time that is one minute too late.
 */
const nearest = (ofDayMs: number, nowMs: number): number =>
  ofDayMs + Math.round((nowMs - ofDayMs) / DAY_MS) * DAY_MS;

/** Returns undefined if a change of daylight saving time has skipped or repeated that time of day. */
function localTime(ofDayMs: number, nowMs: number): number | undefined {
  const offsetAt = (timeMs: number): number => -new Date(timeMs).getTimezoneOffset() * 6e4;
  const shownMs = nearest(ofDayMs, nowMs + offsetAt(nowMs));
  const offsets = new Set([offsetAt(nowMs - DAY_MS), offsetAt(nowMs + DAY_MS)]);
  const valid = [...offsets].filter((offset) => offsetAt(shownMs - offset) === offset);
  return valid.length === 1 ? shownMs - (valid[0] ?? 0) : undefined;
}
