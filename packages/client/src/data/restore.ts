/** Makes the JSON to store from what a function has returned, by the three rules of C12 in DESIGN.md. */
import {
  differ,
  keptInPlace,
  mayBeMoved,
  type Newcomer,
  REPLACED,
  Unclear,
  type Path,
  type Usage,
} from './identity.js';
import {
  append,
  fieldOf,
  isGuarded,
  isSpelling,
  lengthOf,
  Place,
  shownAt,
  textOf,
  type Origin,
  type Origins,
} from './origin.js';
import { refusedPaths } from './schema.js';
import { attempt, isContainer, jsonOf, strictJson, type Fields } from './strict-json.js';

/** A scalar of the new value, or an object that the schema has made as a whole. It has an `origin` if it is unchanged. */
type Leaf = Readonly<{ holder: Fields; path: Path; value: unknown; origin?: Origin | undefined }>;

export const MISSING =
  'is missing, although `json()` has shown it: spread the result of `json()` to keep it, or set it to undefined to delete it';
const TWICE = 'would be converted a second time by the schema';

function set(leaves: readonly Leaf[], valueOf: (leaf: Leaf) => unknown): void {
  for (const leaf of leaves) leaf.holder[leaf.path.at(-1) ?? ''] = valueOf(leaf);
}

/** Like `set`, and returns a function that undoes it. */
function change(leaves: readonly Leaf[], valueOf: (leaf: Leaf) => unknown): () => void {
  const before = new Map(leaves.map((leaf) => [leaf, leaf.holder[leaf.path.at(-1) ?? '']]));
  set(leaves, valueOf);
  return () => {
    set(leaves, (leaf) => before.get(leaf));
  };
}

/** What the result was made from: the schema's output, or `kv.json()`. It may be `either` if it was rebuilt after a call of that. */
export type Source = 'schema' | 'stored' | 'either';

/** Copies a new value. The copy has the stored spelling of what is unchanged, but no hidden fields yet. */
class Copier {
  readonly leaves: Leaf[] = [];
  /** The objects and arrays that have an origin, apart from the value as a whole. */
  readonly containers: Leaf[] = [];
  readonly hidden: Leaf[] = [];
  readonly #origins: Origins;
  readonly #usage: Usage;
  /** The places in which a value had to be found by its JSON, and those of them that hold a new object or array. */
  readonly #searched = new Map<Place, Path>();
  readonly #renewed = new Set<Place>();
  /** The new objects and arrays that `#refuseMovedClone` has not examined, by their paths. */
  readonly #unexamined = new Map<string, Newcomer>();

  constructor(origins: Origins, usage: Usage) {
    this.#origins = origins;
    this.#usage = usage;
  }

  /** Copies the value as a whole. It is a form of `root` even if the function has rebuilt it, unless it has another origin. */
  addRoot(holder: Fields, value: unknown, root: Origin | undefined, own: Origin[]): void {
    const place = new Place(root ? [root] : []);
    let found = own;
    for (const origin of own) this.#usage.certain.add(origin);
    if (own.length > 0) {
      // A spread of another object may be that object, or a rebuilt value that has taken its fields.
      if (root && !own.includes(root) && !this.#origins.known.has(value))
        this.#addNewcomer(value, place, []);
    } else if (root?.parts) {
      found = this.#presume(root, []);
      if (this.#origins.guarded.length > 0 && root.text !== textOf(value)) {
        this.#usage.rebuilt = root;
        this.#addNewcomer(value, place, []);
      }
    } else found = this.#search(value, place, []);
    this.#add(holder, value, found, place, []);
  }

  /** Refuses a value that may have been computed from one that the schema has replaced, as in an append to the `[]` of `catch`. */
  checkReplaced(): void {
    for (const [place, path] of this.#searched) {
      for (const gone of place.left) {
        if (!gone.isConverted || this.#usage.certain.has(gone)) continue;
        const hasTwin = differ(gone, place.taken?.get(gone.text) ?? gone);
        const isExtended = !gone.parts && this.#renewed.has(place) && /^[[{]/.test(gone.text ?? '');
        if (hasTwin || isExtended) throw new Unclear(path, REPLACED);
      }
    }
  }

  /** Returns the origins that a reference or a mark proves. */
  #recognize(value: unknown): Origin[] {
    const own = this.#origins.of(value);
    for (const origin of own)
      if (origin.hidden.length > 0 || origin.isConverted) this.#usage.certain.add(origin);
    return own;
  }

  /** Finds the origin of any other value by equal JSON in its place. */
  #search(value: unknown, place: Place, path: Path): Origin[] {
    const isObject = isContainer(jsonOf(value));
    const same =
      place.left.size === 0 || (isObject && place.isShared && place.hides)
        ? undefined
        : place.take(textOf(value));
    if (place.left.size > 0) this.#searched.set(place, path);
    if (same) return this.#presume(same, path);
    if (isObject) this.#addNewcomer(value, place, path);
    return [];
  }

