#!/usr/bin/env node
// Compares what the user docs of the last release show with the types of a built checkout.
//   types.mjs freeze PROJECT FOLDER     writes FOLDER/types.tgz: the declarations, the names in the user docs, and their programs
//   types.mjs check PROJECT [FOLDER…]   exits with 1 if a program that follows the docs of that release no longer compiles
// A program breaks if a documented entry point, name or member is gone, or if an argument or a result has become incompatible.
// Anything that the docs do not show may change. README.md says how to announce a deliberate break in breaks.txt.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = dirname(fileURLToPath(import.meta.url));
const [, , verb, projectArgument, ...folders] = process.argv;
if (!['freeze', 'check'].includes(verb) || projectArgument === undefined) {
  console.error('types.mjs freeze PROJECT FOLDER | check PROJECT [FOLDER…]');
  process.exit(2);
}
const project = resolve(projectArgument);
const ts = createRequire(join(project, 'package.json'))('typescript');

const SUPPORTED = [
  'client',
  'embedded',
  'testing',
  'raft',
  'wal',
  'mvcc',
  'lease',
  'watch',
  'server',
  'ctl',
];
const FOR_APPLICATIONS = ['client', 'embedded', 'testing'];
const FOR_CONTRIBUTORS =
  /DESIGN\.md$|^docs\/(architecture|extending|testing|releasing|guarantees|benchmarks|support)\.md$/;

/** The user docs that describe a package: its own pages, the examples, and for applications the manual. */
function pagesOf(name) {
  const places = [
    `packages/${name}/README.md`,
    `packages/${name}/docs`,
    `packages/${name}/examples`,
    ...(FOR_APPLICATIONS.includes(name) ? ['README.md', 'docs'] : ['examples']),
  ];
  const paths = execFileSync('git', ['-C', project, 'ls-files', '--', ...places], {
    encoding: 'utf8',
  }).split('\n');
  return paths.filter(
    (path) =>
      /\.(md|ts|mjs)$/.test(path) && !/\.test\.ts$/.test(path) && !FOR_CONTRIBUTORS.test(path),
  );
}

