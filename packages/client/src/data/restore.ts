/** Makes the JSON to store from what a function has returned, by the three rules of C12 in DESIGN.md. */
import { isLiteral } from './json-numbers.js';
import { append, fieldOf, Place, textOf, type Origin, type Origins } from './origin.js';
import { attempt, isContainer, jsonOf, type Fields } from './strict-json.js';

type Path = readonly string[];

/** A scalar of the new value, or an object that the schema has made as a whole. It has an `origin` if it is unchanged. */
type Leaf = Readonly<{ holder: Fields; path: Path; value: unknown; origin?: Origin | undefined }>;

/** The error for a value that has two meanings. */
export class Unclear extends Error {
  constructor(path: Path, problem: string) {
    super(`${path.length === 0 ? 'the value' : `"${path.join('.')}"`} ${problem}`);
  }
}

export const HAS_TWINS = 'may be a copy of several values that look alike, but are stored differently';
const UNRELATED = 'has a new object in place of one with fields that the schema hides';
const MISSING = 'is missing, although `json()` has shown it: set it to undefined to delete it';
const TWICE = 'would be converted a second time by the schema';
const REPLACED = 'was replaced by the schema, so it is unclear whether to keep or to overwrite what is stored';

export const differ = (a: Origin, b: Origin): boolean =>
  a !== b && !(a.isExact && b.isExact) && textOf(a.stored) !== textOf(b.stored);

function set(leaves: readonly Leaf[], valueOf: (leaf: Leaf) => unknown): void {
  for (const leaf of leaves) leaf.holder[leaf.path.at(-1) ?? ''] = valueOf(leaf);
}

/** Whether `value` is `stored` but for the digits of a number, the form of a time, or the outer spaces and the case of a text. */
function isSpelling(stored: unknown, value: unknown): boolean {
  const [from, to] = [isLiteral(stored) ? Number(stored.rawJSON) : stored, jsonOf(value) ?? null];
  if (Object(from) === from || Object(to) === to) return textOf(from) === textOf(to);
  const [a = '', b = ''] = [from, to].map((each) => String(each).trim().toLowerCase());
  if (a === b || (a !== '' && b !== '' && Number(a) === Number(b))) return true;
  return /^\d{4}-\d\d-\d\dt/.test(b) && new Date(from as string).getTime() === Date.parse(to as string);
}

/** What the result was made from: the schema's output, or `kv.json()`. It may be `either` if it was rebuilt after a call of that. */
export type Source = 'schema' | 'stored' | 'either';

