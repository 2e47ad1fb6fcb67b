// Uses the installed packages as an operator and an application would, on any system and any supported Node. Copy this file into a project
// that has them, and run it there. It needs no other file, so it does not use the harness. After a failure, it prints the members' logs.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { openEmbedded } from '@kv/embedded';
import { createTestCluster } from '@kv/testing';

const PATIENCE_MS = 180_000;
const PASSWORD = 'grüne Wiese';
const READY = 'ready to serve client requests';

const folder = fs.mkdtempSync(resolve('smoke-'));
const at = (...names) => join(folder, ...names);
const programOf = (name) => resolve('node_modules', '@kv', name, 'dist', 'main.js');
const env = { ...process.env, KV_WARM_UP: 'off', TMPDIR: at('tmp'), TEMP: at('tmp') };
fs.mkdirSync(at('tmp'));

function run(name, ...args) {
  const options = { env, encoding: 'utf8', timeout: PATIENCE_MS };
  const { status, stdout, stderr, error } = spawnSync(
    process.execPath,
    [programOf(name), ...args],
    options,
  );
  assert.equal(status, 0, `${name} ${args.join(' ')}: ${error ?? ''}${stdout}${stderr}`);
  return stdout;
}

const kvutl = (...args) => run('etcdutl', ...args);

async function eventually(attempt) {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    for (const { name, child } of members)
      assert.ok(child === undefined || child.exitCode === null, `${name} has exited`);
    try {
      return attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await setTimeout(500);
    }
  }
}

// These ports lie below those of the harness and of outgoing connections, so nothing takes one while its member restarts.
let nextPort = randomInt(15_000, 20_000);

async function unusedUrl() {
  for (;;) {
    const port = nextPort++;
    const probe = createServer();
    try {
      await once(probe.listen(port, '127.0.0.1'), 'listening');
      await once(probe.close(), 'close');
      return `https://127.0.0.1:${port}`;
    } catch (error) {
      // Windows reports a reserved port as EACCES.
      if (error.code !== 'EADDRINUSE' && error.code !== 'EACCES') throw error;
    }
  }
}

class Member {
  constructor(name, clientUrl, peerUrl) {
    Object.assign(this, {
      name,
      clientUrl,
      peerUrl,
      dataDir: at(name),
      logPath: at(`${name}.log`),
    });
    fs.writeFileSync(this.logPath, '');
  }

  identityIn(cluster) {
    return [
      `--name=${this.name}`,
      `--data-dir=${this.dataDir}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--initial-cluster=${cluster.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()}`,
    ];
  }