  #presume(origin: Origin, path: Path): Origin[] {
    if (origin.hides) this.#refuseMovedClone(path);
    if (isGuarded(origin)) this.#usage.presumed.set(origin, path);
    return [origin];
  }

  /** A place proves nothing inside a new object that may have come from elsewhere, as after a swap of two clones with equal children. */
  #refuseMovedClone(path: Path): void {
    for (const at of path.keys()) {
      const above = JSON.stringify(path.slice(0, at));
      const parent = this.#unexamined.get(above);
      this.#unexamined.delete(above);
      if (parent && this.#origins.hiding.some((origin) => mayBeMoved(parent, origin, false)))
        throw new Unclear(path, 'may be unchanged, or part of a clone that has moved here', true);
    }
  }

  #addNewcomer(value: unknown, place: Place, path: Path): void {
    this.#renewed.add(place);
    const json = jsonOf(value);
    // The fields are copied because the function of `stm` may go on to change the object.
    const fields = (Array.isArray(json) ? json : { ...(json as Fields) }) as Fields;
    if (this.#origins.guarded.length === 0) return;
    const newcomer = { fields, path, place };
    this.#usage.newcomers.push(newcomer);
    this.#unexamined.set(JSON.stringify(path), newcomer);
  }

  #add(holder: Fields, value: unknown, found: Origin[], place: Place, path: Path): void {
    const json = jsonOf(value);
    const name = path.at(-1) ?? '';
    const last = found.at(-1);
    if (found.some((origin) => this.#origins.misplaced.has(origin)))
      throw new Unclear(path, 'may have been moved by the schema, as by a sort');
    if (!isContainer(json) || (last && !last.parts)) {
      const origin = last?.parts ? undefined : last;
      holder[name] = origin ? origin.stored : value;
      this.leaves.push({ holder, path, value, origin });
      return;
    }
    if (last && path.length > 0) this.containers.push({ holder, path, value, origin: last });
    const before = last ? new Place(found.toReversed()) : place;
    const copy = (holder[name] = (Array.isArray(json) ? [] : Object.create(null)) as Fields);
    if (Array.isArray(json)) this.#addElements(copy, Array.from(json as unknown[]), before, path);
    else this.#addFields(copy, json, found, before, path);
  }

  #addElements(copy: Fields, elements: unknown[], before: Place, path: Path): void {
    // An element can only have replaced one that no sibling has matched, so all are matched before any is added.
    const place = before.part();
    const known = elements.map((element) => this.#recognize(element));
    for (const own of known) for (const origin of own) place.left.delete(origin);
    const kept = place.hides && !before.isShared ? keptInPlace(elements, known, place) : [];
    for (const origin of kept) place.left.delete(origin);
    const matched = known.map((own, at) => {
      const below = [...path, String(at)];
      const same = kept[at];
      if (own.length > 0) return { found: own, below };
      return {
        found: same ? this.#presume(same, below) : this.#search(elements[at], place, below),
        below,
      };
    });
    for (const [at, { found, below }] of matched.entries())
      this.#add(copy, elements[at], found, place, below);
  }

  #addFields(copy: Fields, json: Fields, found: Origin[], before: Place, path: Path): void {
    const parts = found.at(-1)?.parts;
    for (const name of Object.keys(json)) {
      const value = json[name];
      const below = [...path, name];
      const same = parts?.get(name);
      // This is what `#search` would find for most fields, but at several times the cost.
      if (same && typeof value !== 'object' && same.text === textOf(value))
        this.#add(copy, value, [same], before, below);
      else {
        const own = this.#recognize(value);
        const place = own.length > 0 ? before : before.part(name);
        this.#add(
          copy,
          value,
          own.length > 0 ? own : this.#search(value, place, below),
          place,
          below,
        );
      }
    }
    for (const { hidden, stored } of found)
      for (const name of hidden)
        if (!Object.hasOwn(json, name))
          this.hidden.push({ holder: copy, path: [...path, name], value: fieldOf(stored, name) });
  }
}