/** `roots` are the origins of the whole `result`. `validate` passes JSON through the schema. */
export function restore(
  result: unknown,
  roots: Origin[],
  origins: Origins,
  source: Source,
  validate: ((json: unknown) => unknown) | undefined,
): unknown {
  const [top, leaves, hidden]: [Fields, Leaf[], Leaf[]] = [{}, [], []];
  const [uses, searched] = [new Map<Origin, number>(), new Map<Place, Path>()];
  /** For each object that is not from its place, the origin that it is a copy of, if any. */
  const newcomers = new Map<Place, (Origin | undefined)[]>();

  /** Finds the origin of a value that has no mark: by equal JSON in its place, or else anywhere. */
  function search(value: unknown, place: Place, path: Path): Origin[] {
    const text = textOf(value);
    const same = place.take(text);
    if (place.left.size > 0) searched.set(place, path);
    if (same || !isContainer(jsonOf(value))) return same ? [same] : [];
    // An element that equals a sibling is an addition, and must not get the sibling's hidden fields.
    const [copied, ...twins] = same === null || source === 'stored' ? [] : (origins.byText.get(text) ?? []);
    if (copied && twins.some((twin) => differ(copied, twin))) throw new Unclear(path, HAS_TWINS);
    append(newcomers, place, copied);
    return copied ? [copied] : [];
  }

  function add(holder: Fields, value: unknown, found: Origin[], place: Place, path: Path): void {
    const [json, name, last] = [jsonOf(value), path.at(-1) ?? '', found.at(-1)];
    if (!isContainer(json) || (last && !last.parts)) {
      const origin = last?.parts ? undefined : last;
      holder[name] = origin ? origin.stored : value;
      leaves.push({ holder, path, value, origin });
      return;
    }
    for (const origin of found) uses.set(origin, (uses.get(origin) ?? 0) + 1);
    const [before, isList] = [last ? new Place(found.toReversed()) : place, Array.isArray(json)];
    const copy = (holder[name] = (isList ? [] : Object.create(null)) as Fields);
    if (isList) {
      // An element can only have replaced one that no sibling has matched, so all are matched before any is added.
      const [inner, elements] = [before.part(), Array.from(json as unknown as unknown[])];
      const owns = elements.map((each) => origins.of(each));
      for (const own of owns) for (const origin of own) inner.left.delete(origin);
      const all = owns.map((own, at) => (own.length > 0 ? own : search(elements[at], inner, path)));
      for (const [at, own] of all.entries()) add(copy, elements[at], own, inner, [...path, String(at)]);
      return;
    }
    for (const [each, part] of Object.entries(json)) {
      const [below, same] = [[...path, each], last?.parts?.get(each)];
      // This is what `search` would find for most fields, but at several times the cost.
      if (same && typeof part !== 'object' && same.text === textOf(part)) add(copy, part, [same], place, below);
      else {
        const [own, inner] = [origins.of(part), before.part(each)];
        add(copy, part, own.length > 0 ? own : search(part, inner, below), inner, below);
      }
    }
    for (const origin of found) {
      for (const each of origin.hidden.filter((one) => !Object.hasOwn(json, one))) {
        if (source === 'either') throw new Unclear([...path, each], MISSING);
        hidden.push({ holder: copy, path: [each], value: fieldOf(origin.stored, each) });
      }
    }
  }

  const whole = new Place(roots);
  add(top, result, roots.at(-1)?.parts ? roots : search(result, whole, []), whole, []);
  // Only now is it known which objects are gone, and have not merely moved.
  for (const [place, path] of searched) {
    // If the original of a copy is still there, the copy may just as well be a changed form of an object that is gone.
    const isDisplaced = newcomers.get(place)?.some((copied) => !copied || uses.get(copied) !== 1);
    for (const gone of place.left) {
      if (differ(gone, place.taken?.get(gone.text) ?? gone)) throw new Unclear(path, HAS_TWINS);
      if (isDisplaced !== true || uses.has(gone) || gone.isExact) continue;
      if (gone.hidden.length > 0) throw new Unclear(path, UNRELATED);
      if (!gone.parts && gone.stored !== null && /^[[{]/.test(gone.text ?? '')) throw new Unclear(path, REPLACED);
    }
  }
  if (validate === undefined) return top[''];
  const read = (): unknown => validate(top['']);
  const output = checkLeaves(leaves, read, source !== 'schema');
  if (hidden.length === 0) return top[''];
  // A hidden field may show in another variant of a union, or under another name. A generated default differs at each read.
  set(hidden, ({ value }) => value);
  const withHidden = textOf(read());
  if (withHidden === textOf(output) || withHidden !== textOf(read())) return top[''];
  throw new Unclear([], 'would show a stored field that the schema has hidden so far');
}

/** Stores defaults, and refuses what the schema has replaced or would convert again. Returns what the value then reads as. */
function checkLeaves(leaves: readonly Leaf[], read: () => unknown, isExempt: boolean): unknown {
  /** Writes the leaves as they were returned, unless the schema refuses that as input. Returns those that it has written. */
  function offer(some: Leaf[], maySplit: boolean): Leaf[] {
    set(some, ({ value }) => value);
    if (some.length === 0 || attempt(() => [read()])) return some;
    set(some, ({ origin }) => origin?.stored);
    // The elements of an array share a schema, so one trial serves the same field of all of them.
    const fields = new Map<string, Leaf[]>();
    for (const leaf of maySplit ? some : [])
      append(fields, `${typeof leaf.value} ${leaf.path.join().replace(/\b\d+\b/g, '')}`, leaf);
    return [...fields.values()].flatMap((field) => offer(field, false));
  }
  const isDefault = ({ origin }: Leaf): boolean => origin !== undefined && origin.stored === undefined;
  const altered = leaves.filter(
    (leaf) => isDefault(leaf) || (leaf.origin?.isExact === false && !isSpelling(leaf.origin.stored, leaf.value)),
  );
  const replaced = offer(altered, true).find((leaf) => !isDefault(leaf));
  const output = read();
  const at = (root: unknown, { path }: Leaf): unknown =>
    jsonOf(path.reduce((each, name) => fieldOf(jsonOf(each), name), root));
  // Input of another type than the output, as for `z.stringbool()`, cannot be output that was handed back.
  const converted = leaves.filter((leaf) => {
    const [given, shown] = [jsonOf(leaf.value), at(output, leaf)];
    return !isExempt && given !== shown && typeof given === typeof shown && !isSpelling(given, shown);
  });
  if (replaced) throw new Unclear(replaced.path, converted.includes(replaced) ? TWICE : REPLACED);
  if (converted.length === 0) return output;
  // Rounding and `catch` leave their own output alone, so it does not matter whether the function has computed from that.
  set(converted, (leaf) => (isDefault(leaf) ? undefined : at(output, leaf)));
  const again = attempt(read);
  const twice = converted.find((leaf) => textOf(at(again, leaf)) !== textOf(at(output, leaf)));
  if (twice) throw new Unclear(twice.path, TWICE);
  // An unchanged field that reads differently is computed from others. Its old value would look replaced at the next update.
  set(converted.filter(({ origin }) => !origin), ({ value }) => value);
  return output;
}
