/** Checks of single arguments. JavaScript callers have no compiler, so every public method checks what it is given before it sends anything. */

/** Describes a value for an error message by its type. It never quotes a string, which may be a secret. */
export function describe(value: unknown): string {
  if (value === null) return 'null';
  if (value === '') return 'an empty string';
  if (typeof value === 'number' || typeof value === 'bigint') return `${typeof value} ${value}`;
  if (typeof value !== 'object') return typeof value;
  const { constructor } = value as { readonly constructor?: { readonly name?: string } };
  return constructor?.name ?? 'object';
}

export function wrongArgument(name: string, expected: string, value: unknown): TypeError {
  return new TypeError(`${name} must be ${expected}, is ${describe(value)}`);
}

/** The name of a recipe, a job, a user or the like. An integer stands for its decimal digits, as in `lock(order.id)`. */
export function checkName(what: string, name: unknown): string {
  if (typeof name === 'bigint' || Number.isSafeInteger(name)) return String(name);
  if (typeof name !== 'string' || name === '')
    throw wrongArgument(what, 'a non-empty string', name);
  if (/\p{Surrogate}/u.test(name)) {
    throw new TypeError(`${what} has a lone surrogate and no UTF-8 bytes`);
  }
  return name;
}

export function checkString(name: string, value: unknown): string {
  if (typeof value === 'string') return value;
  throw wrongArgument(name, 'a string', value);
}

export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') throw wrongArgument(name, 'a function', value);
}

export function checkList<Item>(name: string, value: readonly Item[]): readonly Item[] {
  if (Array.isArray(value)) return value as readonly Item[];
  throw wrongArgument(name, 'an array', value);
}

export function checkChoice<Choice extends string>(
  name: string,
  value: unknown,
  choices: readonly Choice[],
): Choice {
  const found = choices.find((choice) => choice === value);
  if (found !== undefined) return found;
  const given = typeof value === 'string' ? JSON.stringify(value) : describe(value);
  throw new TypeError(`${name} must be one of '${choices.join("', '")}', is ${given}`);
}

/**
 * Refuses everything but an object with named properties. An array, a promise or a signal in its place is always a
 * mistake.
 */
export function checkRecord(name: string, value: unknown): void {
  if (typeof value !== 'object' || value === null) throw wrongArgument(name, 'an object', value);
  if (value instanceof AbortSignal) {
    throw new TypeError(`${name} must be an object, is an AbortSignal: write \`{ signal }\``);
  }
  if (Array.isArray(value) || ArrayBuffer.isView(value) || value instanceof Promise) {
    throw wrongArgument(name, 'an object', value);
  }
}

/** Whether `given` differs from `name` only in case and separators or, for a long name, by one typing error. */
export function isMisspelling(given: string, name: string): boolean {
  const a = given.toLowerCase().replace(/[-_]/g, '');
  const b = name.toLowerCase();
  // Most libraries write `maxKeys` for our `keysMax`.
  if (a === b || a.replace(/^max(.+)/, '$1max') === b) return true;
  // Short names are too close to unrelated words: `ip` is not a misspelling of `id`.
  if (b.length < 6) return false;
  let at = 0;
  while (a[at] === b[at]) at += 1;
  const isSwap = a[at] === b[at + 1] && a[at + 1] === b[at] && a.slice(at + 2) === b.slice(at + 2);
  return (
    isSwap ||
    a.slice(at + 1) === b.slice(at + 1) ||
    a.slice(at + 1) === b.slice(at) ||
    a.slice(at) === b.slice(at + 1)
  );
}