/** What `restore` needs to know about a result. */
export interface Context {
  readonly origins: Origins;
  /** The origin of the value that the result replaces or was read as. */
  readonly root: Origin | undefined;
  /** The origins that a reference or a mark of the result proves. */
  readonly own: Origin[];
  readonly source: Source;
  /** Passes JSON through the schema. */
  readonly validate: ((json: unknown) => unknown) | undefined;
}

/** Returns the JSON to store, and records in `usage` what has become of the guarded origins. */
export function restore(
  result: unknown,
  { origins, root, own, source, validate }: Context,
  usage: Usage,
): unknown {
  const top: Fields = {};
  const copier = new Copier(origins, usage);
  copier.addRoot(top, result, root, own);
  copier.checkReplaced();
  const { leaves, containers, hidden } = copier;
  if (source === 'either' && hidden[0]) throw new Unclear(hidden[0].path, MISSING, true);
  if (validate === undefined) return top[''];
  const read = (): unknown => validate(top['']);
  refuseCaught(leaves, read);
  if (hidden.length > 0 && !leaves.some(isAltered)) {
    // Usually the complete value reads as exactly what the function has returned, and then one validation is enough.
    set(hidden, ({ value }) => value);
    if (attempt(() => strictJson(read(), true) === strictJson(result, true)) === true)
      return top[''];
    set(hidden, () => undefined);
  }
  const output = checkLeaves(leaves, read, source !== 'schema');
  if (source === 'schema') updateComputed(top[''], [...leaves, ...containers], read, output);
  if (hidden.length === 0) return top[''];
  // A hidden field may show in another variant of a union, or under another name. A generated default differs at each read.
  set(hidden, ({ value }) => value);
  const withHidden = textOf(read());
  if (withHidden === textOf(output) || withHidden !== textOf(read())) return top[''];
  const names = new Set(hidden.map(({ path }) => path.at(-1)));
  throw new Unclear(
    [],
    `would show a stored field that the schema has hidden so far (hidden: "${[...names].join('", "')}")`,
    true,
  );
}

/** A stored null counts as an omitted field, because Go writes it for an empty slice, and nothing is lost with it. */
const isDefault = ({ origin, value }: Leaf): boolean =>
  origin !== undefined &&
  (origin.stored === undefined || (origin.stored === null && !isSpelling(null, value)));

const isAltered = (leaf: Leaf): boolean => isDefault(leaf) || leaf.origin?.isConverted === true;

/** Returns what to store for a leaf that reads differently. A default stays omitted, because the schema may refuse it as input. */
const asRead = (output: unknown, leaf: Leaf): unknown =>
  isDefault(leaf) ? leaf.origin?.stored : shownAt(output, leaf);

/** The elements of an array share a schema, so one trial serves the same field of all of them. */
function byField(leaves: readonly Leaf[]): Leaf[][] {
  const fields = new Map<string, Leaf[]>();
  for (const leaf of leaves)
    append(fields, `${typeof leaf.value} ${leaf.path.join().replace(/\b\d+\b/g, '')}`, leaf);
  return [...fields.values()];
}

/**
 * Tries other values for the leaves, and yields the groups in which the schema accepts them, with its output. The other leaves get their
 * stored values back. Each trial validates the whole value, so the leaves that an error names get no trial of their own.
 */
