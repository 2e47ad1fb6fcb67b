/**
 * Interprets an unquoted YAML scalar by the rules of YAML 1.1 as Go's sigs.k8s.io/yaml applies them: `yes` is true,
 * `0200` is 128, `1_000` and `8e3` are numbers, and `1:30` is a string.
 */

export type Scalar = string | boolean | null | bigint | number;

const words: ReadonlyMap<string, boolean | null> = new Map(
  [
    { value: true, forms: 'y Y yes Yes YES true True TRUE on On ON' },
    { value: false, forms: 'n N no No NO false False FALSE off Off OFF' },
    { value: null, forms: '~ null Null NULL' },
  ].flatMap(({ value, forms }) => forms.split(' ').map((form) => [form, value] as const)),
);

const INFINITE = /^[-+]?\.(inf|Inf|INF)$|^\.(nan|NaN|NAN)$/;
const INTEGER = /^([-+]?)(0[xX][\da-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9]\d*)$/;
const FLOAT = /^[-+]?(\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?$/;
const INTEGER_MIN = -(2n ** 63n);
const INTEGER_MAX = 2n ** 64n - 1n;
/** Go writes floats from this size on with an exponent, and then does not accept them as integers. */
const PLAIN_MAX = 1e21;

/**
 * Returns whole numbers as bigints. `.nan` and `.inf` become NaN and Infinity, which the caller rejects because JSON
 * cannot represent them.
 */
export function scalarOf(text: string): Scalar {
  if (text === '') return null;
  const word = words.get(text);
  if (word !== undefined) return word;
  if (INFINITE.test(text)) return text.toLowerCase().endsWith('nan') ? NaN : Infinity;
  if (!/^[-+.\d]/.test(text)) return text;
  const plain = text.startsWith('.') ? text : text.replaceAll('_', '');
  return integerOf(plain) ?? floatOf(plain) ?? text;
}

function integerOf(text: string): bigint | undefined {
  const [, sign = '', digits = ''] = INTEGER.exec(text) ?? [];
  if (digits === '') return undefined;
  const isOldOctal = /^0[0-7]+$/.test(digits);
  const size = BigInt(isOldOctal ? `0o${digits.slice(1)}` : digits.toLowerCase());
  const value = sign === '-' ? -size : size;
  return value >= INTEGER_MIN && value <= INTEGER_MAX ? value : undefined;
}

function floatOf(text: string): number | bigint | undefined {
  if (!FLOAT.test(text)) return undefined;
  const value = Number(text);
  if (!Number.isFinite(value)) return undefined;
  return Number.isInteger(value) && Math.abs(value) < PLAIN_MAX ? BigInt(String(value)) : value;
}