  start(cluster, ...flags) {
    const args = [
      ...this.identityIn(cluster),
      `--listen-client-urls=${this.clientUrl}`,
      `--advertise-client-urls=${this.clientUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
      ...['--auto-tls', '--peer-auto-tls', '--bcrypt-cost=4', ...flags],
    ];
    const log = fs.openSync(this.logPath, 'w');
    this.child = spawn(process.execPath, [programOf('etcd'), ...args], {
      env,
      stdio: ['ignore', log, log],
    });
    this.exit = once(this.child, 'exit');
    fs.closeSync(log);
    return this.logs(READY);
  }

  get log() {
    return fs.readFileSync(this.logPath, 'utf8');
  }

  logs(text) {
    return eventually(() =>
      assert.ok(this.log.includes(text), `${this.name} did not log "${text}"`),
    );
  }

  async kill() {
    this.child?.kill('SIGKILL');
    this.child = undefined;
    await this.exit;
  }

  kvctlWith(password, ...args) {
    const authority = join(this.dataDir, 'fixtures', 'client', 'cert.pem');
    const connection = [
      `--endpoints=${this.clientUrl}`,
      `--cacert=${authority}`,
      '--dial-timeout=30s',
      '--command-timeout=30s',
    ];
    return run('etcdctl', ...connection, `--user=root:${password}`, ...args);
  }

  kvctl(...args) {
    return eventually(() => this.kvctlWith(PASSWORD, ...args));
  }

  async expectValue(value) {
    assert.equal(await this.kvctl('get', 'key'), `key\n${value}\n`);
  }
}

const members = [];
for (const name of ['a', 'b', 'c', 'restored'])
  members.push(new Member(name, await unusedUrl(), await unusedUrl()));
const [a, b, c, restored] = members;
const cluster = [a, b, c];
const flags = [
  ...['--autopilot', `--initial-root-password-file=${at('password')}`],
  ...[`--backup-dir=${at('backup')}`, '--backup-interval=1s'],
];

const steps = {
  async 'three members with TLS and a password'() {
    fs.writeFileSync(at('password'), `${PASSWORD}\r\n`);
    await Promise.all(cluster.map((member) => member.start(cluster, ...flags)));
    await a.kvctl('put', 'key', 'first');
    await b.expectValue('first');
    await eventually(() =>
      assert.throws(() => b.kvctlWith('wrong', 'get', 'key'), /authentication failed/),
    );
    assert.doesNotMatch(a.log, /check file permission/);
  },

  async 'a kill and a restart'() {
    await a.kill();
    await b.kvctl('put', 'key', 'second');
    await a.start(cluster, ...flags, '--io-threads=2');
    await a.expectValue('second');
  },

  async 'a repair'() {
    await eventually(() =>
      assert.match(c.kvctlWith(PASSWORD, 'feature', 'list'), /^repair, enabled/m),
    );
    await c.kill();
    const store = join(c.dataDir, 'member', 'snap', 'db');
    fs.writeFileSync(store, Buffer.alloc(8192, 'x'));
    fs.rmSync(`${store}-wal`, { force: true });
    await c.start(cluster, ...flags);
    await c.expectValue('second');
    assert.equal(fs.readdirSync(join(c.dataDir, 'member', 'set-aside')).length, 1);
  },

  async 'a backup, verify and dump'() {
    await c.kvctl('snapshot', 'save', at('snapshot.db'));
    await eventually(() => assert.match(kvutl('snapshot', 'dump', at('backup')), /second/));
    for (const member of cluster) await member.kill();
    assert.match(kvutl('snapshot', 'dump', at('snapshot.db')), /second/);
    for (const source of ['snapshot.db', 'backup']) kvutl('snapshot', 'verify', at(source));
    assert.deepEqual(
      fs.readdirSync(at('tmp')).filter((name) => name.startsWith('kvutl-')),
      [],
    );
  },

  async 'a restore'() {
    kvutl('snapshot', 'restore', at('backup'), ...restored.identityIn([restored]));
    assert.deepEqual(fs.readdirSync(restored.dataDir), ['member']);
    await restored.start([restored]);
    await restored.expectValue('second');
    await restored.kill();
  },

  async 'the embedded store'() {
    const first = await openEmbedded({ dataDir: at('embedded') });
    await first.kv.put('key', 'embedded');
    await first.close();
    const second = await openEmbedded({ dataDir: at('embedded') });
    assert.equal((await second.kv.find('key')).text(), 'embedded');
    await second.close();
  },

  async 'a test cluster'() {
    const simulated = await createTestCluster({ members: 3 });
    const client = await simulated.client();
    await client.kv.put('key', 'tested');
    simulated.crash(await simulated.leader());
    await simulated.leader();
    assert.equal((await client.kv.find('key')).text(), 'tested');
    await simulated.close();
  },
};

try {
  for (const [name, step] of Object.entries(steps)) {
    await step();
    console.log(`ok: ${name}`);
  }
} catch (error) {
  for (const { name, log } of members) console.error(`== ${name}\n${log.slice(-3000)}`);
  throw error;
} finally {
  for (const member of members) await member.kill();
}
fs.rmSync(folder, { recursive: true, maxRetries: 5 });
console.log(`passed on ${process.platform} with Node ${process.versions.node}`);
