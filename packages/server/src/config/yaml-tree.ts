/** Parses the configuration file into a tree in which every value carries its line number. */
import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';
import type { Document, Scalar as ScalarNode, YAMLMap } from 'yaml';
import { scalarOf, type Scalar } from './yaml-scalar.js';
import { YamlProblem } from './yaml-text.js';

const require = createRequire(import.meta.url);
/** Loads the YAML library on first use, because most members have no configuration file. */
const library = (): typeof Yaml => require('yaml') as typeof Yaml;

export type Tree = { readonly line: number } & (
  | {
      readonly type: 'scalar';
      readonly value: Scalar;
      /** The text of the scalar before it was interpreted. */
      readonly source: string;
    }
  | { readonly type: 'list'; readonly items: readonly Tree[] }
  | { readonly type: 'map'; readonly entries: readonly Entry[] }
);

export interface Entry {
  readonly key: string;
  readonly line: number;
  readonly value: Tree;
}

/**
 * These limits stop a "billion laughs" file, whose nested aliases would expand until memory runs out. No real
 * configuration comes near them.
 */
const ALIASES_MAX = 10;
const DEPTH_MAX = 20;

export interface ParsedYaml {
  /** Undefined if the file has no content. */
  readonly tree: Tree | undefined;
  /** The line at which a second YAML document begins, if there is one. Only the first document is read. */
  readonly ignoredFrom: number | undefined;
  /** The entries of the later documents, and the mappings that a repeated key has replaced as a whole. */
  readonly ignoredEntries: readonly Entry[];
  readonly repeated: readonly RepeatedKey[];
}

/** A key that appears twice in one mapping. etcd accepts that, so it causes only a warning. */
export interface RepeatedKey {
  readonly key: string;
  readonly line: number;
  /** The line of the key's previous occurrence. */
  readonly before: number;
}

export function parseYaml(text: string): ParsedYaml | YamlProblem {
  const { LineCounter, parseDocument, visit } = library();
  const lines = new LineCounter();
  // The failsafe schema leaves every scalar a string, so that `scalarOf` can interpret it by etcd's rules.
  const document = parseDocument(text, {
    lineCounter: lines,
    schema: 'failsafe',
    uniqueKeys: false,
  });
  const lineOf = (at: number): number => lines.linePos(at).line;
  const isFurther = ({ code }: { readonly code: string }): boolean => code === 'MULTIPLE_DOCS';
  const syntax = document.errors.find((error) => !isFurther(error));
  if (syntax !== undefined) {
    const what = syntax.message.split('\n')[0]?.replace(/ at line .*$/, '') ?? '';
    return new YamlProblem(what, lineOf(syntax.pos[0]), hintFor(text, lineOf(syntax.pos[0])));
  }
  let aliases = 0;
  visit(document, {
    Alias() {
      aliases++;
    },
  });
  if (aliases > ALIASES_MAX) return new YamlProblem('document contains excessive aliasing');
  const further = document.errors.find(isFurther);
  try {
    const { contents } = document;
    const reader = new Reader(document, lineOf);
    const tree = contents === null ? undefined : reader.tree(contents, 0);
    return {
      tree,
      ignoredFrom: further === undefined ? undefined : lineOf(further.pos[0]),
      ignoredEntries: [...reader.replaced, ...(further === undefined ? [] : laterEntries(text))],
      repeated: reader.repeated,
    };
  } catch (error) {
    if (error instanceof Stop) return error.problem;
    throw error;
  }
}

/** etcd never reads the later documents, so a mistake in them is no error. Aliases are not expanded there. */
function laterEntries(text: string): readonly Entry[] {
  const { parseAllDocuments, visit } = library();
  const documents = parseAllDocuments(text, { schema: 'failsafe', uniqueKeys: false });
  return documents.slice(1).flatMap((document) => {
    visit(document, { Alias: () => visit.REMOVE });
    try {
      const tree = new Reader(document, () => 0).tree(document.contents, 0);
      return tree.type === 'map' ? tree.entries : [];
    } catch (error) {
      if (error instanceof Stop) return [];
      throw error;
    }
  });
}

/**
 * Suggests quotes if the value on this line starts with a character that is special in YAML, which is the most common
 * syntax error.
 */
