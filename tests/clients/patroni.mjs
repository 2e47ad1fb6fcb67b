#!/usr/bin/env node
/**
 * Patroni keeps PostgreSQL available with our store: two nodes on three members. The leader's processes are killed, and the other node takes
 * over with all data; a member is killed, and nothing changes. Prints what happens, and exits 1 at the first surprise.
 *
 *   node patroni.mjs     needs Patroni with etcd3 (`pip install "patroni[etcd3]" "psycopg[binary]"`) and PostgreSQL
 *
 * PATRONI and PG_BIN name the program and the folder where they are not found; ETCD another daemon than ours. PostgreSQL does not run as
 * root, who starts it as the user `postgres`.
 */
import { execFileSync, spawn } from 'node:child_process';
import {
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { BIN, Cluster, freePorts } from '@kv/harness';

const etcd = process.env.ETCD ?? join(BIN, 'etcd');
const patroni = process.env.PATRONI ?? inPath('patroni');
const pgBin = process.env.PG_BIN ?? newestPostgres();

function inPath(name) {
  const folders = (process.env.PATH ?? '').split(delimiter);
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

function newestPostgres() {
  const root = '/usr/lib/postgresql';
  const versions = existsSync(root) ? readdirSync(root) : [];
  const newest = versions.sort((a, b) => Number(b) - Number(a))[0];
  return newest === undefined ? undefined : join(root, newest, 'bin');
}

if (patroni === undefined || pgBin === undefined) {
  console.log(`patroni skipped: no ${patroni === undefined ? 'Patroni' : 'PostgreSQL'} here`);
  process.exit(0);
}

const ttlSeconds = 20; // The least that Patroni takes.
const patienceMs = 180_000;
const folder = mkdtempSync(join(tmpdir(), 'kv-patroni-'));
const owner = process.getuid() === 0 ? ownerOf('postgres') : {};
const processes = [];
/** Of processes that ended by themselves. */
const problems = [];

function ownerOf(user) {
  const id = (flag) => Number(execFileSync('id', [flag, user], { encoding: 'utf8' }));
  return { uid: id('-u'), gid: id('-g') };
}

function makeFolder(name) {
  const path = join(folder, name);
  mkdirSync(path, { mode: 0o700 });
  if (owner.uid !== undefined) chownSync(path, owner.uid, owner.gid);
  return path;
}

function start(name, command, args, options = {}) {
  const log = openSync(join(folder, `${name}.log`), 'a');
  const child = spawn(command, args, { stdio: ['ignore', log, log], ...options });
  reportFailure(name, child);
  processes.push(child);
  return child;
}

function reportFailure(name, child) {
  child.on('error', ({ message }) => {
    problems.push(`${name}: ${message}`);
  });
  child.on('exit', (code) => {
    if (code !== null && code !== 0) problems.push(`${name} ended with exit code ${code}`);
  });
}

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

async function until(what, look) {
  const startMs = performance.now();
  for (let last; performance.now() - startMs < patienceMs; await pause(250)) {
    if (problems.length > 0) throw new Error(problems.join('; '));
    try {
      if ((last = await look()) !== false) {
        console.log(`${what}: after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
        return last;
      }
    } catch {
      // Not there yet.
    }
  }
  throw new Error(`not within ${patienceMs / 1000} s: ${what}`);
}

/** One node: Patroni with its PostgreSQL. */
class Node {
  constructor(name, hosts, [api, pg]) {
    this.name = name;
    this.api = `http://127.0.0.1:${api}`;
    this.pg = pg;
    this.data = join(makeFolder(name), 'data');
    const trust = [
      'local all all trust',
      'host all all 127.0.0.1/32 trust',
      'host replication all 127.0.0.1/32 trust',
    ];
    const config = {
      scope: 'kv',
      namespace: '/service/',
      name,
      etcd3: { hosts },
      restapi: { listen: `127.0.0.1:${api}`, connect_address: `127.0.0.1:${api}` },
      bootstrap: {
        dcs: { ttl: ttlSeconds, loop_wait: 2, retry_timeout: 5 },
        initdb: [{ encoding: 'UTF8' }, { locale: 'C' }],
        pg_hba: trust,
      },
      postgresql: {
        listen: `127.0.0.1:${pg}`,
        connect_address: `127.0.0.1:${pg}`,
        data_dir: this.data,
        bin_dir: pgBin,
        pgpass: join(folder, name, 'pgpass'),
        pg_hba: trust,
        authentication: {
          superuser: { username: 'postgres', password: 'secret' },
          replication: { username: 'replicator', password: 'secret' },
        },
        parameters: { unix_socket_directories: join(folder, name) },
      },
    };
    // JSON is YAML.
    const path = join(folder, name, 'patroni.yml');
    writeFileSync(path, JSON.stringify(config));
    this.child = start(name, patroni, [path], { ...owner, cwd: join(folder, name) });
  }

  async role() {
    const { role, state } = await (await fetch(`${this.api}/patroni`)).json();
    return state === 'running' || state === 'streaming' ? role : state;
  }

  sql(text) {
    const url = `postgresql://postgres:secret@127.0.0.1:${this.pg}/postgres`;
    const options = { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] };
    return execFileSync(join(pgBin, 'psql'), ['-AtX', '-c', text, url], options).trim();
  }

  kill() {
    this.child.kill('SIGKILL');
    const pidFile = join(this.data, 'postmaster.pid');
    if (existsSync(pidFile))
      process.kill(Number(readFileSync(pidFile, 'utf8').split('\n')[0]), 'SIGKILL');
  }
}

const isLeader = async (node) => ['primary', 'master'].includes(await node.role());

const nodes = [];
const store = await Cluster.create({ program: etcd, warmsUp: true });
try {
  chownSync(folder, owner.uid ?? process.getuid(), owner.gid ?? process.getgid());
  await store.start();
  for (const member of store.members) reportFailure(member.name, member.process.child);
  const hosts = store.members.map(({ endpoint }) => endpoint);
  const ports = await freePorts(4);
  const first = new Node('a', hosts, ports.slice(0, 2));
  nodes.push(first);
  await until('the first node leads', () => isLeader(first));
  await until(
    'it takes writes',
    () => first.sql('create table if not exists t (n int)') !== undefined,
  );
  const second = new Node('b', hosts, ports.slice(2));
  nodes.push(second);
  await until('the second follows', async () => (await second.role()) === 'replica');
  first.sql('insert into t values (1)');
  await until('it has the data', () => second.sql('select count(*) from t') === '1');
  first.kill();
  await until("the leader's processes are killed, and the second leads", () => isLeader(second));
  await until('it has all data and takes writes', () => {
    second.sql('insert into t select 2 where not exists (select from t where n = 2)');
    return second.sql('select count(*) from t') === '2';
  });
  await store.member(0).kill();
  // Longer than the leader could stay without the store.
  for (const endMs = performance.now() + 1.5 * ttlSeconds * 1000; performance.now() < endMs;) {
    if (!(await isLeader(second)))
      throw new Error('the leader stepped down with one member of the store');
    await pause(500);
  }
  second.sql('insert into t values (3)');
  console.log('a member of the store is killed, and the leader goes on\npatroni: ok');
} catch (error) {
  console.error(`patroni: ${error.message}; logs: ${folder}`);
  process.exitCode = 1;
} finally {
  for (const node of nodes) {
    try {
      node.kill();
    } catch {
      // It was killed before.
    }
  }
  for (const child of processes) child.kill('SIGKILL');
  await store.close();
  for (const member of store.members)
    writeFileSync(join(folder, `member-${member.name}.log`), member.processes[0]?.stderr ?? '');
  if (process.exitCode !== 1) rmSync(folder, { recursive: true, force: true });
}
