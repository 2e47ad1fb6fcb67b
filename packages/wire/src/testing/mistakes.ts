/** Calls a library as a careless program without a type checker would: in any order, and with a wrong value somewhere in the arguments. */
import { CodedError } from '../errors.js';
import type { Random } from '../hostile-input.js';
import { InvariantError } from '../invariant.js';

const WRONG_VALUES: readonly unknown[] = [
  undefined,
  null,
  'blue',
  'Łódź',
  '',
  '7',
  0,
  7,
  -1,
  1.5,
  NaN,
  7n,
  true,
  {},
  [],
  ['blue'],
  Uint8Array.of(1),
  new Uint16Array(1),
  new ArrayBuffer(1),
  Promise.resolve(),
];

/** Wraps a correct argument, and sometimes returns a wrong one. An error about it must contain `name`, which is a regular expression. */
export type Maybe = <T>(name: string, correct: T) => T;

/**
 * Makes `count` random calls. Each must work, or throw one of our errors and leave `state()` as it was. A TypeError must name the wrong
 * argument. Returns the names of the calls that never worked, which shows whether the test has reached them.
 */
export async function makeMistakes(
  random: Random,
  count: number,
  state: () => unknown,
  calls: Readonly<Record<string, (maybe: Maybe) => unknown>>,
): Promise<readonly string[]> {
  const names = Object.keys(calls);
  const neverWorked = new Set(names);
  for (let step = 0; step < count; step++) {
    const call = names[random(names.length)] ?? '';
    const spoiled: string[] = [];
    const maybe: Maybe = (name, correct) => {
      if (spoiled.length > 0 || random(3) > 0) return correct;
      spoiled.push(name);
      return spoil(random, correct, spoiled) as typeof correct;
    };
    const before = textOf(state());
    try {
      await calls[call]?.(maybe);
      neverWorked.delete(call);
    } catch (cause) {
      const what = `step ${step}: ${call}(${spoiled.join('.')}) threw "${String(cause)}"`;
      if (!explains(cause, spoiled)) throw new Error(`${what}, which names no mistake`, { cause });
      if (textOf(state()) !== before) throw new Error(`${what} after a change`, { cause });
    }
  }
  return [...neverWorked];
}

/** Replaces the value, or one part of a copy of it, and adds the names of the fields on the way to `path`. */
function spoil(random: Random, value: unknown, path: string[]): unknown {
  const isList = Array.isArray(value);
  const fields = isList || value?.constructor === Object ? Object.entries(value) : [];
  const [field, inner] = fields[random(fields.length + 1)] ?? [];
  if (field === undefined) return WRONG_VALUES[random(WRONG_VALUES.length)];
  if (!isList) path.push(field);
  return Object.assign(isList ? [] : {}, value, { [field]: spoil(random, inner, path) });
}

function explains(error: unknown, spoiled: readonly string[]): boolean {
  if (error instanceof CodedError || error instanceof InvariantError) return true;
  return (
    error instanceof TypeError &&
    spoiled.some((name) => new RegExp(`(${name}).* must `).test(error.message))
  );
}

function textOf(state: unknown): string {
  return JSON.stringify(state, (_, value: unknown) => {
    if (value instanceof Map) return [...value];
    return typeof value === 'bigint' ? String(value) : value;
  });
}
