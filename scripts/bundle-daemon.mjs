// Joins the compiled modules of a member into dist/bundle/ of the daemon, which starts faster, takes less memory, and survives an upgrade.
// What a member loads at once is the script start.js, which has a code cache. All that it may need later goes into held-code.bin, which it keeps open: the
// dynamic imports, the modules of threads and helper processes, and the console. The bundle is valid in every kind of installation.
// apps/etcd/src/held-code/ is the other half of this script.
import { mkdirSync, readFileSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { crc32 } from 'node:zlib';
import { rolldown } from 'rolldown';
import { REQUIRED, RESOLVED, asAscii, licencesOf, slashed } from './bundles.mjs';
import { writeCodeCache } from './code-cache/write.mjs';

const HELD = 'globalThis[Symbol.for("kv.held-code")]';
const HEADER_BYTES = 64;
/** The packages whose installed folders the daemon finds at its start. */
const LOCATED = ['etcd', 'server', 'engine', 'mvcc'];
const START = 'start.js';
const BCRYPT_BINDING = "require('node-gyp-build')(path.resolve(__dirname))";
/** A bundled module runs only once, even if it throws. So the addon is loaded at each use, and a failed load can be repeated. */
const LAZY_BCRYPT_BINDING = `new Proxy({}, { get: (_, name) => ${HELD}.addon("bcrypt")[name] })`;
const ABSENT = '\0absent';

const dist = realpathSync(process.argv[2]);
const inWorkspace = (path) => slashed(relative(join(dist, '../../..'), path));
/** Returns, for example, `mvcc/dist/store.js`. */
const nameOf = (path) => inWorkspace(path).replace(/^(apps|packages)\//, '');
const isThirdParty = (path) => inWorkspace(path).includes('node_modules/');
const heldUrl = (path) => `${HELD}.urlOf("threads/${nameOf(path)}")`;

function installedUrl(path) {
  const [name, ...rest] = nameOf(path).split('/');
  if (!LOCATED.includes(name))
    throw new Error(`${path} looks for installed files, which an upgrade may have removed.`);
  return `${HELD}.installedUrlOf("${name}", "${rest.join('/')}")`;
}

/** The text that replaces a module, by the end of the module's path. */
const REPLACEMENTS = {
  '/better-sqlite3/lib/binding.js': () =>
    `exports.getBinding = () => ${HELD}.addon("better-sqlite3");`,
  '/fs-native-extensions/binding.js': () =>
    `module.exports = ${HELD}.addon("fs-native-extensions");`,
  '/backup/dist/target/import-package.js': () =>
    'export const importPackage = () => import("@aws-sdk/client-s3");',
  '/server/dist/logging/caller.js': () => 'export const callerAt = () => undefined;',
  // OpenTelemetry is optional, and is loaded at the start.
  '/server/dist/tracing/import-package.js': (path) =>
    `let own; export const importPackage = async (name) => (own ??= await import(${installedUrl(path)})).importPackage(name);`,
};

/** More ways in which our modules name other code. */
const SQLITE_OF_THREAD = /createRequire\(import\.meta\.url\)\((?:input\.)?engine\)/g;
const SIBLING = /`\.\/([\w-]+)\.\$\{extension\}`|\baddressOf\('([\w-]+)'\)/g;

/**
 * Node runs a module that has thrown again, but the bundle returns its unfinished exports to the second caller. Both the store and the WAL
 * ask for the optional lock addon, so each must get the error where it is missing, as on Alpine.
 */
const requireOf = (name) =>
  name === 'fs-native-extensions'
    ? `(${HELD}.addon("${name}"), require("${name}"))`
    : `require("${name}")`;

/** Makes modules find each other in the archive. `onEntry` gets the path of each module that a thread or helper process is told to load. */
function holdModules(onEntry) {
  return {
    name: 'hold-modules',
    resolveId: {
      filter: { id: /^(\.\/heap\.js|bufferutil|utf-8-validate)$/ },
      handler(specifier, importer) {
        // `ws` tries to load two optional addons.
        if (!specifier.startsWith('.')) return ABSENT;
        // `heap.js` has state, and is loaded before the bundle.
        return relative(dist, dirname(importer)) === ''
          ? { id: '../heap.js', external: 'absolute' }
          : null;
      },
    },
    load: {
      filter: { id: /(absent|binding\.js|caller\.js|import-package\.js)$/ },
      handler(path) {
        if (path === ABSENT) return 'throw new Error("not installed"); module.exports = {};';
        return Object.entries(REPLACEMENTS).find(([end]) => slashed(path).endsWith(end))?.[1](path);
      },
    },
    transform: {
      filter: { code: ['import.meta', BCRYPT_BINDING] },
      handler(original, path) {
        if (slashed(path).endsWith('/bcrypt/bcrypt.js'))
          return original.replace(BCRYPT_BINDING, LAZY_BCRYPT_BINDING);
        if (path.startsWith('\0') || isThirdParty(path)) return null;
        if (/import\.meta\.(?!url\b)/.test(original)) {
          this.error(
            `${path} uses a property of import.meta other than url, which the bundle would change.`,
          );
        }
        for (const [, first, second] of original.matchAll(SIBLING)) {
          onEntry(join(dirname(path), `${first ?? second}.js`), this);
        }
        const code = original
          .replace(RESOLVED, (whole, specifier) => {
            if (specifier.endsWith('/package.json')) return whole;
            if (!specifier.startsWith('@kv/')) return `"${specifier}"`;
            const entry = createRequire(path).resolve(specifier);
            onEntry(entry, this);
            return `process.getBuiltinModule("node:url").fileURLToPath(${heldUrl(entry)})`;
          })
          .replace(REQUIRED, (_, name) => requireOf(name))
          .replace(SQLITE_OF_THREAD, 'require("better-sqlite3")');
        // What is still required from the installation is needed only at the start: YAML, grpc-js and the storage engines.
        const isInstalled = code.includes('createRequire(') || nameOf(path).startsWith('etcd/');
        return code.replaceAll('import.meta.url', isInstalled ? installedUrl(path) : heldUrl(path));
      },
    },
  };
}

const finished = (code, ownUrl) =>
  asAscii(code).replace(/(?<![\w.$'"`])import\(/g, () => `${HELD}.import(${ownUrl}, `);

/** apps/etcd/src/held-code/chunks.ts calls this function. */
const asScript = (code) =>
  `(function (exports, require, module, __filename) {${finished(code, `${HELD}.urlOf("")`)}\n})\n`;

async function chunksOf(input, onEntry, outputOptions) {
  const build = await rolldown({
    input,
    cwd: dist,
    platform: 'node',
    makeAbsoluteExternalsRelative: false,
    plugins: [holdModules(onEntry)],
    checks: { ineffectiveDynamicImport: false, pluginTimings: false },
    experimental: { attachDebugInfo: 'none' },
  });
  const { output } = await build.generate({
    format: 'esm',
    keepNames: true,
    comments: false,
    ...outputOptions,
  });
  await build.close();
  return output.map(({ fileName, code, moduleIds }) => ({
    fileName,
    code: outputOptions.format === 'cjs' ? asScript(code) : finished(code, 'import.meta.url'),
    moduleIds,
  }));
}

/** Threads get a build of their own, so that each loads only the modules that it uses, and the main thread's stay in one file. */
function threadChunks(entries) {
  const input = Object.fromEntries([...entries].sort().map((path) => [nameOf(path), path]));
  const onEntry = (path, context) => {
    if (entries.has(path)) return;
    entries.add(path);
    context.emitFile({ type: 'chunk', id: path, fileName: `threads/${nameOf(path)}` });
  };
  return chunksOf(input, onEntry, {
    entryFileNames: 'threads/[name]',
    chunkFileNames: 'threads/[name].js',
  });
}

function consoleFiles() {
  const manifest = createRequire(join(dist, 'serve.js')).resolve('@kv/console/package.json');
  const folder = join(dirname(manifest), 'dist');
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort()
    .map((path) => [`console/${slashed(relative(folder, path))}`, readFileSync(path)]);
}

/** The header has the extent of the index, and the index that of each file. */
function archiveOf(files) {
  const parts = [];
  let offset = HEADER_BYTES;
  const append = (content) => {
    const bytes = Buffer.from(content);
    parts.push(bytes);
    offset += bytes.length;
    return [offset - bytes.length, bytes.length, crc32(bytes)];
  };
  const index = Object.fromEntries(files.map(([name, content]) => [name, append(content)]));
  const header = JSON.stringify(append(JSON.stringify(index))).padEnd(HEADER_BYTES);
  return Buffer.concat([Buffer.from(header), ...parts]);
}

const entries = new Set();
const main = await chunksOf(join(dist, 'serve.js'), (path) => entries.add(path), {
  format: 'cjs',
  strict: true,
  chunkFileNames: '[name].js',
  // Without this, each set of modules that the start shares with a dynamic import would become a file of its own.
  codeSplitting: { groups: [{ name: 'start', tags: ['$initial'] }] },
});
const chunks = [...main, ...(await threadChunks(entries))];
const loader = readFileSync(join(dist, 'held-code', 'loader.js'), 'utf8');
const held = [['loader.js', loader.replace(/^\/\/# sourceMappingURL=.*/m, '')], ...consoleFiles()];

const target = join(dist, 'bundle');
// The files are replaced and not overwritten, because a running member may hold them.
rmSync(target, { recursive: true, force: true });
mkdirSync(target);
for (const { fileName, code } of chunks) {
  if (fileName === START) writeFileSync(join(target, fileName), code);
  else held.push([fileName, code]);
}
writeFileSync(join(target, 'held-code.bin'), archiveOf(held));
writeFileSync(join(target, 'licenses.txt'), licencesOf(chunks, isThirdParty));
writeCodeCache(join(target, START), 'etcd');
