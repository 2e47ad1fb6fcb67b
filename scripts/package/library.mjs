// All built packages as one: lib/NAME/dist/... of each, in which `@kv/NAME` has become the relative path of the module that it means.
// So one package `kv` holds the programs and the client library, and needs no other of ours from a registry.
import { cpSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';
import { packageDirs } from '../workspace-state.mjs';
import { DRIVER, vendorSqlite } from './sqlite.mjs';

/** No package depends on these: a member loads them by name. */
const ENGINES = ['@kv/engine-leveldb', '@kv/engine-rocksdb'];
/** Its built files are for browsers, and import nothing, so they are packed as they are. */
const CONSOLE = '@kv/console';
/** What is packed: the programs, the client library, the embedded store, the storage engines, and the packages below them. */
const BUNDLED = ['@kv/etcd', '@kv/etcdctl'];
const ALL = [...BUNDLED, '@kv/etcdutl', '@kv/client', '@kv/embedded', ...ENGINES];

function readManifest(dir) {
  return JSON.parse(readFileSync(join(root, dir, 'package.json'), 'utf8'));
}

/** The packages that `tops` need to run, by name: where each is, and its manifest. Those of `external` are left out. */
function closure(tops = ALL, external = []) {
  const all = new Map(
    packageDirs(root).map((dir) => {
      const manifest = readManifest(dir);
      return [manifest.name, { dir, manifest }];
    }),
  );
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

/** What `@kv/raft/codec` stands for, relative to lib/: `raft/dist/codec.js`. */
function moduleOf(specifier, packages, isRequired) {
  const [scope, name, ...rest] = specifier.split('/');
  const entry = packages.get(`${scope}/${name}`)?.manifest.exports?.[['.', ...rest].join('/')];
  if (entry === undefined) throw new Error(`nothing that is packed exports ${specifier}`);
  if (typeof entry === 'string') return join(name, entry);
  return join(name, ((isRequired && entry.require) || entry).default);
}

/** The text of a module with its imports of our packages, and what it resolves by name, as relative paths. */
function relocate(text, path, packages, external) {
  // `npm run release` loads this file before it has installed the dependencies.
  const ts = createRequire(import.meta.url)('typescript');
  const places = ts
    .preProcessFile(text, true, true)
    .importedFiles.map(({ fileName, pos, end }) => ({ fileName, pos, end }));
  for (const match of text.matchAll(/\.resolve\(['"](@kv\/[^'"]+)['"]\)/g)) {
    const pos = match.index + match[0].indexOf('@');
    places.push({ fileName: match[1], pos, end: pos + match[1].length });
  }
  let result = text;
  for (const { fileName, pos } of places.sort((a, b) => b.pos - a.pos)) {
    if (!fileName.startsWith('@kv/') || external.includes(fileName.split('/', 2).join('/')))
      continue;
    const start = text.indexOf('@', pos);
    const there = slashed(
      relative(dirname(path), moduleOf(fileName, packages, path.includes('/dist/cjs/'))),
    );
    const specifier = there.startsWith('.') ? there : `./${there}`;
    result = result.slice(0, start) + specifier + result.slice(start + fileName.length);
  }
  return result;
}

/**
 * Writes `tops` and the packages that they need below `target`, which is emptied first. With `isForNpm`, it adds the declarations and SQLite's
 * driver. The packages of `external` are still imported by name. Returns the third-party packages that the result needs, with versions.
 */
export function writeLibrary(target, { isForNpm, tops = ALL, external = [] }) {
  const packages = closure(tops, external);
  const wanted = isForNpm ? /\.(js|d\.ts)$|^cjs\/package\.json$/ : /\.js$/;
  rmSync(target, { recursive: true, force: true });
  for (const [name, { dir, manifest }] of packages) {
    const folder = join(target, shortName(name));
    mkdirSync(folder, { recursive: true });
    const { version, type, license } = manifest;
    // If the binding of an engine is missing, the member reads here what to install.
    const dependencies = ENGINES.includes(name) ? bindingsOf({ dir, manifest }) : undefined;
    const kept = { name, version, type, license, dependencies };
    writeFileSync(join(folder, 'package.json'), `${JSON.stringify(kept, null, 2)}\n`);
    const dist = join(root, dir, 'dist');
    if (name === CONSOLE) {
      cpSync(dist, join(folder, 'dist'), { recursive: true });
      continue;
    }
    for (const file of readdirSync(dist, { recursive: true }).map(slashed)) {
      if (file === 'commit.txt') cpSync(join(dist, file), join(folder, 'dist', file));
      // The entry points `./sim` re-export the simulator, which is not packed. A bundle is copied as it is, below.
      if (!wanted.test(file) || /^(sim|bundle)\//.test(file)) continue;
      const path = `${shortName(name)}/dist/${file}`;
      const text = relocate(readFileSync(join(dist, file), 'utf8'), path, packages, external);
      mkdirSync(dirname(join(target, path)), { recursive: true });
      writeFileSync(join(target, path), text.replace(/\n\/\/# sourceMappingURL=.*\n?$/, '\n'));
    }
  }
  const needed = Object.assign({}, ...[...packages.values()].map(bindingsOf));
  if (isForNpm) {
    vendorSqlite(join(target, 'mvcc'));
    delete needed[DRIVER];
  }
  for (const name of BUNDLED.filter((each) => packages.has(each))) {
    const bundle = join('dist', 'bundle');
    cpSync(join(root, packages.get(name).dir, bundle), join(target, shortName(name), bundle), {
      recursive: true,
    });
  }
  for (const name of ['LICENSE', 'NOTICE']) cpSync(join(root, name), join(target, name));
  return needed;
}
