// Runs the packed programs as a user would: the part that the quick check and the check of all artifacts share.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { containerConfig } from './image.mjs';
import { run } from './run.mjs';

const WAIT_MS_MAX = 120_000;
const POLL_MS = 200;

export function has(program) {
  return spawnSync('sh', ['-c', 'command -v "$0"', program]).status === 0;
}

export async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  server.close();
  return port;
}

export function expect(actual, expected) {
  if (!actual.includes(expected)) throw new Error(`expected ${expected} in:\n${actual}`);
}

/** Polls until `holds` returns true. */
export async function until(what, holds, waitMsMax = WAIT_MS_MAX) {
  const deadlineMs = performance.now() + waitMsMax;
  while (!(await holds())) {
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Runs one step, reports it with its duration, and returns whether it succeeded. */
export async function step(title, action) {
  const startMs = performance.now();
  let problem = '';
  try {
    await action();
  } catch (error) {
    problem = `${error.message}\n`;
    process.exitCode = 1;
  }
  const seconds = Math.round((performance.now() - startMs) / 1000);
  process.stdout.write(`${problem === '' ? 'ok  ' : 'FAIL'} ${title} (${seconds} s)\n${problem}`);
  return problem === '';
}

/** A user other than root may call chroot in a user namespace. */
const AS_ROOT = process.getuid?.() === 0 ? [] : ['--map-root-user'];

/** Returns the reason if this user cannot enter an image. Ubuntu 24.04 and most containers forbid user namespaces. */
export function imageProblem() {
  if (spawnSync('unshare', [...AS_ROOT, '--root=/', 'true']).status === 0) return undefined;
  return 'running the image needs root or a user namespace';
}

/**
 * An installation says how its programs are started: `command(name)` gives the program and its first arguments, and `options` the working
 * directory and the environment. This one is the unpacked image in the folder `files`, which becomes the root directory.
 */
export function inImage(files, env = {}) {
  const problem = imageProblem();
  if (problem !== undefined) throw new Error(problem);
  const place = [`--root=${files}`, `--wd=${containerConfig.WorkingDir}`];
  const own = Object.fromEntries(containerConfig.Env.map((pair) => pair.split('=')));
  const command = (name) => ['unshare', ...AS_ROOT, ...place, `/usr/local/bin/${name}`];
  return { command, options: { env: { ...own, PATH: '/usr/sbin:/usr/bin:/sbin:/bin', ...env } } };
}

/** Runs a program of an installation, and returns its standard output. */
export function runIn({ command, options }, name, ...args) {
  const [program, ...rest] = command(name);
  return run(program, [...rest, ...args], { ...options, stdio: 'pipe' });
}

/** Starts a member of an installation, waits until it serves, calls `use`, and stops it. A failure includes the member's log. */
export async function withMember(installation, flags, use) {
  const client = `http://127.0.0.1:${await freePort()}`;
  const urls = [
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    '--listen-peer-urls=http://127.0.0.1:0',
  ];
  const [program, ...rest] = installation.command('etcd');
  const options = { ...installation.options, stdio: ['ignore', 'ignore', 'pipe'] };
  const daemon = spawn(program, [...rest, ...urls, ...flags], options);
  const closed = once(daemon, 'close');
  let log = '';
  let hasExited = false;
  daemon.stderr.setEncoding('utf8').on('data', (text) => (log += text));
  daemon.once('close', () => (hasExited = true));
  const timeout = `--command-timeout=${installation.waitMsMax ?? 60_000}ms`;
  const kvctl = (...args) =>
    runIn(installation, 'kvctl', `--endpoints=${client}`, timeout, ...args);
  try {
    const isOver = () => hasExited || log.includes('ready to serve client requests');
    await until('the member', isOver, installation.waitMsMax);
    if (hasExited) throw new Error('the member exited');
    return await use({ kvctl, client, pid: daemon.pid, installation });
  } catch (error) {
    throw new Error(`${error.message}\n${log}`, { cause: error });
  } finally {
    daemon.kill();
    await closed;
  }
}

/** Writes a key to a member of {@link withMember} and reads it back. */
export function putAndGet({ kvctl }) {
  expect(kvctl('put', 'greeting', 'hello'), 'OK');
  expect(kvctl('get', 'greeting'), 'hello');
}

/** Fetches the page of the web console, and every file that the page names. */
async function readConsole(origin) {
  const read = async (name) => {
    const response = await fetch(new URL(name, `${origin}/console/`));
    if (!response.ok) throw new Error(`the console's file ${name} has status ${response.status}`);
    return response.text();
  };
  const page = await read('./');
  expect(page, '<script');
  for (const [, name] of page.matchAll(/(?:src|href)="(\.\/[^"]+)"/g)) await read(name);
}

/** Opens the console of a member of {@link withMember}, and that of `kvctl console`, through which it also watches a key. */
export async function openConsole({ client, installation }) {
  await readConsole(client);
  const [program, ...rest] = installation.command('kvctl');
  const args = [...rest, 'console', `--endpoints=${client}`, '--command-timeout=60s'];
  const kvctl = spawn(program, args, installation.options);
  const closed = once(kvctl, 'close');
  let [printed, log] = ['', ''];
  kvctl.stdout.setEncoding('utf8').on('data', (text) => (printed += text));
  kvctl.stderr.setEncoding('utf8').on('data', (text) => (log += text));
  try {
    await until('kvctl console', () => kvctl.exitCode !== null || printed.endsWith('\n'));
    const { origin, host, hash } = new URL(printed);
    await readConsole(origin);
    const headers = { authorization: hash.slice('#token='.length) };
    const session = await fetch(`${origin}/_kv/console/session`, { method: 'POST', headers });
    const socket = new globalThis.WebSocket(`ws://${host}/v3/watch`, [
      'Bearer',
      (await session.json()).key,
    ]);
    socket.onopen = () => socket.send('{"create_request":{"key":"AA=="}}');
    const { data = 'no response' } = await new Promise((resolve) => {
      socket.onmessage = socket.onclose = resolve;
    });
    expect(data, '"created":true');
  } catch (error) {
    throw new Error(`kvctl console: ${error.message}\n${log}`, { cause: error });
  } finally {
    kvctl.kill();
    await closed;
  }
}

/** `kvctl undo --backup` starts kvutl, so it has to find that program in every kind of installation. */
export function restoreNamespace({ kvctl }) {
  for (const name of ['kube-system', 'shop']) {
    kvctl('put', `/registry/namespaces/${name}`, '{"apiVersion":"v1","kind":"Namespace"}');
  }
  kvctl('snapshot', 'save', 'namespace.db');
  kvctl('del', '/registry/namespaces/shop');
  expect(kvctl('undo', '--namespace=shop', '--backup=namespace.db', '--yes'), 'Done: 1 object.');
}

/** Only `kvutl cluster` loads the X.509 library, so nothing else shows that an installation has all of it. */
export function writeClusterFolder(installation) {
  runIn(installation, 'kvutl', 'cluster', 'init', 'checked-cluster', 'm1=127.0.0.1');
  expect(runIn(installation, 'kvctl', '--cluster-dir=checked-cluster', 'env'), 'client.crt');
}
