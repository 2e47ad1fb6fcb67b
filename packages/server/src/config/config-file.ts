/**
 * Reads the configuration file into the settings. Its keys are named like the flags, and a few are nested. A value of
 * the wrong type is reported with etcd's message, plus the line number and a hint.
 */
import { nearestFlag } from './arguments.js';
import { fileKeyOf, type FlagSpec } from './flags/flag-spec.js';
import { FORMER_BY_KEY } from './flags/former.js';
import { ALL_FLAGS } from './flags/table.js';
import { goType, SECTION_TYPES, wrongTypeHint, wrongTypeText } from './go-types.js';
import type { IgnoredSetting } from './ignored-settings.js';
import type { Note, Problem } from './report.js';
import { asSet } from './settings.js';
import type { Settings } from './settings.js';
import { YamlProblem, yamlText } from './yaml-text.js';
import { parseYaml } from './yaml-tree.js';
import type { Entry, Tree } from './yaml-tree.js';

/**
 * Keys that etcd reads and that are silently ignored here: the client listener never compares a certificate with the
 * client's address, the messages of discovery are too small to need size limits, and there is no v2 proxy to fall back
 * to.
 */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set([
  'client-transport-security.skip-client-san-verification',
  'discovery-config.client.max-request-bytes',
  'discovery-config.client.max-recv-bytes',
  'discovery-fallback',
]);

const FLAG_BY_KEY: ReadonlyMap<string, FlagSpec> = new Map(
  ALL_FLAGS.filter((flag) => fileKeyOf(flag) !== '').map((flag) => [fileKeyOf(flag), flag]),
);

/** The paths of the keys that contain nested keys, such as `discovery-config.client`. */
const SECTIONS: ReadonlySet<string> = new Set(
  [...FLAG_BY_KEY.keys(), ...WITHOUT_EFFECT].flatMap((path) => {
    const parts = path.split('.');
    return parts.slice(1).map((_, index) => parts.slice(0, index + 1).join('.'));
  }),
);

export interface Outcome {
  readonly notes: Note[];
  readonly problems: Problem[];
  readonly ignoredKeys: IgnoredSetting[];
}

/** Fills `settings` from the file at `path`. */
export function applyConfigFile(
  path: string,
  bytes: Uint8Array,
  settings: Settings,
  outcome: Outcome,
): void {
  const text = yamlText(bytes);
  const found = text instanceof YamlProblem ? text : parseYaml(text);
  if (found instanceof YamlProblem) {
    const { what, line, hint } = typeof text === 'string' ? withoutPassword(found, text) : found;
    const error =
      line === undefined
        ? `yaml: ${what}`
        : `error converting YAML to JSON: yaml: line ${line.toString()}: ${what}`;
    outcome.problems.push({ type: 'invalid', error, fields: { file: path, line, hint } });
    return;
  }
  const { tree, ignoredFrom, ignoredEntries, repeated } = found;
  outcome.ignoredKeys.push(...ignoredEntries.flatMap(({ key, value }) => settingsIn(key, value)));
  if (ignoredFrom !== undefined) {
    const message = 'only the first document of the configuration file is read';
    const fields = { path, 'ignored-from-line': ignoredFrom };
    outcome.notes.push({ level: 'warn', message, fields });
  }
  for (const { key, line, before } of repeated) {
    const message = 'a key is in the configuration file twice';
    outcome.notes.push({
      level: 'warn',
      message,
      fields: { path, key, line, 'line-before': before },
    });
  }
  if (tree === undefined || isNull(tree)) return;
  const reader = new FileReader(path, settings, outcome);
  if (tree.type === 'map') reader.section(tree.entries, '');
  else reader.wrongType(tree, '', 'embed.configYAML');
}

