/** Reads a revision or a time that the user has typed. */
import { parsePoint, POINT_FORMS } from '@kv/ctl/browser';

type Point = NonNullable<ReturnType<typeof parsePoint>>;

const DAY_MS = 86_400_000;
const WITHOUT_ZONE = /^\d{4}-\d\d-\d\d[T ]\d?\d:\d\d(?::\d\d(?:[.,]\d+)?)?$/i;

/**
 * Takes the forms that kvctl takes, and also a date and time without a zone. kvctl refuses those, because they are usually copied from a log. The
 * console shows its own times that way, in the browser's zone, and the views show how they have read the time.
 */
export function requirePoint(text: string, nowMs: number): Point {
  const isLocal = WITHOUT_ZONE.test(text);
  const point = parsePoint(isLocal ? `${text}Z` : text, nowMs);
  if (point === undefined)
    throw new Error(`Give a local time such as 2030-01-31 12:00, ${POINT_FORMS}.`);
  if (!isLocal || 'revision' in point) return point;
  const offsetAt = (ms: number): number => -new Date(ms).getTimezoneOffset() * 60_000;
  const offsets = new Set([offsetAt(point.timeMs - DAY_MS), offsetAt(point.timeMs + DAY_MS)]);
  const [offset, ...others] = [...offsets].filter((each) => offsetAt(point.timeMs - each) === each);
  if (offset === undefined || others.length > 0)
    throw new Error(`A change of clocks skips or repeats ${text}. Add its offset, such as +01:00.`);
  return { timeMs: point.timeMs - offset };
}
