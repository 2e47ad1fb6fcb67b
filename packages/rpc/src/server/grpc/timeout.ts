/** The `grpc-timeout` header: at most eight digits and a unit (gRPC over HTTP/2, "Timeout"). */

const units = 'HMSmun';
const unitsMs: readonly number[] = [3_600_000, 60_000, 1000, 1, 0.001, 0.000_001];
const digitsMax = 8;
const zero = 0x30;

/** Milliseconds, possibly a fraction; undefined when the text is no timeout. */
export function parseTimeoutMs(text: string): number | undefined {
  const digits = text.length - 1;
  if (digits < 1 || digits > digitsMax) return undefined;
  let count = 0;
  for (let i = 0; i < digits; i++) {
    const digit = text.charCodeAt(i) - zero;
    if (digit < 0 || digit > 9) return undefined;
    count = 10 * count + digit;
  }
  const unitMs = unitsMs[units.indexOf(text.charAt(digits))];
  return unitMs === undefined ? undefined : count * unitMs;
}
