// npm run check:artifacts: uses every artifact for this processor as a user would, each in an empty folder. options.mjs describes the
// arguments. `npm run release` runs the full check before it signs, and the slow tests run the npm installs with --quick.
// It needs the npm registry. The full check also needs moto as a server for S3.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http2';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../toolchain.mjs';
import { checkOptions } from './options.mjs';
import { BILL } from './program-folder.mjs';
import {
  expect,
  freePort,
  has,
  inImage,
  openConsole,
  putAndGet,
  restoreNamespace,
  runIn,
  step,
  until,
  withMember,
  writeClusterFolder,
} from './programs.mjs';
import { run } from './run.mjs';

const options = checkOptions(process.argv.slice(2));
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const name = `kv-${version}-linux-${process.arch}`;

/** Made-up credentials for moto. With them, the SDK asks no other source. */
const AWS_ENV = {
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  AWS_REGION: 'us-east-1',
  AWS_EC2_METADATA_DISABLED: 'true',
};

/** Turbo restores each package whose sources this clone has already built, and compiles the others. */
const QUICK_ENV = { TURBO_CACHE_DIR: join(root, '.turbo', 'cache'), npm_config_audit: 'false' };

/** With the build cache, an install from git takes a minute on two idle cores, and up to four beside other tests. */
const INSTALL_MS_MAX = (options.quick ? 6 : 20) * 60_000;

/** The environment of whoever ran this command: their Node and npm, without the toolchain and without what `npm run` adds. */
function userEnv() {
  const isAdded = (key) =>
    /^(npm_(package|lifecycle|command|config_(local_prefix|user_agent))|NODE$|INIT_CWD)/.test(key);
  const env = Object.fromEntries(Object.entries(process.env).filter(([key]) => !isAdded(key)));
  const folders = env.PATH.split(delimiter).filter((each) => !each.includes('/node_modules/'));
  return { ...env, ...AWS_ENV, ...(options.quick ? QUICK_ENV : {}), PATH: folders.join(delimiter) };
}

function findMoto() {
  const candidates = [process.env.MOTO_SERVER, 'moto_server'];
  const found = [...candidates, join(root, '.toolchain/moto/bin/moto_server')].find(
    (program) => program !== undefined && has(program),
  );
  if (found !== undefined) return found;
  throw new Error(
    "moto is needed as a server for S3: run pip install 'moto[s3]' flask flask-cors, or set MOTO_SERVER to its moto_server",
  );
}

async function startMoto(stack) {
  const port = await freePort();
  const server = spawn(findMoto(), ['-H', '127.0.0.1', '-p', String(port)], { stdio: 'ignore' });
  const exited = once(server, 'exit');
  stack.defer(async () => {
    server.kill();
    await exited;
  });
  const endpoint = `http://127.0.0.1:${port}`;
  const createBucket = () => fetch(`${endpoint}/backups`, { method: 'PUT' });
  await until('moto', async () => (await createBucket().catch(() => undefined))?.ok);
  return endpoint;
}

