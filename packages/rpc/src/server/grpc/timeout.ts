/** The `grpc-timeout` header: at most eight digits and a unit (gRPC over HTTP/2, "Timeout"). */

const UNITS = 'HMSmun';
const UNITS_MS: readonly number[] = [3_600_000, 60_000, 1000, 1, 0.001, 0.000_001];
const DIGITS_MAX = 8;
const ZERO = 0x30;

/** Milliseconds, possibly a fraction; undefined when the text is not a timeout. */
export function parseTimeoutMs(text: string): number | undefined {
  const digits = text.length - 1;
  if (digits < 1 || digits > DIGITS_MAX) return undefined;
  let count = 0;
  for (let i = 0; i < digits; i++) {
    const digit = text.charCodeAt(i) - ZERO;
    if (digit < 0 || digit > 9) return undefined;
    count = 10 * count + digit;
  }
  const unitMs = UNITS_MS[UNITS.indexOf(text.charAt(digits))];
  return unitMs === undefined ? undefined : count * unitMs;
}
