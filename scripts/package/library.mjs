// Joins built packages: each gets a folder, and an import of `@kv/NAME` becomes the relative path of the module that it means. The archive
// and the package `kv` have all packages side by side in lib/. Any other published package has its internal ones in a lib/ of its own.
import { cpSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';
import { packageDirs } from '../workspace-state.mjs';
import { VENDORED, vendor } from './vendored.mjs';

/** No package depends on these: a member loads them by name. */
const ENGINES = ['@kv/engine-leveldb', '@kv/engine-rocksdb'];
/** Its built files are for browsers, and import nothing, so they are packed as they are. */
const CONSOLE = '@kv/console';
/** What is packed: the programs, the client library, the embedded store, the storage engines, and the packages below them. */
const BUNDLED = ['@kv/etcd', '@kv/etcdctl'];
const ALL = [...BUNDLED, '@kv/etcdutl', '@kv/client', '@kv/embedded', ...ENGINES];
/**
 * These use the internals of the server, so they contain it, and with it all that they need except for the packages named here. The client
 * stays outside a library, so that the application and the library use the same one.
 */
const WHOLE = {
  '@kv/etcd': [],
  '@kv/etcdctl': [],
  '@kv/etcdutl': [],
  '@kv/embedded': ['@kv/client'],
  '@kv/testing': ['@kv/client'],
};

function readManifest(dir) {
  return JSON.parse(readFileSync(join(root, dir, 'package.json'), 'utf8'));
}

function workspacePackages() {
  return new Map(
    packageDirs(root).map((dir) => {
      const manifest = readManifest(dir);
      return [manifest.name, { dir, manifest }];
    }),
  );
}

/** The packages that `tops` need to run, by name: where each is, and its manifest. Those of `external` are left out. */
function closure(tops = ALL, external = []) {
  const all = workspacePackages();
  const needed = new Map();
  const visit = (name) => {
    if (needed.has(name) || !all.has(name) || external.includes(name)) return;
    needed.set(name, all.get(name));
    Object.keys(all.get(name).manifest.dependencies ?? {}).forEach(visit);
  };
  tops.forEach(visit);
  return needed;
}

/** The third-party packages that a package of ours needs, with the versions that the workspace has installed. */
function bindingsOf({ dir, manifest }) {
  const names = Object.keys(manifest.dependencies ?? {}).filter((name) => !name.startsWith('@kv/'));
  return Object.fromEntries(
    names.map((name) => [name, readManifest(join(dir, 'node_modules', name)).version]),
  );
}

/** The folders of all packed packages, and the native bindings of the storage engines with their versions. */
export function describePacked() {
  const packages = closure();
  return {
    dirs: [...packages.values()].map(({ dir }) => dir),
    bindings: Object.assign(
      {},
      ...['@kv/mvcc', ...ENGINES].map((name) => bindingsOf(packages.get(name))),
    ),
  };
}

const shortName = (name) => name.slice('@kv/'.length);

const packageOf = (specifier) => specifier.split('/', 2).join('/');

/** The file that `@kv/raft/codec` stands for, such as `lib/raft/dist/codec.js`. */
function moduleOf(specifier, { packages, folderOf }, isRequired) {
  const name = packageOf(specifier);
  const entry = packages.get(name)?.manifest.exports?.[`.${specifier.slice(name.length)}`];
  if (entry === undefined) throw new Error(`nothing that is packed exports ${specifier}`);
  if (typeof entry === 'string') return join(folderOf(name), entry);
  return join(folderOf(name), ((isRequired && entry.require) || entry).default);
}

/** The text of a module with its imports of our packages, and what it resolves by name, as relative paths. */
function relocate(text, path, layout, isCommonJs) {
  if (!text.includes('@kv/')) return text;
  // `npm run release` loads this file before it has installed the dependencies.
  const ts = createRequire(import.meta.url)('typescript');
  const places = ts.preProcessFile(text, true, true).importedFiles;
  for (const match of text.matchAll(/\.resolve\(['"](@kv\/[^'"]+)['"]\)/g))
    places.push({ fileName: match[1], pos: match.index });
  let result = text;
  for (const { fileName, pos } of places.sort((a, b) => b.pos - a.pos)) {
    if (!fileName.startsWith('@kv/') || layout.external.includes(packageOf(fileName))) continue;
    const start = text.indexOf('@', pos);
    const there = slashed(relative(dirname(path), moduleOf(fileName, layout, isCommonJs)));
    const specifier = there.startsWith('.') ? there : `./${there}`;
    result = result.slice(0, start) + specifier + result.slice(start + fileName.length);
  }
  return result;
}

/** Writes the built files of one package to its folder. Only the `top` of a layout comes with its sources, and so with source maps. */
function writeBuilt(name, layout) {
  const { packages, folderOf, isForNpm, top } = layout;
  const dist = join(root, packages.get(name).dir, 'dist');
  const wanted = isForNpm ? /\.(js|d\.ts)$|^cjs\/package\.json$/ : /\.js$/;
  for (const entry of readdirSync(dist, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const source = join(entry.parentPath, entry.name);
    const file = slashed(relative(dist, source));
    const path = join(folderOf(name), 'dist', file);
    const isModule = wanted.test(file) && name !== CONSOLE && !file.startsWith('bundle/');
    if (isModule) {
      const text = relocate(readFileSync(source, 'utf8'), path, layout, file.startsWith('cjs/'));
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(
        path,
        name === top ? text : text.replace(/\n\/\/# sourceMappingURL=.*\n?$/, '\n'),
      );
    } else if (name === top || name === CONSOLE || /^(bundle\/|commit\.txt$)/.test(file)) {
      cpSync(source, path);
    }
  }
}

/** Writes each of `layout.packages` to the folder `layout.folderOf(name)`. Returns the third-party packages that they need, with versions. */
function writeLayout(layout) {
  const { packages, folderOf, isForNpm, top } = layout;
  for (const [name, { dir, manifest }] of packages) {
    writeBuilt(name, layout);
    if (name === top) continue;
    const { version, type, license } = manifest;
    // If the binding of an engine is missing, the member reads here what to install.
    const dependencies = ENGINES.includes(name) ? bindingsOf({ dir, manifest }) : undefined;
    const kept = { name, version, type, license, dependencies };
    writeFileSync(join(folderOf(name), 'package.json'), `${JSON.stringify(kept, null, 2)}\n`);
  }
  const needed = Object.assign({}, ...[...packages.values()].map(bindingsOf));
  for (const [name, { owner }] of Object.entries(VENDORED)) {
    if (!isForNpm || !(name in needed)) continue;
    vendor(name, folderOf(`@kv/${owner}`));
    delete needed[name];
  }
  return needed;
}

/** Writes all packages below `target`, which is emptied first. With `isForNpm`, it adds the declarations, SQLite's driver and bcrypt. */
export function writeLibrary(target, { isForNpm }) {
  rmSync(target, { recursive: true, force: true });
  const folderOf = (name) => join(target, shortName(name));
  writeLayout({ packages: closure(), external: [], folderOf, isForNpm });
  for (const name of ['LICENSE', 'NOTICE']) cpSync(join(root, name), join(target, name));
}

/**
 * Returns what the tarball of a published package contains, itself included, and which of our other packages must be installed beside it.
 * A private package is always inside.
 * @param {string} top
 * @returns {{ inside: string[], beside: string[] }}
 */
export function contentsOf(top) {
  const published = [...workspacePackages()]
    .filter(([name, { manifest }]) => manifest.private !== true && name !== top)
    .map(([name]) => name);
  const external = WHOLE[top] ?? published;
  const packages = closure([top], external);
  const imported = [...packages.values()].flatMap(({ manifest }) =>
    Object.keys(manifest.dependencies ?? {}),
  );
  return {
    inside: [...packages.keys()],
    beside: external.filter((name) => imported.includes(name)).sort(),
  };
}

/** Writes the built files of a published package to `target`/dist, and those of the packages inside it to `target`/lib. Returns its dependencies. */
export function writePackage(top, target) {
  const { beside } = contentsOf(top);
  const packages = closure([top], beside);
  const folderOf = (name) => (name === top ? target : join(target, 'lib', shortName(name)));
  const needed = writeLayout({ packages, external: beside, folderOf, isForNpm: true, top });
  const { version } = packages.get(top).manifest;
  return { ...Object.fromEntries(beside.map((name) => [name, version])), ...needed };
}
