/** Parses JSON numbers into exact integers. `Number` cannot be used, because a double loses digits above 2^53. */

const DIGITS_MAX = 20;
const EXPONENT_MAX = 2 ** 31 - 1;

/**
 * Returns undefined if the text is not a number or has a fractional part. As in protobuf-go, `1e3` and `10.0` count as
 * integers.
 */
export function parseInteger(text: string): bigint | undefined {
  const parts = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d*))?$/.exec(text);
  if (parts === null) return undefined;
  const [, sign = '', whole = '', fraction = '', exponentText = ''] = parts;
  const integral = whole === '0' ? '' : whole;
  const rest = withoutTrailingZeros(fraction);
  if (integral === '' && rest === '') return 0n;
  if (/^[+-]$/.test(exponentText)) return undefined;
  const exponent = Number(exponentText);
  if (Math.abs(exponent) > EXPONENT_MAX) return undefined;
  const digits = shift(integral, rest, exponent);
  return digits === undefined ? undefined : BigInt(sign + digits);
}

/** Uses a loop because the regular expression `/0+$/` would restart at every zero and take quadratic time. */
function withoutTrailingZeros(digits: string): string {
  let end = digits.length;
  while (digits.charCodeAt(end - 1) === 0x30) end -= 1;
  return digits.slice(0, end);
}

/**
 * Returns the digits of `integral.rest * 10^exponent`, or undefined if that is not an integer or has too many digits.
 */
function shift(integral: string, rest: string, exponent: number): string | undefined {
  if (exponent >= 0) {
    if (rest.length > exponent || integral.length + exponent > DIGITS_MAX) return undefined;
    return integral + rest.padEnd(exponent, '0');
  }
  const end = integral.length + exponent;
  if (rest !== '' || end <= 0 || end > DIGITS_MAX || /[1-9]/.test(integral.slice(end)))
    return undefined;
  return integral.slice(0, end);
}
