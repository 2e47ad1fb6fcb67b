/** What each module of the repository exports and imports. It reads syntax alone, because a type checker would take a minute. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import ts from 'typescript';
import { files } from './documents.js';
import { parseFile, readPackages, root, walk, type SourceFile } from './workspace.js';

/** A name in the module at `path`. */
export interface Binding {
  readonly path: string;
  readonly name: string;
}

export interface Module {
  readonly file: SourceFile;
  /** The exported names. The value is where a re-exported name comes from, and undefined for a name of this module. */
  readonly exports: ReadonlyMap<string, Binding | undefined>;
  /** Where each imported name comes from, by its local name. */
  readonly imports: ReadonlyMap<string, Binding>;
  /** The top-level declarations. A type and a value may share a name, and so do the overloads of a function. */
  readonly declarations: ReadonlyMap<string, readonly ts.Node[]>;
}

const sourceOf = (path: string): string =>
  path.replace(/\/dist\/(cjs\/)?/, '/src/').replace(/\.js$/, '.ts');

/** The source file of each entry point, by the specifier that imports it, such as `@kv/raft/codec`. */
export const entryPoints: ReadonlyMap<string, string> = new Map(
  readPackages(['tests/harness']).flatMap(({ dir, manifest }) =>
    Object.entries((manifest.exports ?? {}) as Record<string, string | { default: string }>)
      .filter(([key]) => key !== './package.json')
      .map(([key, entry]): [string, string] => [
        manifest.name + key.slice(1),
        sourceOf(posix.join(dir, typeof entry === 'string' ? entry : entry.default)),
      ]),
  ),
);

const paths = new Set([...files].filter((path) => /(?<!\.d)\.(m?[jt]s|tsx)$/.test(path)));

/** Returns the source file that `specifier` means in the file `from`, if it is one of ours. */
export function resolveModule(specifier: string, from: string): string | undefined {
  if (!specifier.startsWith('.')) return entryPoints.get(specifier);
  const path = posix.join(posix.dirname(from), specifier);
  return [path, sourceOf(path), `${sourceOf(path)}x`].find((each) => paths.has(each));
}

/** The names that a top-level statement declares, each with its node. */
export function declaredBy(statement: ts.Statement): (readonly [string, ts.Node])[] {
  const nodes: readonly ts.Node[] = ts.isVariableStatement(statement)
    ? statement.declarationList.declarations
    : [statement];
  return nodes.flatMap((node) => {
    const { name } = node as { readonly name?: ts.Node };
    return name !== undefined && ts.isIdentifier(name) ? [[name.text, node] as const] : [];
  });
}

export const hasModifier = (node: ts.Node, kind: ts.SyntaxKind): boolean =>
  ts.canHaveModifiers(node) && (ts.getModifiers(node) ?? []).some((each) => each.kind === kind);

/** Returns the names in the braces of an import or export statement. */
export function specifiersOf(
  statement: ts.Statement,
): readonly (ts.ImportSpecifier | ts.ExportSpecifier)[] {
  const clause = ts.isImportDeclaration(statement)
    ? statement.importClause?.namedBindings
    : ts.isExportDeclaration(statement)
      ? statement.exportClause
      : undefined;
  return clause !== undefined && 'elements' in clause ? clause.elements : [];
}

function readModule(path: string): Module {
  const file = parseFile(path);
  const exports = new Map<string, Binding | undefined>();
  const imports = new Map<string, Binding>();
  const declarations = new Map<string, readonly ts.Node[]>();
  for (const statement of file.syntax.statements) {
    for (const [name, node] of declaredBy(statement)) {
      declarations.set(name, [...(declarations.get(name) ?? []), node]);
      if (hasModifier(statement, ts.SyntaxKind.ExportKeyword)) exports.set(name, undefined);
    }
    const { moduleSpecifier } = statement as { readonly moduleSpecifier?: ts.StringLiteral };
    const from = moduleSpecifier && resolveModule(moduleSpecifier.text, path);
    for (const { name, propertyName = name } of specifiersOf(statement)) {
      const origin = from === undefined ? undefined : { path: from, name: propertyName.text };
      if (ts.isExportDeclaration(statement)) exports.set(name.text, origin);
      else if (origin !== undefined) imports.set(name.text, origin);
    }
  }
  return { file, exports, imports, declarations };
}

