/** Finds the exports that a supported entry point should not have, and those that nothing uses. */
import { posix } from 'node:path';
import ts from 'typescript';
import { files } from './documents.js';
import {
  declarationOf,
  entryPoints,
  exportsOf,
  hasModifier,
  importsInText,
  modules,
  read,
  usesOf,
  wordsOf,
  type Binding,
} from './modules.js';
import { readPackages } from './workspace.js';

/** The whole manual describes these, and all their entry points are supported. */
const FOR_APPLICATIONS = ['client', 'embedded', 'testing'];
const CORES = ['raft', 'wal', 'mvcc', 'lease', 'watch', 'server', 'ctl'];
const FOR_CONTRIBUTORS =
  /DESIGN\.md$|^docs\/(architecture|extending|testing|releasing|guarantees|benchmarks|support)\.md$/;

const packageOf = (specifier: string): string => specifier.split('/')[1] ?? '';
export const keyOf = ({ path, name }: Binding): string => `${path}: ${name}`;

/** The entry points of the libraries that users install. */
const ofLibraries = [...entryPoints].filter(([specifier]) =>
  [...FOR_APPLICATIONS, ...CORES].includes(packageOf(specifier)),
);
const isSupported = (specifier: string): boolean =>
  FOR_APPLICATIONS.includes(packageOf(specifier)) || /^@kv\/\w+(\/codec)?$/.test(specifier);

export const supportedEntryPoints = new Map(ofLibraries.filter(([each]) => isSupported(each)));
export const internalEntryPoints = new Map([
  ...ofLibraries.filter(([each]) => !isSupported(each)),
  ...[...entryPoints].filter(([each]) => packageOf(each) === 'etcdutl'),
]);

/** Returns all that the user docs of a package show as code. */
function codeOfPages(name: string): string {
  const own = ['README.md', 'docs/', 'examples/'].map((place) => `packages/${name}/${place}`);
  const shared = FOR_APPLICATIONS.includes(name) ? ['README.md', 'docs/'] : ['examples/'];
  return [...files]
    .filter((path) => [...own, ...shared].some((place) => path.startsWith(place)))
    .filter((path) => /(?<!\.test)\.(md|ts|mjs)$/.test(path) && !FOR_CONTRIBUTORS.test(path))
    .flatMap((path) =>
      path.endsWith('.md') ? (read(path).match(/```[^]*?```|`[^`\n]+`/g) ?? []) : read(path),
    )
    .join('\n');
}

const pages = new Map(
  [...FOR_APPLICATIONS, ...CORES].map((name) => {
    const code = codeOfPages(name);
    return [name, { code, words: wordsOf(code) }];
  }),
);

/** Returns the exports of an entry point that the pages of its package show. */
function shownOf(specifier: string, path: string): Binding[] {
  const shown = pages.get(packageOf(specifier));
  if (shown === undefined || !(isSupported(specifier) || shown.code.includes(specifier))) return [];
  return exportsOf(path, shown.words);
}

/** Returns the types that a declaration names outside of bodies and private members. */
function typesIn(declaration: ts.Node): string[] {
  const names: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isBlock(node) || hasModifier(node, ts.SyntaxKind.PrivateKeyword)) return;
    if (ts.isClassElement(node) && node.name !== undefined && ts.isPrivateIdentifier(node.name))
      return;
    const named = ts.isTypeReferenceNode(node)
      ? node.typeName
      : ts.isTypeQueryNode(node)
        ? node.exprName
        : ts.isExpressionWithTypeArguments(node)
          ? node.expression
          : undefined;
    if (named !== undefined && ts.isIdentifier(named)) names.push(named.text);
    ts.forEachChild(node, visit);
  };
  visit(declaration);
  return names;
}

/** Returns these declarations, and all that their signatures need. */
function withTypes(bindings: readonly Binding[]): Set<string> {
  const found = new Set<string>();
  const add = (binding: Binding): void => {
    const { path, name } = declarationOf(binding);
    if (found.has(keyOf({ path, name }))) return;
    found.add(keyOf({ path, name }));
    for (const declaration of modules.get(path)?.declarations.get(name) ?? [])
      for (const type of typesIn(declaration)) add({ path, name: type });
  };
  bindings.forEach(add);
  return found;
}

/**
 * Returns the exports of supported entry points that no page shows, and that no shown signature needs. The client is left out, because its
 * tarball has a generated reference of all its exports.
 */
export function findUnshown(): Binding[] {
  const checked = [...supportedEntryPoints].filter(([each]) => packageOf(each) !== 'client');
  return [...Map.groupBy(checked, ([specifier]) => packageOf(specifier)).values()].flatMap(
    (all) => {
      const needed = withTypes(all.flatMap(([specifier, path]) => shownOf(specifier, path)));
      return all
        .flatMap(([, path]) => exportsOf(path))
        .filter((binding) => !needed.has(keyOf(declarationOf(binding))));
    },
  );
}

/** Returns the modules that are loaded in a way that no import shows: the storage engines, and the replacements for browsers. */
function loadedByName(): string[] {
  return readPackages().flatMap(({ dir, manifest }) => [
    ...(manifest.name.startsWith('@kv/engine-') ? [`${dir}/src/index.ts`] : []),
    ...Object.values((manifest.browser ?? {}) as Record<string, string>).map((path) =>
      posix.join(dir, path.replace(/^\.\/dist\/(.*)\.js$/, 'src/$1.ts')),
    ),
  ]);
}

/**
 * Returns the exports of the product's modules that nothing uses. A re-export is a use only if it is used itself. A module may export a type
 * that the signature of another of its exports names. `@kv/proto` is left out, because it exports what the .proto files declare.
 */
export function findUnused(): Binding[] {
  const used = new Set<string>();
  const use = (binding: Binding): void => {
    if (used.has(keyOf(binding))) return;
    used.add(keyOf(binding));
    const { path, name } = binding;
    const module = modules.get(path);
    const origin = module?.exports.get(name);
    if (origin !== undefined) use(origin);
    for (const declaration of module?.declarations.get(name) ?? [])
      for (const type of typesIn(declaration))
        if (module?.declarations.has(type) === true) use({ path, name: type });
  };
  const isChecked = (path: string): boolean =>
    /^(packages|apps)\/[^/]+\/src\/.*(?<!\.test\.ts)$/.test(path);
  const uses = [
    ...[...modules.values()].flatMap(usesOf),
    ...[...files]
      .filter((path) => /\.(md|sh)$/.test(path))
      .map(read)
      .flatMap(importsInText),
    ...ofLibraries.flatMap(([specifier, path]) => shownOf(specifier, path)),
    ...[...supportedEntryPoints.values(), ...loadedByName()].flatMap((path) => exportsOf(path)),
    ...[...modules.keys()].filter((path) => !isChecked(path)).flatMap((path) => exportsOf(path)),
  ];
  uses.forEach(use);
  return [...modules.keys()]
    .flatMap((path) => exportsOf(path))
    .filter((binding) => !used.has(keyOf(binding)));
}
