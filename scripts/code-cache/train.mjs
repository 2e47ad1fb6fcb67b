// Records which functions the built daemon and kvutl run in ordinary use, in the lists beside this file. Commit them: the build compiles
// exactly these functions into the code caches. If the build itself trained, timing would decide the set, and two builds would differ.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, until } from '../package/programs.mjs';
import { run } from '../package/run.mjs';
import { root } from '../toolchain.mjs';
import { functionsOf } from './functions.mjs';
import { listOf } from './write.mjs';

const BUNDLES = { etcd: 'etcd/dist/bundle/start.js', kvutl: 'etcdutl/dist/bundle/kvutl.js' };
const TRANSACTION = 'mod("a") > "0"\n\nput a 2\n\nget a\n\n';

using work = mkdtempDisposableSync(join(tmpdir(), 'kv-training-'));
const coverage = join(work.path, 'coverage');
const env = { PATH: process.env.PATH, NODE_V8_COVERAGE: coverage, NODE_DISABLE_COMPILE_CACHE: '1' };
const options = { cwd: work.path, env };
const program = (name) => join(root, 'bin', name);
const kvutl = (...args) => run(program('kvutl'), args, { ...options, stdio: 'pipe' });

/** Runs the members until `use` has finished. */
async function withMembers(members, use) {
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join();
  const running = members.map(({ name, client, peer }) => {
    const flags = [
      `--name=${name}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=${cluster}`,
      ...(client.startsWith('https') ? ['--auto-tls', '--peer-auto-tls'] : []),
    ];
    const child = spawn(program('etcd'), flags, {
      ...options,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const member = { child, closed: once(child, 'close'), log: '' };
    child.stderr.setEncoding('utf8').on('data', (text) => (member.log += text));
    return member;
  });
  try {
    await until('the members', () => running.every(({ log }) => log.includes('ready to serve')));
    for (const { client } of members) use(client);
  } finally {
    for (const { child } of running) child.kill();
    await Promise.all(running.map(({ closed }) => closed));
  }
}

/** Sends the requests that the clients of a new cluster begin with. */
function sendRequests(client) {
  const flags = [`--endpoints=${client}`, '--insecure-skip-tls-verify', '--command-timeout=60s'];
  const kvctl = (command, input) =>
    run(program('kvctl'), [...flags, ...command.split(' ')], {
      cwd: work.path,
      stdio: 'pipe',
      input,
    });
  const [, lease] = kvctl('lease grant 60').split(' ');
  for (const command of [
    `put a 1 --lease=${lease}`,
    'put b 1',
    'get --prefix a',
    'del b',
    'endpoint status',
  ])
    kvctl(command);
  kvctl('txn', TRANSACTION);
  return kvctl;
}

async function describeMember(name, scheme) {
  const url = async () => `${scheme}://127.0.0.1:${await freePort()}`;
  return { name, client: await url(), peer: await url() };
}

function writeList(name, bundle) {
  const ends = new Set(
    readdirSync(coverage)
      .flatMap((file) => JSON.parse(readFileSync(join(coverage, file), 'utf8')).result)
      .filter(({ url }) => url.endsWith(bundle))
      .flatMap(({ functions }) => functions.map(({ ranges: [whole] }) => whole))
      .filter(({ count }) => count > 0)
      .map(({ endOffset }) => endOffset),
  );
  const functions = functionsOf(readFileSync(join(root, 'apps', bundle), 'latin1'));
  const names = new Set(functions.filter(({ end }) => ends.has(end)).map((each) => each.name));
  if (names.size === 0) throw new Error(`Node has recorded no function of ${bundle}.`);
  writeFileSync(listOf(name), `${[...names].sort().join('\n')}\n`);
  process.stdout.write(`${name}: ${names.size} names\n`);
}

const single = [await describeMember('single', 'http')];
await withMembers(single, sendRequests);
await withMembers(single, (client) => sendRequests(client)('snapshot save snapshot.db'));
const three = await Promise.all(['m1', 'm2', 'm3'].map((name) => describeMember(name, 'https')));
await withMembers(three, sendRequests);
kvutl('version');
kvutl('snapshot', 'status', 'snapshot.db');
kvutl('snapshot', 'restore', 'snapshot.db', '--data-dir=restored');
for (const [name, bundle] of Object.entries(BUNDLES)) writeList(name, bundle);
