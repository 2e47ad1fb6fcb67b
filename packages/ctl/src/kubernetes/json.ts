/** JSON with exact 64-bit integers, which `JSON.parse` would round. */

/** An integer is a `bigint` only if a `number` cannot hold it exactly. */
export type Json = null | boolean | number | bigint | string | readonly Json[] | JsonObject;

export interface JsonObject {
  readonly [name: string]: Json | undefined;
}

/** Names of fields, keys of maps, and positions in lists, as in `['spec', 'ports', 0, 'nodePort']`. */
export type Path = readonly (string | number)[];

/** The decoders recurse, so they refuse a value that is nested more deeply. */
export const DEPTH_MAX = 200;

/** Matches the tokens of valid JSON, except for commas and colons. */
export const TOKEN: RegExp = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]|[^\s{}[\],:"]+/g;

export const isList = (json: Json | undefined): json is readonly Json[] => Array.isArray(json);

export const isObject = (json: Json | undefined): json is JsonObject =>
  typeof json === 'object' && json !== null && !isList(json);

export const integerOf = (value: bigint): number | bigint =>
  Number.isSafeInteger(Number(value)) ? Number(value) : value;

/** Returns undefined if there is nothing at the path. */
export function fieldAt(json: Json | undefined, path: Path): Json | undefined {
  return path.reduce((parent, step) => {
    if (typeof step === 'number') return isList(parent) ? parent[step] : undefined;
    return isObject(parent) && Object.hasOwn(parent, step) ? parent[step] : undefined;
  }, json);
}

/** Throws if the text is not JSON, or is nested too deeply. */
export function parseJson(text: string): Json {
  // The built-in parser checks the syntax, so that the tokens can be trusted.
  JSON.parse(text);
  const tokens = text.matchAll(TOKEN);
  const next = (): string => tokens.next().value?.[0] ?? '';
  const read = (token: string, depth: number): Json => {
    if (depth > DEPTH_MAX) throw new RangeError('the value is nested too deeply');
    if (token === '[') {
      const items: Json[] = [];
      for (let item = next(); item !== ']'; item = next()) items.push(read(item, depth + 1));
      return items;
    }
    if (token === '{') {
      const entries: [string, Json][] = [];
      for (let name = next(); name !== '}'; name = next()) {
        entries.push([JSON.parse(name) as string, read(next(), depth + 1)]);
      }
      return Object.fromEntries(entries);
    }
    return /^-?\d{16,20}$/.test(token) ? integerOf(BigInt(token)) : (JSON.parse(token) as Json);
  };
  return read(next(), 0);
}

/** Writes JSON without white space. Unlike `JSON.stringify`, it accepts a `bigint`. */
export function jsonText(json: Json): string {
  if (isList(json)) return `[${json.map(jsonText).join(',')}]`;
  if (!isObject(json)) return typeof json === 'bigint' ? String(json) : JSON.stringify(json);
  const members = Object.entries(json).flatMap(([name, value]) =>
    value === undefined ? [] : [`${JSON.stringify(name)}:${jsonText(value)}`],
  );
  return `{${members.join(',')}}`;
}

/** Builds an object with its names in the order in which kubectl prints them. */
export const sortedObject = (
  entries: readonly (readonly [string, Json | undefined])[],
): JsonObject => Object.fromEntries(entries.toSorted(([a], [b]) => Number(a > b) - Number(a < b)));