/** Writes the words that those docs show as code, the entry points that they name, and their complete programs. */
function describeDocs(to) {
  const shown = { words: {}, entries: [] };
  mkdirSync(join(to, 'programs'));
  for (const name of SUPPORTED) {
    const code = pagesOf(name)
      .flatMap((path) => {
        const text = readFileSync(join(project, path), 'utf8');
        if (!path.endsWith('.md')) return [text];
        [...text.matchAll(/^```ts\n([\s\S]*?)^```/gm)].forEach(([, program], index) => {
          if (/from '@kv\//.test(program))
            writeFileSync(
              join(to, 'programs', `${path.replace(/\W+/g, '-')}-${index + 1}.mts`),
              program,
            );
        });
        return text.match(/```[\s\S]*?```|`[^`\n]+`/g) ?? [];
      })
      .join('\n');
    shown.words[name] = [
      ...new Set([...code.match(/[A-Za-z_$][\w$]*/g), ...(code.match(/new [A-Z]\w*/g) ?? [])]),
    ].sort();
    shown.entries.push(
      `@kv/${name}`,
      ...new Set(code.match(new RegExp(`@kv/${name}/[\\w-]+`, 'g'))),
    );
  }
  writeFileSync(join(to, 'shown.json'), JSON.stringify(shown));
  for (const [path] of programErrors(to)) rmSync(path, { force: true });
}

function programErrors(side) {
  const paths = readdirSync(join(side, 'programs')).map((name) => join(side, 'programs', name));
  const program = compile(paths.map((path) => ({ path })));
  return paths.flatMap((path) =>
    program
      .getSemanticDiagnostics(program.getSourceFile(path))
      .map(({ messageText }) => [path, ts.flattenDiagnosticMessageText(messageText, ' ')]),
  );
}

/** Removes, from every declaration below `folder`, the members and constructors that the docs do not show. */
function keepShownMembers(folder, words) {
  // The client's operations carry their types in members that no page shows.
  const isKept = (path) => path.includes('client/dist/operations/');
  for (const path of readdirSync(folder, { recursive: true }).filter(
    (each) => each.endsWith('.d.ts') && !isKept(each),
  )) {
    const text = readFileSync(join(folder, path), 'utf8');
    const hidden = [];
    const visit = (node) => {
      const isMember = ts.isClassElement(node) || ts.isTypeElement(node);
      const name = ts.isConstructorDeclaration(node)
        ? `new ${node.parent.name?.text}`
        : isMember && node.name !== undefined && ts.isIdentifier(node.name)
          ? node.name.text
          : undefined;
      if (name !== undefined && !words.has(name)) hidden.push(node);
      else ts.forEachChild(node, visit);
    };
    visit(ts.createSourceFile('x.d.ts', text, ts.ScriptTarget.Latest, true));
    writeFileSync(
      join(folder, path),
      hidden.reduceRight((rest, { pos, end }) => rest.slice(0, pos) + rest.slice(end), text),
    );
  }
}

function packages() {
  const places = [
    'proto',
    ...readdirSync(join(project, 'packages')).map((name) => `packages/${name}`),
  ];
  return places
    .filter((place) => existsSync(join(project, place, 'package.json')))
    .map((place) => {
      const manifest = JSON.parse(readFileSync(join(project, place, 'package.json'), 'utf8'));
      return { place: join(project, place), manifest };
    });
}

/** Removes comments and private members. A class with private members would be assignable only to itself. */
function plain(text) {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/^\s*\/\/.*$/gm, '')
    .replace(/^\s*#private;\s*$/gm, '')
    .replace(/^\s*private (?!constructor)[^;]*;\s*$/gm, '')
    .replace(/^(\s*)protected /gm, '$1')
    .replace(/\n\s*\n/g, '\n');
}

const classesOf = (text) =>
  ts
    .createSourceFile('x.d.ts', text, ts.ScriptTarget.Latest, true)
    .statements.filter(ts.isClassDeclaration);
const hasModifier = (member, flags) => (ts.getCombinedModifierFlags(member) & flags) !== 0;

/** The member names of each released class that has no base class, by the name of the class. */
function releasedMembers(folder) {
  const members = new Map();
  const derived = [];
  for (const path of readdirSync(folder, { recursive: true }).filter((each) =>
    each.endsWith('.d.ts'),
  )) {
    for (const declared of classesOf(readFileSync(join(folder, path), 'utf8'))) {
      const name = declared.name?.text;
      if (declared.heritageClauses?.some(({ token }) => token === ts.SyntaxKind.ExtendsKeyword))
        derived.push(name);
      members.set(
        name,
        new Set([
          ...(members.get(name) ?? []),
          ...declared.members.map((member) => member.name?.getText()),
        ]),
      );
    }
  }
  for (const name of derived) members.delete(name);
  return members;
}

/** No program can pass an object of its own for a class with private parts, so such a class may gain members. */
function withoutNewMembers(text, released) {
  if (!text.includes('class ')) return text;
  const added = classesOf(text).flatMap(({ name, members }) => {
    const known = released.get(name?.text);
    const named = members.filter((member) => member.name !== undefined);
    const isNominal = named.some(
      (member) =>
        ts.isPrivateIdentifier(member.name) || hasModifier(member, ts.ModifierFlags.Private),
    );
    if (known === undefined || !isNominal) return [];
    return named.filter(
      (member) =>
        !known.has(member.name.getText()) &&
        !hasModifier(member, ts.ModifierFlags.Static | ts.ModifierFlags.Abstract),
    );
  });
  return added.reduceRight((rest, { pos, end }) => rest.slice(0, pos) + rest.slice(end), text);
}

function lay(to, released = new Map()) {
  for (const { place, manifest } of packages()) {
    if (manifest.exports === undefined) continue;
    const target = join(to, 'node_modules', manifest.name);
    mkdirSync(target, { recursive: true });
    // No version: the compiler takes packages of one name and version for one and the same.
    const { name, type, exports } = manifest;
    writeFileSync(join(target, 'package.json'), JSON.stringify({ name, type, exports }));
    const walk = (folder) => {
      for (const entry of readdirSync(join(place, folder), { withFileTypes: true })) {
        const path = join(folder, entry.name);
        if (entry.isDirectory()) walk(path);
        else if (path.endsWith('.d.ts') && !path.endsWith('.test.d.ts')) {
          mkdirSync(join(target, folder), { recursive: true });
          writeFileSync(
            join(target, path),
            plain(withoutNewMembers(readFileSync(join(place, path), 'utf8'), released)),
          );
        }
      }
    };
    if (existsSync(join(place, 'dist'))) walk('dist');
  }
}

const work = mkdtempSync(join(tmpdir(), 'released-'));
try {
  if (verb === 'freeze') {
    lay(work);
    describeDocs(work);
    mkdirSync(folders[0], { recursive: true });
    execFileSync('tar', [
      '-C',
      work,
      '--sort=name',
      '--mtime=@0',
      '--owner=0',
      '--group=0',
      '-czf',
      join(resolve(folders[0]), 'types.tgz'),
      'node_modules',
      'programs',
      'shown.json',
    ]);
  } else {
    const released =
      folders.length > 0
        ? folders
        : readdirSync(here)
            .filter((name) => existsSync(join(here, name, 'types.tgz')))
            .map((name) => join(here, name));
    let problems = 0;
    for (const folder of released) problems += check(resolve(folder));
    console.log(`types: ${released.length} released versions, ${problems} problems`);
    process.exitCode = problems > 0 ? 1 : 0;
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}

/** Compares each documented entry point, name and value of a release with the checkout, and returns the number of problems. */
function check(folder) {
  const root = join(work, relative(dirname(folder), folder));
  mkdirSync(join(root, 'then'), { recursive: true });
  execFileSync('tar', ['-C', join(root, 'then'), '-xzf', join(folder, 'types.tgz')]);
  const shown = JSON.parse(readFileSync(join(root, 'then', 'shown.json'), 'utf8'));
  lay(join(root, 'whole'));
  cpSync(join(root, 'then', 'programs'), join(root, 'whole', 'programs'), { recursive: true });
  const problems = programErrors(join(root, 'whole')).map(
    ([path, why]) => `${relative(join(root, 'whole'), path)}: ${why}`,
  );
  lay(join(root, 'now'), releasedMembers(join(root, 'then')));
  const words = new Set(Object.values(shown.words).flat());
  for (const side of ['then', 'now']) keepShownMembers(join(root, side, 'node_modules'), words);
  const entries = [];
  const scope = join(root, 'then', 'node_modules', '@kv');
  const exportsOf = (side, name) => {
    const manifest = join(root, side, 'node_modules', '@kv', name, 'package.json');
    return existsSync(manifest) ? JSON.parse(readFileSync(manifest, 'utf8')).exports : {};
  };
  for (const name of readdirSync(scope)) {
    for (const [entry, target] of Object.entries(exportsOf('then', name))) {
      if (typeof target !== 'object') continue;
      const label = `@kv/${name}${entry.slice(1)}`;
      if (!shown.entries.includes(label)) continue;
      const today = exportsOf('now', name)[entry];
      if (today === undefined) problems.push(`${label}: no longer an entry point`);
      const from = (side, types) =>
        `./${side}/node_modules/@kv/${name}/${types.replace('./', '').replace('.d.ts', '.js')}`;
      if (today !== undefined)
        entries.push({
          label,
          words: shown.words[name],
          path: join(root, `${label.replace(/\W+/g, '-')}.ts`),
          then: from('then', target.types),
          now: from('now', today.types),
        });
    }
  }
  const heads = ({ then, now }) =>
    `import type * as Then from '${then}';\nimport type * as Now from '${now}';\n`;
  for (const entry of entries) writeFileSync(entry.path, heads(entry));
  const first = compile(entries);
  const checker = first.getTypeChecker();
  for (const entry of entries) {
    const [then, now] = first
      .getSourceFile(entry.path)
      .statements.map((line) =>
        checker.getExportsOfModule(checker.getSymbolAtLocation(line.moduleSpecifier)),
      );
    const today = new Set(now.map((symbol) => symbol.name));
    const isValue = (symbol) =>
      ((symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol).flags &
        ts.SymbolFlags.Value) !==
      0;
    // Callers build the types with these suffixes. The compiler checks the parameters of methods loosely, so each is compared on its own.
    const isGiven = (symbol) =>
      /(Options|Settings|Config|Credentials|Input)$/.test(symbol.name) &&
      !isValue(symbol) &&
      !isGeneric(checker, symbol);
    const lines = [];
    for (const symbol of then.filter(({ name }) => entry.words.includes(name))) {
      if (!today.has(symbol.name)) problems.push(`${entry.label}: ${symbol.name} is gone`);
      else if (isGiven(symbol))
        lines.push(
          `export const ${symbol.name}: Now.${symbol.name} = null! as Then.${symbol.name};`,
        );
      else if (isValue(symbol))
        lines.push(
          `export const ${symbol.name}: typeof Then.${symbol.name} = null! as typeof Now.${symbol.name};`,
        );
    }
    writeFileSync(entry.path, heads(entry) + lines.join('\n'));
  }
  const second = compile(entries);
  for (const { label, path } of entries) {
    const source = second.getSourceFile(path);
    for (const diagnostic of second.getSemanticDiagnostics(source)) {
      const line =
        source.text.split('\n')[source.getLineAndCharacterOfPosition(diagnostic.start).line];
      const why = ts
        .flattenDiagnosticMessageText(diagnostic.messageText, '\n')
        .split('\n')
        .map((text) =>
          text
            .trim()
            .replace(/import\("[^"]*\/(then|now)\/node_modules\/([^"]*)"[^)]*\)/g, '$1:$2'),
        );
      const steps = why.filter((text) =>
        /types returned by|Types of (property|parameters)|^Property/.test(text),
      );
      problems.push(
        `${label}: ${/const (\w+)/.exec(line)?.[1]}: ${[...steps, why.at(-1)].slice(-4).join(' ')}`,
      );
    }
  }
  const list = join(project, 'tests', 'compatibility', 'breaks.txt');
  const announced = existsSync(list)
    ? readFileSync(list, 'utf8')
        .split('\n')
        .filter((line) => line.length > 15 && !line.startsWith('#'))
    : [];
  const left = [...new Set(problems)].filter(
    (problem) => !announced.some((line) => problem.includes(line.trim())),
  );
  for (const problem of left) console.log(problem);
  if (announced.length > 0) console.log(`${announced.length} announced breaks`);
  return left.length;
}

function isGeneric(checker, symbol) {
  const target = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  return (target.declarations ?? []).some(
    (declaration) => (declaration.typeParameters ?? []).length > 0,
  );
}

function compile(entries) {
  return ts.createProgram(
    entries.map((entry) => entry.path),
    {
      noEmit: true,
      strict: true,
      skipLibCheck: true,
      target: ts.ScriptTarget.ES2023,
      module: ts.ModuleKind.NodeNext,
      moduleResolution: ts.ModuleResolutionKind.NodeNext,
      lib: ['lib.es2023.d.ts', 'lib.esnext.disposable.d.ts'],
      types: ['node'],
      typeRoots: [join(project, 'node_modules', '@types')],
    },
  );
}
