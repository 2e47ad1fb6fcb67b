// Runs in a project that has installed all our packages, and checks that `instanceof` holds for the classes of their entry points.
// Several tarballs contain copies of the same packages, and an error may come from any copy.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const CORE = ['raft', 'wal', 'mvcc', 'lease', 'watch', 'server', 'client', 'ctl'];
const ENTRY_POINTS = [
  ...CORE,
  'raft/codec',
  'client/raw',
  'client/transport',
  'embedded',
  'testing',
];
/** Their copies give the application nothing but errors, and clients of the application's own `@kv/client`. */
const SELF_CONTAINED = /^node_modules\/@kv\/(embedded|testing)\/lib\//;
/** The application makes these for a transport of its own. No package returns one from another copy. */
const ONLY_MADE_BY_CALLERS = ['PulledStream'];

const modules = globSync('node_modules/@kv/**/dist/**/*.js')
  .map((path) => path.replaceAll('\\', '/'))
  // The three programs run in processes of their own.
  .filter((path) => !/^node_modules\/@kv\/etcd|\/dist\/cjs\//.test(path))
  .map((path) => ({ path, text: readFileSync(path, 'utf8') }));

/** Returns, for example, `mvcc/dist/errors.js` for every copy of that module. */
const originOf = (path) => /[\w-]+\/dist\/.*/.exec(path)[0];

/** Returns the declarations of a class in all copies of its module. */
async function copiesOf(exported) {
  const { name } = exported;
  const declaration = new RegExp(`^export class ${name}\\b`, 'm');
  const found = [];
  for (const { path } of modules.filter(({ text }) => declaration.test(text)))
    found.push({ path, copy: (await import(pathToFileURL(resolve(path)).href))[name] });
  const own = found.find(({ copy }) => copy === exported);
  assert(own !== undefined, `no module declares ${name}`);
  return found.filter(({ path }) => originOf(path) === originOf(own.path));
}

const classes = new Set();
for (const entry of ENTRY_POINTS) {
  for (const value of Object.values(await import(`@kv/${entry}`)))
    if (typeof value === 'function' && /^class\b/.test(String(value))) classes.add(value);
}

const failing = [];
let foreignCount = 0;
for (const exported of classes) {
  if (ONLY_MADE_BY_CALLERS.includes(exported.name)) continue;
  const isError = exported.prototype instanceof Error;
  for (const { path, copy } of await copiesOf(exported)) {
    if (copy === exported || (!isError && SELF_CONTAINED.test(path))) continue;
    foreignCount += 1;
    if (!(Object.create(copy.prototype) instanceof exported))
      failing.push(`${exported.name} of ${path}`);
  }
}
assert.deepEqual(failing, []);
assert(foreignCount > 0, 'no copy was found, so the search does not fit the packages');

const { Client, KvError } = await import('@kv/client');
const cluster = await (await import('@kv/testing')).createTestCluster();
const embedded = await (await import('@kv/embedded')).openEmbedded({ dataDir: 'classes' });
for (const client of [embedded, await cluster.client()]) {
  assert(client instanceof Client);
  await assert.rejects(client.kv.put('key', 'value', { lease: 7n }), KvError);
  await client.close();
}
await cluster.close();
console.log(`instanceof holds for ${classes.size} classes and ${foreignCount} copies`);
