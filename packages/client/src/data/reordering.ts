/**
 * Finds the objects that a schema has moved, as one that sorts does. An origin pairs what the schema has returned with what is stored
 * in the same place, so after a move it would give an object the hidden fields and the spellings of a sibling.
 */
import { isLiteral } from './json-numbers.js';
import { append, fieldOf, isGuarded, shownAt, textOf, type Origin } from './origin.js';
import { attempt, isContainer, jsonOf, type Fields } from './strict-json.js';

/** An object or array within a value. */
interface Node {
  readonly origin: Origin;
  readonly shown: unknown;
  readonly path: readonly string[];
}

/** Objects within `parent`, by their names or indexes. */
interface Group {
  readonly parent: Node;
  readonly siblings: readonly (readonly [name: string, origin: Origin])[];
}

/** Gives all spellings of a value the same form. */
function plain(value: unknown): unknown {
  const json = jsonOf(value);
  // The prefix tells an array from the text that a schema has parsed it from.
  if (isContainer(json)) return `\0${textOf(json)}`;
  const text = String(isLiteral(json) ? json.rawJSON : json);
  return Number(text) || (/^\d{4}-/.test(text) && Date.parse(text)) || text.trim().toLowerCase();
}

const fieldsOf = ({ parts }: Origin): [string, Origin][] => [...(parts ?? [])];

/** A conversion or a default makes a new value. After a move, the value of a field is missing in its own place, and shows in a sibling's. */
function showsMove({ parent, siblings }: Group): boolean {
  const arrived = new Map<string, Set<unknown>>();
  function collect(shown: unknown, origin: Origin): void {
    for (const [name, part] of origin.isAltered ? fieldsOf(origin) : []) {
      if (!part.isAltered) continue;
      const value = fieldOf(jsonOf(shown), name);
      if (part.parts) collect(value, part);
      else arrived.set(name, (arrived.get(name) ?? new Set()).add(plain(value)));
    }
  }
  const hasLeft = (name: string, stored: unknown): boolean =>
    arrived.get(name)?.has(plain(stored)) === true;
  const lacks = (origin: Origin): boolean =>
    origin.hidden.some((name) => hasLeft(name, fieldOf(origin.stored, name))) ||
    fieldsOf(origin).some(([name, part]) =>
      part.parts ? !part.isExact && lacks(part) : part.isConverted && hasLeft(name, part.stored),
    );
  for (const [name, part] of siblings) collect(fieldOf(jsonOf(parent.shown), name), part);
  return arrived.size > 0 && siblings.some(([, part]) => lacks(part));
}

/**
 * Returns the groups in which the schema may have both converted and moved objects, which leaves no trace. An object that shows a stored
 * value which no sibling has, such as an id, is in its own place. Fields can change places only if they have the same shape.
 */
function suspectsIn({ parent, siblings }: Group): Group[] {
  if (!parent.origin.isConverted) return [];
  const entryOf = ([name, { stored }]: [string, Origin]): string =>
    JSON.stringify([name, plain(stored)]);
  const holders = new Map<string, Origin[]>();
  for (const [, sibling] of siblings)
    for (const field of fieldsOf(sibling)) append(holders, entryOf(field), sibling);
  const shapes = new Map<string, Group['siblings'][number][]>();
  for (const [name, sibling] of siblings) {
    const fields = fieldsOf(sibling);
    const isInPlace = fields.some(
      (field) => !field[1].isAltered && holders.get(entryOf(field))?.length === 1,
    );
    const shape = Array.isArray(parent.shown) ? '' : fields.map(([field]) => field).join();
    if (sibling.isAltered && !isInPlace) append(shapes, shape, [name, sibling]);
  }
  return [...shapes.values()]
    .filter((some) => some.length > 1 && some.some(([, { isConverted }]) => isConverted))
    .map((some) => ({ parent, siblings: some }));
}

function hasConvertedOf(origin: Origin, value: unknown): boolean {
  if (!origin.isConverted) return true;
  if (origin.parts === undefined) return origin.text === null || origin.text === textOf(value);
  return fieldsOf(origin).every(([name, part]) =>
    hasConvertedOf(part, fieldOf(jsonOf(value), name)),
  );
}

/**
 * Asks the schema, by storing each object in the place of the next. A schema that keeps places then shows each in its new place, and one
 * that sorts shows them where they were. One that refuses the exchange has a rule for each place. `read` validates the stored value.
 */
function sortedAmong(groups: readonly Group[], read: () => unknown): Group[] {
  if (groups.length === 0) return [];
  const shift = (by: number): void => {
    for (const { parent, siblings } of groups)
      for (const [at, [name]] of siblings.entries())
        (parent.origin.stored as Fields)[name] = siblings.at(at - by)?.[1].stored;
  };
  shift(1);
  const output = attempt(read);
  shift(0);
  if (output === undefined)
    return groups.length > 1 ? groups.flatMap((group) => sortedAmong([group], read)) : [];
  return groups.filter((group) => hasStayed(group, output));
}

/** Whether a place still shows its own object in `output`, although the previous one is stored there. */
function hasStayed({ parent, siblings }: Group, output: unknown): boolean {
  // A default counts only where a sibling has a converted value, because others may depend on the place or be generated.
  const fields = siblings.flatMap(([, sibling]) => fieldsOf(sibling));
  const converted = new Set(fields.flatMap(([name, part]) => (part.isConverted ? name : [])));
  const isLike = (origin: Origin, shown: unknown): boolean =>
    hasConvertedOf(origin, shown) &&
    fieldsOf(origin).every(
      ([name, { stored, text }]) =>
        stored !== undefined || !converted.has(name) || text === textOf(fieldOf(shown, name)),
    );
  return siblings.some(([name, own], at) => {
    const shown = shownAt(output, { path: [...parent.path, name] });
    return isLike(own, shown) && !isLike(siblings.at(at - 1)?.[1] ?? own, shown);
  });
}

/** Adds the guarded origins that may have been moved to `misplaced`. `validate` passes JSON through the schema. */
export function findMisplaced(
  root: Origin,
  value: unknown,
  validate: (json: unknown) => unknown,
  misplaced: Set<Origin>,
): void {
  function add(origin: Origin): void {
    if (isGuarded(origin)) misplaced.add(origin);
    for (const [, part] of fieldsOf(origin)) add(part);
  }
  const matters = ({ isAltered, hides, isConverted }: Origin): boolean =>
    isAltered && (hides || isConverted);
  // The groups of one depth do not contain each other, so one validation serves them all.
  for (
    let level: Node[] = matters(root) ? [{ origin: root, shown: value, path: [] }] : [];
    level.length > 0;
  ) {
    const all = level.map((parent) => ({
      parent,
      siblings: fieldsOf(parent.origin).filter(([, part]) => part.parts),
    }));
    const groups = all.filter(({ siblings }) => siblings.length > 1);
    const sorted = sortedAmong(groups.flatMap(suspectsIn), () => validate(root.stored));
    for (const { siblings } of [...groups.filter(showsMove), ...sorted])
      for (const [, each] of siblings) add(each);
    level = all.flatMap(({ parent: { shown, path }, siblings }) =>
      siblings
        .filter(([, origin]) => matters(origin))
        .map(([name, origin]) => ({
          origin,
          shown: fieldOf(jsonOf(shown), name),
          path: [...path, name],
        })),
    );
  }
}
