/**
 * Carries an error from one thread to another. `postMessage` alone would drop its class and every field that was added to it, including
 * the `code` by which callers tell errors apart.
 */

export interface EncodedError {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  /** The error's own strings, numbers and booleans, such as `code` and `errno`. Objects are left out, because they may not be cloneable. */
  readonly fields: Readonly<Record<string, unknown>>;
  readonly cause: EncodedError | undefined;
}

export interface ErrorClass {
  readonly prototype: Error;
}

/** A chain of causes is cut off at this length, because it may be a cycle. */
const CAUSES_MAX = 8;
const FIELD_TYPES: readonly string[] = ['string', 'number', 'bigint', 'boolean'];
const BUILT_IN_CLASSES: readonly ErrorClass[] = [TypeError, RangeError, SyntaxError];

/** A thrown value that is not an error is encoded as an `Error` whose message is the text of that value. */
export function encodeError(thrown: unknown): EncodedError {
  return encode(thrown, CAUSES_MAX);
}

function encode(thrown: unknown, causesLeft: number): EncodedError {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  const fields = Object.entries(error).filter(([, value]) => FIELD_TYPES.includes(typeof value));
  const hasCause = error.cause !== undefined && causesLeft > 0;
  return {
    name: error.name,
    message: error.message,
    stack: error.stack,
    fields: Object.fromEntries(fields),
    cause: hasCause ? encode(error.cause, causesLeft - 1) : undefined,
  };
}

/**
 * Rebuilds an error. It becomes an instance of the class in `classes` whose errors have the same `name`; that class's constructor is not
 * called. Without such a class, the result is a plain `Error` with the original name and fields.
 */
export function decodeError(encoded: EncodedError, classes: readonly ErrorClass[] = []): Error {
  const { name, message, stack, fields, cause } = encoded;
  const error = new Error(message, cause && { cause: decodeError(cause, classes) });
  const known = [...classes, ...BUILT_IN_CLASSES].find(({ prototype }) => prototype.name === name);
  if (known !== undefined) Object.setPrototypeOf(error, known.prototype);
  if (error.name !== name) error.name = name;
  if (stack !== undefined) error.stack = stack;
  return Object.assign(error, fields);
}