function hintFor(text: string, line: number): string | undefined {
  const [, value = ''] =
    /^[^:#]+:\s+([*&!%@`{[|>?-].*)$/.exec(text.split('\n')[line - 1] ?? '') ?? [];
  return value === '' ? undefined : `put the value into quotes: ${JSON.stringify(value.trim())}`;
}

class Stop extends Error {
  readonly problem: YamlProblem;

  constructor(problem: YamlProblem) {
    super(problem.what);
    this.problem = problem;
  }
}

const CORE = 'tag:yaml.org,2002:';

class Reader {
  readonly repeated: RepeatedKey[] = [];
  readonly replaced: Entry[] = [];
  readonly #yaml = library();
  readonly #document: Document;
  readonly #lineOf: (at: number) => number;

  constructor(document: Document, lineOf: (at: number) => number) {
    this.#document = document;
    this.#lineOf = lineOf;
  }

  tree(node: unknown, depth: number): Tree {
    if (depth > DEPTH_MAX) throw new Stop(new YamlProblem('document is nested too deeply'));
    if (this.#yaml.isAlias(node)) return this.tree(this.#target(node), depth + 1);
    if (this.#yaml.isMap(node)) {
      const line = this.#line(node);
      return { type: 'map', line, entries: this.#entries(node, depth) };
    }
    if (this.#yaml.isSeq(node)) {
      const items = node.items.map((item) => this.tree(item, depth + 1));
      return { type: 'list', line: this.#line(node), items };
    }
    if (this.#yaml.isScalar(node)) return this.#scalar(node);
    return { type: 'scalar', line: 1, value: null, source: '' };
  }

  #line(node: { readonly range?: readonly [number, number, number] | null | undefined }): number {
    return this.#lineOf(node.range?.[0] ?? 0);
  }

  #target(node: {
    readonly source: string;
    readonly range?: [number, number, number] | null;
  }): unknown {
    const { source } = node;
    const found = this.#yaml.isAlias(node) ? node.resolve(this.#document) : undefined;
    if (found !== undefined) return found;
    const isName = /^[\w-]+$/.test(source);
    const what = isName
      ? `unknown anchor '${source}' referenced`
      : 'did not find expected alphabetic or numeric character';
    const hint = `* refers to another value; for the character itself write it in quotes: "*${source}"`;
    throw new Stop(new YamlProblem(what, this.#line(node), hint));
  }

  #scalar(node: ScalarNode): Tree {
    const line = this.#line(node);
    const source = typeof node.value === 'string' ? node.value : '';
    const tag = node.tag ?? '';
    const isText = (node.type !== 'PLAIN' && tag === '') || tag === `${CORE}str`;
    if (isText) return { type: 'scalar', line, value: source, source };
    if (tag === '' || ['int', 'float', 'bool', 'null'].includes(tag.slice(CORE.length))) {
      const value = scalarOf(source);
      if (tag === `${CORE}null` && value !== null) {
        throw new Stop(new YamlProblem(`${source} is not null`, line, 'remove the tag'));
      }
      if (typeof value !== 'number' || Number.isFinite(value)) {
        return { type: 'scalar', line, value, source };
      }
      throw new Stop(new YamlProblem(`unsupported value: ${source}`, line, 'write a number'));
    }
    const hint = 'remove the tag: nothing in this file needs one';
    throw new Stop(new YamlProblem(`Unresolved tag: ${tag}`, line, hint));
  }

  /**
   * Returns the entries of a mapping in the order in which they must be applied: those merged by `<<` first, then its
   * own. Of two equal keys, the later one replaces the earlier.
   */
  #entries(map: YAMLMap, depth: number): readonly Entry[] {
    const merged: Entry[] = [];
    const own = new Map<string, Entry>();
    const lines = new Map<string, number>();
    for (const { key, value } of map.items) {
      const name = this.tree(key, depth + 1);
      const tree = value === null ? { ...NOTHING, line: name.line } : this.tree(value, depth + 1);
      if (name.type !== 'scalar') {
        throw new Stop(
          new YamlProblem('invalid map key', name.line, 'keys are the names of flags'),
        );
      }
      const { source, line } = name;
      if (source === '<<') {
        merged.push(...this.#merged(tree));
        continue;
      }
      const folded = source.toLowerCase();
      const before = lines.get(folded);
      if (before !== undefined) this.repeated.push({ key: source, line, before });
      lines.set(folded, line);
      const earlier = own.get(source);
      if (earlier?.value.type === 'map') this.replaced.push(earlier);
      own.set(source, { key: source, line, value: tree });
    }
    const others = merged.filter(({ key }) => !lines.has(key.toLowerCase()));
    const entries = [...own.values()];
    // Keys are case-insensitive. If a key appears in two spellings, etcd applies them in byte order, so the greater
    // spelling wins.
    if (own.size > lines.size) entries.sort((a, b) => (a.key < b.key ? -1 : 1));
    return [...others, ...entries];
  }

  #merged(tree: Tree): readonly Entry[] {
    if (tree.type === 'map') return tree.entries;
    if (tree.type === 'list') return tree.items.flatMap((item) => this.#merged(item));
    const what = 'map merge requires map or sequence of maps as the value';
    throw new Stop(new YamlProblem(what, tree.line));
  }
}

const NOTHING = { type: 'scalar', value: null, source: '' } as const;