function* accepted(
  leaves: readonly Leaf[],
  valueOf: (leaf: Leaf) => unknown,
  read: () => unknown,
): Generator<readonly [some: readonly Leaf[], output: unknown]> {
  const named = new Set<string>();
  function trial(some: readonly Leaf[]): [readonly Leaf[], unknown] | undefined {
    set(some, valueOf);
    try {
      return [some, some.length > 0 ? read() : undefined];
    } catch (error) {
      for (const path of refusedPaths(error)) named.add(path.join('\0'));
      set(some, ({ origin }) => origin?.stored);
      return undefined;
    }
  }
  const all = trial(leaves);
  const rest = all ? [] : leaves.filter(({ path }) => !named.has(path.join('\0')));
  const together = all ?? (rest.length < leaves.length ? trial(rest) : undefined);
  if (together) yield together;
  for (const field of together ? [] : byField(rest)) {
    const result = trial(field);
    if (result) yield result;
  }
}

/** Refuses a value of `catch` that looks like a spelling, as `user` does for `USER`. Such a field reads the same whatever is stored. */
function refuseCaught(leaves: readonly Leaf[], read: () => unknown): void {
  const respelled = leaves.filter(
    ({ origin, value }) =>
      typeof value === 'string' &&
      typeof origin?.stored === 'string' &&
      !origin.isExact &&
      !origin.isConverted,
  );
  for (const [field, output] of accepted(respelled, () => '\0', read)) {
    set(field, ({ origin }) => origin?.stored);
    const caught = field.find((leaf) => shownAt(output, leaf) === leaf.value);
    if (caught) throw new Unclear(caught.path, REPLACED);
  }
}

/** Stores defaults, and refuses what the schema has replaced or would convert again. Returns what the value then reads as. */
function checkLeaves(leaves: readonly Leaf[], read: () => unknown, isExempt: boolean): unknown {
  // The leaves are written as they were returned, unless the schema refuses that as input.
  const written = [...accepted(leaves.filter(isAltered), ({ value }) => value, read)];
  const replaced = written.flatMap(([some]) => some).find((leaf) => !isDefault(leaf));
  const output = read();
  // Input of another type than the output, as for `z.stringbool()`, cannot be output that was handed back.
  const converted = leaves.filter((leaf) => {
    const [given, shown] = [jsonOf(leaf.value), shownAt(output, leaf)];
    return (
      !isExempt && given !== shown && typeof given === typeof shown && !isSpelling(given, shown)
    );
  });
  if (replaced) throw new Unclear(replaced.path, converted.includes(replaced) ? TWICE : REPLACED);
  if (converted.length === 0) return output;
  // Rounding and `catch` leave their own output alone, so it does not matter whether the function has computed from that.
  const undo = change(converted, (leaf) => asRead(output, leaf));
  const again = attempt(read);
  const twice = converted.find(
    (leaf) => textOf(shownAt(again, leaf)) !== textOf(shownAt(output, leaf)),
  );
  if (twice) throw new Unclear(twice.path, TWICE);
  undo();
  return output;
}

/**
 * Stores the fields that the schema computes from others as they now read, or they would look replaced at the next update. An unchanged
 * field also reads differently if the schema sorts or filters an array, so the schema must prove that it ignores the field.
 */
function updateComputed(
  json: unknown,
  fields: readonly Leaf[],
  read: () => unknown,
  output: unknown,
): void {
  const isInPlace = ({ path }: Leaf): boolean =>
    path.every((_, at) => {
      const above = { path: path.slice(0, at) };
      return lengthOf(shownAt(json, above)) === lengthOf(shownAt(output, above));
    });
  const stale = fields.filter(
    (field) =>
      field.origin !== undefined &&
      field.origin.text !== textOf(shownAt(output, field)) &&
      field.origin.text === textOf(field.value) &&
      isInPlace(field),
  );
  if (stale.length === 0) return;
  const undo = change(stale, () => undefined);
  const without = attempt(read);
  if (stale.every((field) => textOf(shownAt(without, field)) === textOf(shownAt(output, field))))
    set(stale, (field) => asRead(output, field));
  else undo();
}