/** A collector of traces that only keeps the bytes of its requests. */
async function startCollector(stack) {
  const collector = { received: '' };
  const server = createServer((request, response) => {
    request.setEncoding('latin1').on('data', (text) => (collector.received += text));
    request.on('end', () => {
      response.writeHead(200, { 'content-type': 'application/grpc' });
      response.addTrailers({ 'grpc-status': '0' });
      response.end(Buffer.alloc(5));
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  stack.defer(() => void server.close());
  return Object.assign(collector, { address: `127.0.0.1:${server.address().port}` });
}

/** A backup to S3 with tracing on, and a restore from it. */
async function checkBackupAndTracing(installation, bucket) {
  if (options.quick) return;
  await using stack = new AsyncDisposableStack();
  const collector = await startCollector(stack);
  const flags = [
    '--data-dir=first',
    `--backup-dir=${bucket}`,
    '--backup-interval=1s',
    '--enable-distributed-tracing',
    `--distributed-tracing-address=${collector.address}`,
    '--distributed-tracing-sampling-rate=1000000',
  ];
  await withMember(installation, flags, async (member) => {
    putAndGet(member);
    const listing = () => runIn(installation, 'kvutl', 'snapshot', 'list', bucket);
    await until('a span', () => collector.received.includes('etcdserverpb.KV/Put'));
    await until('the backup', () => /revisions? (\d+ to )?2\b/.test(listing()));
  });
  runIn(installation, 'kvutl', 'snapshot', 'restore', bucket, '--data-dir=restored');
  await withMember(installation, ['--data-dir=restored'], ({ kvctl }) => {
    expect(kvctl('get', 'greeting'), 'hello');
  });
}

/** kvutl has to find the daemon in each kind of installation. The ports are below the ephemeral ones and those of the tests. */
function checkPracticeCluster(installation) {
  if (options.quick) return;
  const cluster = (...args) => runIn(installation, 'kvutl', 'cluster', ...args);
  expect(cluster('run', 'practice', '--background', '--port=22579'), 'The cluster is ready.');
  cluster('stop', 'practice');
}

/** A member on each engine. `addBinding` is called with the error of a member that lacks one. */
async function checkEngines(installation, addBinding) {
  for (const engine of options.quick ? [] : ['rocksdb', 'leveldb']) {
    const flags = [`--data-dir=${engine}`, `--storage-engine=${engine}`];
    await withMember(installation, flags, putAndGet).catch((error) => {
      if (addBinding === undefined) throw error;
      addBinding(error);
      return withMember(installation, flags, putAndGet);
    });
  }
  writeClusterFolder(installation);
  // After the engines, because adding one must not remove SQLite's driver.
  await withMember(installation, ['--data-dir=sqlite'], async (member) => {
    putAndGet(member);
    restoreNamespace(member);
    await openConsole(member);
    expect(readFileSync(`/proc/${member.pid}/comm`, 'utf8'), 'etcd');
  });
}

async function checkArchive({ folder, from, bucket }) {
  run('tar', ['-xf', join(from, `${name}.tar.gz`), '-C', folder]);
  for (const path of ['deploy/etcd.service', 'docs/guides/install.md'])
    accessSync(join(folder, name, path));
  const { component } = JSON.parse(readFileSync(join(folder, name, 'lib', BILL), 'utf8')).metadata;
  expect(`${component.name} ${component.version}`, `kv ${version}`);
  const installation = {
    command: (program) => [join(folder, name, 'bin', program)],
    options: { cwd: folder, env: { ...AWS_ENV, PATH: '/nonexistent' } },
  };
  await checkEngines(installation);
  await checkBackupAndTracing(installation, bucket);
  checkPracticeCluster(installation);
}

async function checkImage({ folder, from, bucket }) {
  run('tar', ['-xf', join(from, `${name}.image.tar`), '-C', folder]);
  const files = join(folder, 'root');
  mkdirSync(files);
  const [{ Layers: layers }] = JSON.parse(readFileSync(join(folder, 'manifest.json'), 'utf8'));
  for (const layer of layers) run('tar', ['-xf', join(folder, layer), '-C', files]);
  // A container runtime would provide this device, which Node opens for the unused streams of a child.
  mkdirSync(join(files, 'dev'), { recursive: true });
  writeFileSync(join(files, 'dev', 'null'), '');
  const installation = inImage(files, AWS_ENV);
  await checkEngines(installation);
  await checkBackupAndTracing(installation, bucket);
  checkPracticeCluster(installation);
}

const READ_WITH_CLIENT = `
  import { Client } from 'kv';
  const client = await Client.open({ endpoints: [process.argv[1]] });
  console.log(Buffer.from((await client.kv.find('greeting')).value).toString());
  await client.close();`;

const USE_EMBEDDED = `
  require('kv/embedded').openEmbedded({ dataDir: 'embedded' }).then(async (client) => {
    await client.kv.put('greeting', 'embedded');
    console.log((await client.kv.find('greeting')).text(), String(client instanceof require('kv').Client));
    await client.close();
  });`;

/**
 * npm can hang while it packs a git clone, after all our scripts have ended. So an install has a deadline, and one that misses it is
 * reported and repeated once. An install that fails is not repeated.
 */
function installWithNpm(source, folder, env) {
  const limits = { timeout: INSTALL_MS_MAX, killSignal: 'SIGKILL' };
  const install = () =>
    run('npm', ['install', source], { cwd: folder, env, stdio: 'pipe', ...limits });
  try {
    install();
  } catch (error) {
    if (error.code !== 'ETIMEDOUT') throw error;
    process.stdout.write(`npm did not finish in ${INSTALL_MS_MAX / 1000} s, and is run again\n`);
    rmSync(join(folder, 'node_modules'), { recursive: true, force: true });
    install();
  }
}

/** Installs `source` with the user's Node and npm. What is missing afterwards is added by the command that the member's error names. */
async function checkNpm(source, { folder, bucket }, mayLackNode) {
  const env = userEnv();
  const shell = (command) => run('sh', ['-c', command], { cwd: folder, env, stdio: 'pipe' });
  const follow = (pattern) => (error) => {
    const command = pattern.exec(error.message)?.[0];
    if (command === undefined) throw error;
    shell(command);
  };
  // Otherwise npm would look for a project in the folders above.
  writeFileSync(join(folder, 'package.json'), '{}\n');
  if (source.startsWith('git+')) shell('echo allow-git=root >> .npmrc');
  installWithNpm(source, folder, env);
  // What npx does, but without a process between us and the member.
  const bin = join(folder, 'node_modules', '.bin');
  const installation = {
    command: (program) => [join(bin, program)],
    options: { cwd: folder, env: { ...env, PATH: `${bin}${delimiter}${env.PATH}` } },
  };
  expect(shell('npx --no -- etcd --version'), version);
  if (mayLackNode) {
    await withMember(installation, [], () => undefined).catch(follow(/npm install node@\d+/));
  }
  await withMember(installation, [], async (member) => {
    putAndGet(member);
    restoreNamespace(member);
    await openConsole(member);
    const args = ['--input-type=module', '--eval', READ_WITH_CLIENT, member.client];
    expect(run('node', args, { cwd: folder, env }), 'hello');
  });
  expect(runIn(installation, 'kvutl', 'version'), version);
  // The user's own Node may be too old for the embedded store.
  expect(run(process.execPath, ['--eval', USE_EMBEDDED], { cwd: folder, env }), 'embedded true');
  if (options.quick) return;
  await checkEngines(installation, follow(/npm install( [@\w/-]+@[\d.]+)+/));
  await checkBackupAndTracing(installation, bucket);
  checkPracticeCluster(installation);
}

const checks = {
  archive: checkArchive,
  image: checkImage,
  tarball: (place) => checkNpm(join(place.from, `kv-${version}.tgz`), place, true),
  git: (place) => checkNpm(`git+${pathToFileURL(root).href}`, place, false),
};

async function main() {
  await using stack = new AsyncDisposableStack();
  const endpoint = options.quick ? undefined : await startMoto(stack);
  const work = mkdtempSync(join(tmpdir(), 'kv-artifacts-'));
  stack.defer(() => rmSync(work, { recursive: true, force: true }));
  const from = resolve(options.from ?? join(work, 'release'));
  const packed = options.only.filter((kind) => kind !== 'git').map((kind) => `--only=${kind}`);
  if (options.from === undefined && packed.length > 0) {
    const args = [
      join(import.meta.dirname, 'main.mjs'),
      ...packed,
      `--arch=${process.arch}`,
      `--out=${from}`,
    ];
    if (!(await step('package', () => run(process.execPath, args)))) return;
  }
  for (const kind of options.only) {
    const folder = mkdtempSync(join(work, `${kind}-`));
    const bucket = `s3://backups/${kind}?endpoint=${endpoint}`;
    await step(kind, () => checks[kind]({ folder, from, bucket }));
  }
}

await main().catch((error) => {
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
});
