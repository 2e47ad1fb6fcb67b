/** Helpers for caught values. */

/** Converts a caught value, which can be of any type, into an Error. */
export function errorOf(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
