/**
 * Applies what a function has changed in a JSON value to the stored value, and nothing else.
 *
 * Three values take part: the `stored` one, what the function has `seen` after parsing and the schema, and what it has
 * `returned`. All come from `parseKeepingNumbers`, and undefined stands for a missing field.
 */
import { decimalOf, holds, isFraction, isLiteral } from './json-numbers.js';

export type Path = readonly string[];
type Fields = Readonly<Record<string, unknown>>;

export interface MergeRules {
  /** Whether the function has parsed the stored value itself, and so may know fields that the schema strips. */
  readonly knowsStored: boolean;
  /** Which of the defaults that the function has handed back are written: none, those in an object that it has changed, or all. */
  readonly defaults: 'none' | 'changed' | 'all';
  /** Whether the function has set this field to undefined, as opposed to leaving it out. */
  isCleared(path: Path): boolean;
  /** If the function has moved the object at this path from elsewhere, returns what was stored and seen there. */
  originOf(path: Path): readonly [stored: unknown, seen: unknown] | undefined;
  /** Throws the error for a change that can be understood in two ways. */
  refuse(path: Path, problem: string): never;
}

const isList = (value: unknown): value is readonly unknown[] => Array.isArray(value);
export const isNested = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !isLiteral(value);
const isFields = (value: unknown): value is Fields => isNested(value) && !isList(value);

/** Only own properties count, because a field may be called `constructor` or `__proto__`. */
export const fieldOf = (value: unknown, name: string): unknown =>
  isNested(value) && Object.hasOwn(value, name) ? value[name] : undefined;

const namesOf = (a: object, b: object): string[] => [
  ...new Set([...Object.keys(a), ...Object.keys(b)]),
];

const decimal = (value: unknown): unknown =>
  isLiteral(value) || typeof value === 'number' ? decimalOf(JSON.stringify(value)) : undefined;

/** The paths at which two values differ. Numbers are compared by their decimal value. */
export function differences(a: unknown, b: unknown, path: Path = []): Path[] {
  if (isNested(a) && isNested(b) && isList(a) === isList(b)) {
    return namesOf(a, b).flatMap((name) =>
      differences(fieldOf(a, name), fieldOf(b, name), [...path, name]),
    );
  }
  return a === b || (decimal(a) !== undefined && decimal(a) === decimal(b)) ? [] : [path];
}

const isSame = (a: unknown, b: unknown): boolean => differences(a, b).length === 0;

/** Whether the schema has stripped a field or an element, at any depth. */
function hides(stored: unknown, seen: unknown): boolean {
  if (!isNested(stored)) return false;
  return Object.entries(stored).some(([name, value]) => {
    const shown = fieldOf(seen, name);
    return (shown === undefined && (isFields(stored) || isList(seen))) || hides(value, shown);
  });
}

/** Returns the value to store, or undefined if the field is not to be stored. */
export function merge(
  storedHere: unknown,
  seenHere: unknown,
  returned: unknown,
  rules: MergeRules,
  path: Path = [],
): unknown {
  // Stripped fields and exact digits belong to an object, not to its place. Otherwise two swapped objects would get each other's.
  const origin = isNested(returned) ? rules.originOf(path) : undefined;
  const [stored, seen] = origin ?? [storedHere, seenHere];
  if (returned === undefined) {
    if (stored === undefined || seen !== undefined || rules.isCleared(path)) return undefined;
    if (!rules.knowsStored) return stored;
    rules.refuse(path, 'is missing, although `json()` has shown it: set it to undefined to delete it');
  }
  if (isFields(stored) && isFields(returned)) {
    const fields = namesOf(returned, stored).map((name) => {
      const at = (value: unknown): unknown => fieldOf(value, name);
      return [name, merge(at(stored), at(seen), at(returned), rules, [...path, name])] as const;
    });
    return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
  }
  if (stored === undefined) {
    if (rules.defaults !== 'all' && isSame(seen, returned)) return undefined;
    const isPartial = rules.defaults === 'none' && isFields(seen) && isFields(returned);
    return isPartial ? merge({}, seen, returned, rules, path) : mergeNew(returned, rules, path);
  }
  const isRounded =
    isLiteral(stored) && isFraction(stored.rawJSON) && Number(stored.rawJSON) === returned;
  if (isRounded || isSame(stored, returned)) return stored;
  const areLists = isList(stored) && isList(returned);
  if (isSame(seen, returned) && !(rules.knowsStored && (areLists || hides(stored, seen))))
    return stored;
  return areLists
    ? mergeList(stored, seen, returned, rules, path)
    : mergeNew(returned, rules, path);
}

/** A new value is stored as it was returned, except for the objects that the function has moved into it. */
function mergeNew(returned: unknown, rules: MergeRules, path: Path): unknown {
  if (!isNested(returned)) return returned;
  const parts = Object.entries(returned).map(
    ([name, part]) => [name, merge(undefined, undefined, part, rules, [...path, name])] as const,
  );
  return isList(returned) ? parts.map(([, part]) => part) : Object.fromEntries(parts);
}

/**
 * The function may have copied the elements. One that is equal to an earlier element counts as that element, and the
 * others are paired in order.
 */
function mergeList(
  stored: readonly unknown[],
  seen: unknown,
  returned: readonly unknown[],
  rules: MergeRules,
  path: Path,
): unknown {
  if (returned.length > 0 && !rules.knowsStored && hides(stored, seen))
    rules.refuse(path, 'is a changed array with fields that the schema strips');
  const seenAt = (at: number): unknown => fieldOf(seen, String(at));
  const positions = new Map<string, number[]>();
  for (let at = stored.length - 1; at >= 0; at--) {
    const text = JSON.stringify(rules.knowsStored ? stored[at] : seenAt(at));
    const equal = positions.get(text) ?? [];
    positions.set(text, equal);
    equal.push(at);
  }
  const matches = returned.map((each) => positions.get(JSON.stringify(each))?.pop());
  const unmatched = [...positions.values()].flat().sort((a, b) => b - a);
  // If the pairing is wrong, a value that parsing or the schema has altered would be stored in its altered form.
  const altered = new Set<unknown>(
    unmatched.flatMap((at) =>
      differences(stored[at], seenAt(at))
        .filter((inner) => inner.reduce(fieldOf, stored[at]) !== undefined)
        .map((inner) => inner.reduce(fieldOf, seenAt(at))),
    ),
  );
  const isCertain = unmatched.length === 1 && returned.length === stored.length;
  return returned.map((each, index) => {
    const at = matches[index] ?? unmatched.pop();
    const [before, shown] = at === undefined ? [] : [stored[at], seenAt(at)];
    const merged = merge(before, shown, each, rules, [...path, String(index)]);
    if (matches[index] === undefined && !isCertain && holds(merged, (value) => altered.has(value)))
      rules.refuse(path, 'is a changed array with values that were converted when they were read');
    return merged;
  });
}
