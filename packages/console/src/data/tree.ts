/** Structured values as trees. Unlike `JSON.parse`, the parser keeps the digits of numbers, the order of names and repeated names. */

export type Tree =
  | string
  /** A number, a boolean or null, as it was written. */
  | { readonly literal: string }
  | { readonly items: readonly Tree[] }
  | { readonly entries: readonly Entry[] };

export type Entry = readonly [name: string, value: Tree];

/** The functions here recurse, so a value that is nested more deeply is shown as text. */
const DEPTH_MAX = 100;

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]|[^\s{}[\],:"]+/g;

const stringOf = (token: string): string =>
  token.includes('\\') ? (JSON.parse(token) as string) : token.slice(1, -1);

/** Returns undefined if the text is not JSON. */
export function parseJson(text: string): Tree | undefined {
  try {
    // The built-in parser checks the syntax, so that the tokens can be trusted.
    JSON.parse(text);
    const tokens = text.matchAll(TOKEN);
    const next = (): string => tokens.next().value?.[0] ?? '';
    const read = (token: string, depth: number): Tree => {
      if (depth > DEPTH_MAX) throw new RangeError('the value is nested too deeply');
      if (token === '[') {
        const items: Tree[] = [];
        for (let item = next(); item !== ']'; item = next()) items.push(read(item, depth + 1));
        return { items };
      }
      if (token === '{') {
        const entries: Entry[] = [];
        for (let name = next(); name !== '}'; name = next()) {
          entries.push([stringOf(name), read(next(), depth + 1)]);
        }
        return { entries };
      }
      return token.startsWith('"') ? stringOf(token) : { literal: token };
    };
    return read(next(), 0);
  } catch {
    return undefined;
  }
}

function entriesOf(tree: Tree | undefined): readonly Entry[] {
  return typeof tree === 'object' && 'entries' in tree ? tree.entries : [];
}

export function child(tree: Tree | undefined, name: string): Tree | undefined {
  return entriesOf(tree).find(([each]) => each === name)?.[1];
}

export function toJson(tree: Tree, indent = ''): string {
  if (typeof tree === 'string') return JSON.stringify(tree);
  if ('literal' in tree) return tree.literal;
  const inner = `${indent}  `;
  const [open, close, parts] =
    'items' in tree
      ? ['[', ']', tree.items.map((item) => toJson(item, inner))]
      : ['{', '}', tree.entries.map(([name, value]) => `${toJson(name)}: ${toJson(value, inner)}`)];
  if (parts.length === 0) return open + close;
  return `${open}\n${inner}${parts.join(`,\n${inner}`)}\n${indent}${close}`;
}

/** A string needs no quotes if no YAML parser could take it for syntax, a number, a date, a boolean or null. */
function yamlString(text: string): string {
  const isPlain =
    /^[a-z/_][\w./@=+:, -]*$/i.test(text) &&
    !/: |[: ]$|^(y|n|yes|no|on|off|true|false|null|e[+-]?\d+)$/i.test(text);
  return isPlain ? text : JSON.stringify(text);
}

/** Whether a literal block shows the text exactly: several printable lines, of which the first is not indented. */
const fitsBlock = (text: string): boolean =>
  /^[!-~][\n -~]*$/.test(text) && text.includes('\n') && !/\n\n$|\n +(\n|$)/.test(text);

const isNested = (tree: Tree): boolean =>
  entriesOf(tree).length > 0 ||
  (typeof tree === 'object' && 'items' in tree && tree.items.length > 0);

/** The first line is not indented, because it continues the line of a name or a dash. */
export function toYaml(tree: Tree, indent = ''): string {
  if (typeof tree === 'string') {
    if (indent === '' || !fitsBlock(tree)) return yamlString(tree);
    const lines = tree.replace(/\n$/, '').split('\n');
    return [tree.endsWith('\n') ? '|' : '|-', ...lines].join(`\n${indent}`);
  }
  if ('literal' in tree || !isNested(tree)) return toJson(tree);
  const inner = `${indent}  `;
  const parts =
    'items' in tree
      ? tree.items.map((item) => `- ${toYaml(item, inner)}`)
      : tree.entries.map(([name, value]) => {
          const separator = isNested(value) ? `\n${inner}` : ' ';
          return `${yamlString(name)}:${separator}${toYaml(value, inner)}`;
        });
  return parts.join(`\n${indent}`);
}
