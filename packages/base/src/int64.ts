/**
 * Converts between the 64-bit integers of the wire protocol and the types that the member uses. All such conversions go
 * through this file.
 *
 * *Counters* (revisions, versions, sizes, limits) become numbers and are clamped to ±(2^53 - 1). Every stored revision
 * is smaller than that, so a comparison with a client's 2^63 - 1 still gives the same result. *Identifiers* (of leases,
 * members and watches) stay bigints and keep their exact value.
 */

const MAX: number = Number.MAX_SAFE_INTEGER;
const TWO_32 = 0x1_0000_0000;

/** Combines two unsigned 32-bit halves into a signed 64-bit counter, clamped to the safe integer range. */
export function counterFromHalves(low: number, high: number): number {
  if (high === 0) return low;
  const value = (high | 0) * TWO_32 + low;
  if (value > MAX) return MAX;
  return value < -MAX ? -MAX : value;
}

/** Converts a 64-bit counter from a decoded message into a number, clamped to the safe integer range. */
export function counterFromInt64(value: bigint): number {
  const number = Number(value);
  if (number > MAX) return MAX;
  return number < -MAX ? -MAX : number;
}

/** Converts a counter to a bigint for encoding. This is exact, because counters are safe integers. */
export function int64FromCounter(value: number): bigint {
  return BigInt(value);
}

/** Combines two unsigned 32-bit halves into a signed 64-bit id. */
export function signedFromHalves(low: number, high: number): bigint {
  if (high === 0) return low === 0 ? 0n : BigInt(low);
  return (BigInt(high | 0) << 32n) | BigInt(low);
}

/** Formats an id as etcd does: in lower-case hex, without leading zeros. */
export function hexOf(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}