/** The parser quotes what it cannot read, and a generated password may well begin with `*`, `!` or `|`. */
function withoutPassword(problem: YamlProblem, text: string): YamlProblem {
  const source = text.split('\n')[(problem.line ?? 0) - 1] ?? '';
  if (!/password["']?\s*:\s+[*!&|>@%`"'[{]/i.test(source)) return problem;
  return new YamlProblem(
    'the line with a password is not valid',
    problem.line,
    'check its indentation, and put the password into single quotes',
  );
}

const isNull = (tree: Tree): boolean => tree.type === 'scalar' && tree.value === null;

/** Lists the texts and the true switches below an ignored key, each with the path of its own key. */
function settingsIn(path: string, tree: Tree): readonly IgnoredSetting[] {
  if (tree.type === 'list') return tree.items.flatMap((item) => settingsIn(path, item));
  if (tree.type === 'map') {
    return tree.entries.flatMap(({ key, value }) => settingsIn(`${path}.${key}`, value));
  }
  if (tree.value === true) return [[path, ['true']]];
  return typeof tree.value === 'string' && tree.value !== '' ? [[path, [tree.value]]] : [];
}

class FileReader {
  readonly #path: string;
  readonly #settings: Settings;
  readonly #outcome: Outcome;

  constructor(path: string, settings: Settings, outcome: Outcome) {
    this.#path = path;
    this.#settings = settings;
    this.#outcome = outcome;
  }

  /** Reads the entries of one mapping. Keys are case-insensitive, as in Go's JSON decoder. */
  section(entries: readonly Entry[], prefix: string): void {
    for (const { key, value, line } of entries) {
      const path = prefix + key.toLowerCase();
      const flag = FLAG_BY_KEY.get(path);
      const former = FORMER_BY_KEY.get(path);
      if (isNull(value)) continue;
      if (SECTIONS.has(path)) {
        if (value.type === 'map') this.section(value.entries, `${path}.`);
        else this.wrongType(value, path, SECTION_TYPES[path] ?? 'object');
      } else if (flag !== undefined) {
        this.#value(flag, value);
      } else if (former !== undefined) {
        this.#former(former, value);
      } else if (!WITHOUT_EFFECT.has(path)) {
        // etcd ignores unknown keys silently. We warn, because a mistyped key leaves its setting at a default that the
        // operator did not choose.
        this.#outcome.ignoredKeys.push(...settingsIn(prefix + key, value));
        const near = nearestFlag(path, FLAG_BY_KEY.keys());
        this.#outcome.notes.push({
          level: 'warn',
          message: 'unrecognized key in configuration file',
          fields: { key: prefix + key, line, ...(near && { hint: `did you mean ${near}?` }) },
        });
      }
    }
  }

  wrongType(tree: Tree, path: string, type: string): void {
    const flag = FLAG_BY_KEY.get(path);
    const hint = flag?.isSecret === true ? 'put it into quotes' : wrongTypeHint(tree, type);
    this.#invalid(wrongTypeText(tree, path, type), tree, { hint });
  }

  #invalid(error: string, { line }: Tree, { hint }: { readonly hint?: string } = {}): void {
    const fields = { file: this.#path, line, ...(hint === undefined ? {} : { hint }) };
    this.#outcome.problems.push({ type: 'invalid', error, fields });
  }

  #value(flag: FlagSpec, tree: Tree): void {
    if ((flag.type === 'list' || flag.type === 'set') && flag.isTextInFile !== true) {
      this.#list(flag, tree);
      return;
    }
    const text = textOf(flag, tree);
    if (text === undefined) this.wrongType(tree, fileKeyOf(flag), goType(flag));
    else this.#text(flag, text, tree);
  }

  #former(flag: FlagSpec, tree: Tree): void {
    const text = textOf(flag, tree);
    if (text === undefined || this.#settings.set(flag, text) !== undefined) {
      this.wrongType(tree, fileKeyOf(flag), goType(flag));
    }
  }

  #list(flag: FlagSpec, tree: Tree): void {
    // Our own lists may be written as a text, but not as an empty one: a template whose variable is not set must not turn encryption off.
    const text = flag.isOwn === true && flag.takesLines === true ? textOf(flag, tree) : undefined;
    if (text !== undefined && text !== '') {
      this.#settings.setList(flag, [text]);
      return;
    }
    if (tree.type !== 'list') {
      this.wrongType(tree, fileKeyOf(flag), '[]string');
      return;
    }
    const items: string[] = [];
    for (const item of tree.items) {
      if (item.type !== 'scalar' || typeof item.value !== 'string') {
        this.wrongType(item, fileKeyOf(flag), 'string');
        return;
      }
      items.push(item.value);
    }
    this.#settings.setList(flag, flag.type === 'set' ? asSet(items) : items);
  }

  #text(flag: FlagSpec, text: string, tree: Tree): void {
    const settings = this.#settings;
    // When etcd reads the file, it checks neither CORS origins nor flags with a fixed set of values, such as
    // `initial-cluster-state`. Validation rejects a bad cluster state later, and a bad origin never matches.
    if (flag.type === 'choice') {
      settings.setText(flag, text === '' ? flag.default : text);
      return;
    }
    if (flag.type === 'origins') {
      settings.setList(flag, asSet(text === '' ? [] : text.split(',')));
      return;
    }
    const reason = settings.set(flag, text);
    if (reason === undefined) return;
    if (flag.type === 'urls') {
      // etcd's message for `advertise-client-urls` names the wrong key, and ours must be the same.
      const key = flag.name === 'advertise-client-urls' ? 'advertise-peer-urls' : flag.name;
      const error = `unexpected error setting up ${key}: ${reason}`;
      this.#outcome.problems.push({ type: 'printed', text: error });
    } else if (tree.type === 'scalar' && typeof tree.value === 'bigint') {
      this.wrongType(tree, fileKeyOf(flag), goType(flag));
    } else {
      this.#invalid(reason, tree);
    }
  }
}

/**
 * Returns a YAML value as it would be written on the command line, or undefined if its YAML type does not fit the flag.
 */
function textOf(flag: FlagSpec, tree: Tree): string | undefined {
  if (tree.type !== 'scalar') return undefined;
  const { value } = tree;
  switch (flag.type) {
    case 'bool':
      return typeof value === 'boolean' ? String(value) : undefined;
    case 'int':
    case 'uint':
    case 'u32':
    case 'u64':
    case 'i64':
      return typeof value === 'bigint' ? value.toString() : undefined;
    case 'duration':
      // etcd refuses a unit in its own keys, and a file that has only those must keep working with etcd.
      if (typeof value === 'string' && flag.isOwn === true) return value;
      return typeof value === 'bigint' ? `${value.toString()}ns` : undefined;
    case 'string':
    case 'urls':
    case 'origins':
    case 'list':
    case 'set':
    case 'choice':
    case 'phase':
    case 'gates':
      return typeof value === 'string' ? value : undefined;
  }
}
