/**
 * Checks for the entry points of the core packages, whose callers may have no type checker. Each throws a TypeError that names the argument.
 *
 * A member runs these checks while it applies entries, where an exception would stop the whole cluster. They must therefore accept everything
 * that can be decoded from a request, such as an empty key or a negative revision. They allocate nothing unless they fail.
 */

const BEYOND_A_BYTE = /[\u0100-\uffff]/;
const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/** Never shows a string or bytes, which may be secret. */
function describe(value: unknown): string {
  if (value === undefined || value === null || typeof value === 'number') return String(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (isPromise(value)) return 'a promise';
  if (isBytes(value)) return 'bytes';
  return Array.isArray(value) ? 'an array' : 'an object';
}

const isPromise = (value: object): boolean => 'then' in value;

/** `instanceof` alone would refuse the bytes of another realm, such as the sandbox in which Jest runs a test. */
export function isBytes(value: unknown): value is Uint8Array {
  if (value instanceof Uint8Array) return true;
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === 'Uint8Array';
}

export function wrongArgument(name: string, expected: string, value: unknown): TypeError {
  return new TypeError(`${name} must be ${expected}, but is ${describe(value)}`);
}

export function checkBytes(value: unknown, name: string): void {
  if (!isBytes(value)) throw wrongArgument(name, 'a Uint8Array, such as Buffer.from(text)', value);
}

/** Returns a copy of the same class. A Buffer's own `slice` would return a view. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return Uint8Array.prototype.slice.call(bytes);
}

export function checkString(value: unknown, name: string): void {
  if (typeof value !== 'string') throw wrongArgument(name, 'a string', value);
}

export function checkBigint(value: unknown, name: string): void {
  if (typeof value !== 'bigint') throw wrongArgument(name, 'a bigint, such as 1n', value);
}

/** A wider number would be stored as another one. */
export function checkInt64(value: unknown, name: string): void {
  checkBigint(value, name);
  if ((value as bigint) > INT64_MAX || (value as bigint) < INT64_MIN)
    throw wrongArgument(name, 'a signed 64-bit number, such as BigInt.asIntN(64, id)', value);
}

export function checkNumber(value: unknown, name: string): void {
  if (typeof value !== 'number' || Number.isNaN(value))
    throw wrongArgument(name, 'a number', value);
}

/** Accepts any sign and size, including Infinity. */
export function checkWhole(value: unknown, name: string): void {
  if (typeof value !== 'number' || Math.floor(value) !== value)
    throw wrongArgument(name, 'a whole number', value);
}

/** Checks a term or an index. It includes 2^53, which is where counting on from the largest term that a peer can send ends. */
export function checkCounter(value: unknown, name: string): void {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0 || value > 2 ** 53)
    throw wrongArgument(name, 'a whole number from 0 to 2^53', value);
}

export function checkChoice(value: unknown, name: string, choices: readonly unknown[]): void {
  if (!choices.includes(value)) throw new TypeError(`${name} must be one of ${choices.join(', ')}`);
}

export function checkFunction(value: unknown, name: string): void {
  if (typeof value !== 'function') throw wrongArgument(name, 'a function', value);
}

export function checkArray(value: unknown, name: string): void {
  if (!Array.isArray(value)) throw wrongArgument(name, 'an array', value);
}

export function checkObject(value: unknown, name: string): void {
  if (typeof value !== 'object' || value === null) throw wrongArgument(name, 'an object', value);
}

/** Checks an implementation of a port. The usual mistake is a missing `await`. */
export function checkMethods<T extends object>(
  value: T,
  name: string,
  methods: readonly (keyof T & string)[],
): void {
  checkObject(value, name);
  if (isPromise(value)) throw wrongArgument(name, 'awaited', value);
  for (const method of methods) checkFunction(value[method], `${name}.${method}`);
}

/** Checks an optional object whose fields are numbers. */
export function checkLimits(limits: object | undefined, name: string): void {
  if (limits === undefined) return;
  checkObject(limits, name);
  for (const [field, value] of Object.entries(limits))
    if (value !== undefined) checkNumber(value, `${name}.${field}`);
}

/** A key has one character for each byte. A wider character would lose its upper bits on the disk. */
export function checkKey(value: unknown, name: string): void {
  if (typeof value !== 'string')
    throw wrongArgument(name, 'a key from keyFromText or keyFromBytes', value);
  if (BEYOND_A_BYTE.test(value))
    throw new TypeError(
      `${name} must be a key from keyFromText or keyFromBytes, but is text that is not ASCII`,
    );
}

/** Checks a `KeyRange`. Its end is never stored, so it may be any string, such as a prefix followed by U+FFFF. */
export function checkKeyRange(range: {
  readonly type: unknown;
  readonly key?: unknown;
  readonly start?: unknown;
  readonly end?: unknown;
}): void {
  checkObject(range, 'range');
  const { type } = range;
  if (type === 'single') checkKey(range.key, 'range.key');
  else if (type === 'range' || type === 'from') checkKey(range.start, 'range.start');
  else if (type !== 'all')
    throw new TypeError('range.type must be one of single, range, from, all');
  if (type === 'range') checkString(range.end, 'range.end');
}
