/** Parses a point in the store's history: a revision, a date and time, or a time such as `2h-ago`. */

export type Point = { readonly revision: bigint } | { readonly timeMs: number };

const UNIT_MS: Readonly<Record<string, number>> = { s: 1e3, m: 6e4, h: 3.6e6, d: 8.64e7 };
const TIME = /^(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

export const POINT_FORMS: string =
  'a revision, a time with a zone such as 2030-01-31T12:00:00Z, or a time such as 90s-ago, 1h30m-ago or 2d-ago';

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
  const [, date, time] = TIME.exec(text) ?? [];
  const timeMs = Date.parse(text);
  if (date === undefined || time === undefined || Number.isNaN(timeMs)) return undefined;
  // `Date.parse` rolls a date such as February 30 over into the next month.
  return new Date(`${date}T${time}Z`).toISOString().startsWith(date) ? { timeMs } : undefined;
}
