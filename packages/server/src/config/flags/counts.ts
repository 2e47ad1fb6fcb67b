/** Converts the 64-bit integers of flags to the numbers that the configuration holds. */
import type { Note } from '../report.js';

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/** Clamps to the range in which a double is exact. That loses nothing, because a count this large means "no limit" either way. */
export function toCount(value: bigint): number {
  return Number(value > SAFE_MAX ? SAFE_MAX : value < -SAFE_MAX ? -SAFE_MAX : value);
}

/**
 * Returns the flag's value as a number, or `fallback` if the value is 0. In that case it adds a log message to `notes`
 * that the flag was reset to its default.
 */
export function countOrDefault(
  flagName: string,
  value: bigint,
  fallback: number,
  notes: Note[],
): number {
  if (value > 0n) return toCount(value);
  notes.push({
    level: 'info',
    message: `reset ${flagName} to its default`,
    fields: { 'given-value': toCount(value), 'updated-value': fallback },
  });
  return fallback;
}