export const modules: ReadonlyMap<string, Module> = new Map(
  [...paths].map((path) => [path, readModule(path)]),
);

/** Follows imports and re-exports to the module that declares a name. */
export function declarationOf(binding: Binding): Binding {
  const module = modules.get(binding.path);
  if (module === undefined || module.declarations.has(binding.name)) return binding;
  const origin = module.imports.get(binding.name) ?? module.exports.get(binding.name);
  return origin === undefined ? binding : declarationOf(origin);
}

export const wordsOf = (text: string): ReadonlySet<string> =>
  new Set(text.match(/[A-Za-z_$][\w$]*/g));

/** Returns the exports of a module whose names occur in `words`, or all its exports. */
export function exportsOf(path: string | undefined, words?: ReadonlySet<string>): Binding[] {
  if (path === undefined) return [];
  return [...(modules.get(path)?.exports.keys() ?? [])]
    .filter((name) => words?.has(name) ?? true)
    .map((name) => ({ path, name }));
}

const byFileName = Map.groupBy(paths, (path) => posix.basename(path));

/** Returns the modules whose path ends like this text, as in `join(ROOT, 'packages/raft/dist/log.js')`. */
function modulesNamedIn(text: string): readonly string[] {
  return [...text.matchAll(/@kv\/[\w/-]+|\w[\w/-]*\.[jt]s\b/g)].flatMap(([found]) => {
    if (found.startsWith('@')) return entryPoints.get(found) ?? [];
    const ending = sourceOf(`/${found}`);
    return (byFileName.get(posix.basename(ending)) ?? []).filter((path) =>
      `/${path}`.endsWith(ending),
    );
  });
}

/** The imports in a page, in a shell script, or in a program that a test writes. */
export function importsInText(text: string): Binding[] {
  return [...text.matchAll(/import (?:type )?\{([^}]*)\} from ['"](@kv\/[\w/-]+)/g)].flatMap(
    ([, names = '', specifier = '']) => exportsOf(entryPoints.get(specifier), wordsOf(names)),
  );
}

/**
 * Returns what a module uses of others. Where it takes a module as a whole, the names that occur in its text count. Where it passes a module
 * on, or the path of one to a thread, all exports count.
 */
export function usesOf({ file, imports }: Module): Binding[] {
  const uses = [...imports.values()];
  let known: ReadonlySet<string> | undefined;
  const words = (): ReadonlySet<string> => (known ??= wordsOf(file.text));
  const specifiers = new Set<ts.Node | undefined>();
  const resolved = (node: ts.Node | undefined): string | undefined =>
    node !== undefined && ts.isStringLiteral(node)
      ? resolveModule(node.text, file.path)
      : undefined;
  walk(file, (node) => {
    if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) {
      specifiers.add(node.moduleSpecifier);
      const [, whole] = /^import (?:type )?\* as (\w+)/.exec(node.getText(file.syntax)) ?? [];
      if (whole === undefined) return;
      const isPassedOn = new RegExp(`([(,:] ?|\\.\\.\\.)${whole}[),; ]|\\b${whole}\\[`).test(
        file.text,
      );
      uses.push(...exportsOf(resolved(node.moduleSpecifier), isPassedOn ? undefined : words()));
    } else if (ts.isCallExpression(node) || ts.isNewExpression(node)) {
      const path = resolved(node.arguments?.[0]);
      if (path === undefined) return;
      const callee = node.expression.getText(file.syntax);
      const isPassedOn =
        callee === 'import'
          ? !file.text.slice(node.pos - 5, node.pos).endsWith('await') &&
            !file.text.startsWith('.then', node.end)
          : /(\.resolve|^URL)$/.test(callee) && !file.isTest;
      uses.push(...exportsOf(path, isPassedOn ? undefined : words()));
    } else if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) {
      if (specifiers.has(node)) return;
      uses.push(...modulesNamedIn(node.text).flatMap((path) => exportsOf(path, words())));
    }
  });
  return uses;
}

export const read = (path: string): string => readFileSync(join(root, path), 'utf8');
