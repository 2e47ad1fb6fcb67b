/** The workspace as the tidy tests see it: its packages, their source files, and each file's syntax tree. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { NESTED_PACKAGES } from '../../../scripts/workspace-state.mjs';

export const root: string = join(dirname(fileURLToPath(import.meta.url)), '..', '..', '..');

export interface Manifest {
  readonly name: string;
  readonly description?: string;
  readonly private?: boolean;
  readonly publishConfig?: Readonly<Record<string, unknown>>;
  readonly exports?: unknown;
  readonly bin?: unknown;
  readonly browser?: unknown;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
}

export interface WorkspacePackage {
  /** Relative to the root: `packages/raft`. */
  readonly dir: string;
  readonly manifest: Manifest;
}

/** The packages that ship only a bundle. What their source imports is in that bundle, so they have only development dependencies. */
export const BUNDLED: readonly string[] = ['@kv/console'];

export interface SourceFile {
  /** Relative to the root, with forward slashes. */
  readonly path: string;
  readonly text: string;
  readonly lineCount: number;
  readonly isTest: boolean;
  readonly syntax: ts.SourceFile;
}

const ignoredDirs = new Set(['node_modules', 'dist', 'gen', 'test-results', '.turbo', 'testdata']);

function* pathsBelow(dir: string): Generator<string> {
  if (!existsSync(dir)) return;
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    if (ignoredDirs.has(entry.name)) continue;
    const path = join(dir, entry.name);
    if (!entry.isDirectory()) yield path;
    else if (!NESTED_PACKAGES.some((nested) => path === join(root, nested)))
      yield* pathsBelow(path);
  }
}

/** Returns the product's packages, the simulator, and those in the folders `more`. */
export function readPackages(more: readonly string[] = []): WorkspacePackage[] {
  const groups = ['packages', 'apps'].flatMap((group) =>
    readdirSync(join(root, group)).map((name) => `${group}/${name}`),
  );
  return ['proto', ...groups, 'tests/simulator', ...more]
    .filter((dir) => existsSync(join(root, dir, 'package.json')))
    .map((dir) => ({
      dir,
      manifest: JSON.parse(readFileSync(join(root, dir, 'package.json'), 'utf8')) as Manifest,
    }));
}

/** No test looks into doc comments or at the parent of a node, and leaving both out saves much of the time. */
const PARSING: ts.CreateSourceFileOptions = {
  languageVersion: ts.ScriptTarget.ES2022,
  jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
};

const filesKnown = new Map<string, SourceFile>();

/** Returns the file at a path relative to the root. Each is parsed once, as all of them take seconds. */
export function parseFile(path: string): SourceFile {
  const known = filesKnown.get(path);
  if (known !== undefined) return known;
  const text = readFileSync(join(root, path), 'utf8');
  const isOfTests = /^tests\/(?!simulator\/|tidy\/)/.test(path);
  const inPackage = path.replace(/^((packages|apps|tests)\/)?[^/]+/, '');
  const file = {
    path,
    text,
    lineCount: text.split('\n').length - 1,
    isTest: isOfTests || /\.test\.ts$|\/(test|e2e|conformance|bench|testing)\//.test(inPackage),
    syntax: ts.createSourceFile(path, text, PARSING),
  };
  filesKnown.set(path, file);
  return file;
}

const sourcesOf = new Map<string, readonly SourceFile[]>();

/** Every TypeScript file below a package, generated code excepted. */
export function readSources(dir: string): readonly SourceFile[] {
  const known = sourcesOf.get(dir) ?? parseSources(dir);
  sourcesOf.set(dir, known);
  return known;
}

function parseSources(dir: string): readonly SourceFile[] {
  return [...pathsBelow(join(root, dir))]
    .filter((path) => /\.tsx?$/.test(path) && !path.endsWith('.d.ts'))
    .sort()
    .map((path) => parseFile(relative(root, path).replaceAll('\\', '/')));
}

const importsKnown = new WeakMap<SourceFile, readonly string[]>();

/** The module specifiers that a file imports or re-exports from. */
export function importsOf(file: SourceFile): readonly string[] {
  const known = importsKnown.get(file) ?? findImports(file);
  importsKnown.set(file, known);
  return known;
}

function findImports(file: SourceFile): readonly string[] {
  const specifiers: string[] = [];
  walk(file, (node) => {
    if (
      (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) &&
      node.moduleSpecifier !== undefined &&
      ts.isStringLiteral(node.moduleSpecifier)
    ) {
      specifiers.push(node.moduleSpecifier.text);
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      const [argument] = node.arguments;
      if (argument !== undefined && ts.isStringLiteral(argument)) specifiers.push(argument.text);
    }
  });
  return specifiers;
}

/** `path:line` of a node, for messages. */
export function placeOf(file: SourceFile, node: ts.Node): string {
  const { line } = file.syntax.getLineAndCharacterOfPosition(node.getStart(file.syntax));
  return `${file.path}:${String(line + 1)}`;
}

const nodesKnown = new WeakMap<SourceFile, readonly ts.Node[]>();

/** Visits all nodes of a file. Several tests do that, so the tree is traversed once, and its nodes are kept in a list. */
export function walk(file: SourceFile, visit: (node: ts.Node) => void): void {
  const known = nodesKnown.get(file) ?? nodesOf(file);
  nodesKnown.set(file, known);
  for (const node of known) visit(node);
}

function nodesOf(file: SourceFile): readonly ts.Node[] {
  const nodes: ts.Node[] = [];
  const add = (node: ts.Node): void => {
    nodes.push(node);
    ts.forEachChild(node, add);
  };
  add(file.syntax);
  return nodes;
}
