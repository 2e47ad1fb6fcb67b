// Measures a cluster in which two of five members have dead names, and whose backup folder hangs. It needs Linux, root, FUSE and etcdctl.
// Usage: node tests/dead-hosts/main.mjs [FOLDER_WITH_ETCD_AND_KVCTL]. It exits with 1 if a limit is missed.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { BIN, Cluster, DaemonProcess, etcdPath, freePort } from '@kv/harness';
import { hangFolder, replaceNameService } from './faults.mjs';

const bin = resolve(process.argv[2] ?? BIN);
const etcdctl = etcdPath('etcdctl');
if (!existsSync(etcdctl)) throw new Error(`${etcdctl} is missing. Set REF to etcd's folder.`);

if (process.argv[3] !== 'inside') {
  const again = [process.execPath, import.meta.filename, bin, 'inside'];
  process.exit(spawnSync('unshare', ['-nm', ...again], { stdio: 'inherit' }).status ?? 1);
}

const ROUNDS = 5;
const ROUND_MS = 5000;
const WAIT_MS = 60_000;
/** How much longer than etcdctl a command may take, beyond what it takes longer without any fault. */
const COMMAND_SLACK_MS = 500;
const NAMES = ['a', 'b', 'c', 'd', 'e'];
const LIVE = NAMES.slice(0, 3);

const folder = mkdtempSync(join(tmpdir(), 'kv-dead-hosts-'));
const backupDir = join(folder, 'backup');
const commands = [];
let cluster;
const hostOf = (name) => `${name}.cluster.test`;
const memberOf = (name) => cluster.member(NAMES.indexOf(name));
const clientUrl = (name) => memberOf(name).clientUrl;
const quantile = (values, q) => values.toSorted((x, y) => x - y)[Math.floor(q * values.length)];

function launch(program, args) {
  commands.push(new DaemonProcess({ program, args, warmsUp: true }));
  return commands.at(-1);
}

function saveLog(name, processes) {
  writeFileSync(
    join(folder, `${name}.log`),
    processes.map(({ stdout, stderr }) => stdout + stderr).join(''),
  );
}

/** Resolves with the response, or with undefined if the request fails. */
async function call(name, path, body, timeoutMs = 5000) {
  const request = { method: 'POST', body: JSON.stringify(body) };
  const url = `${memberOf(name).listenClientUrl}/v3/${path}`;
  try {
    const response = await fetch(url, {
      ...request,
      signal: globalThis.AbortSignal.timeout(timeoutMs),
    });
    const result = await response.json();
    return response.ok ? result : undefined;
  } catch {
    return undefined;
  }
}

const put = (name, timeoutMs) => call(name, 'kv/put', { key: 'aw==', value: 'dg==' }, timeoutMs);

/** The next two return milliseconds, or Infinity if it does not happen in time. */
async function timeUntil(holds) {
  const start = performance.now();
  while (!(await holds())) {
    if (performance.now() - start > WAIT_MS) return Infinity;
    await setTimeout(20);
  }
  return performance.now() - start;
}

/** This does not wait for the output to close, because a child process that hangs in the folder may keep it open. */
const timeToExit = (started) => timeUntil(() => !started.isRunning);

function report(what, ms, limitMs) {
  if (!(ms <= limitMs)) process.exitCode = 1;
  const verdict = ms <= limitMs ? 'ok  ' : 'FAIL';
  console.log(`${verdict} ${what}: ${ms.toFixed(0)} ms (limit ${limitMs.toFixed(0)} ms)`);
}

async function timeWrites(latencies) {
  // The members need a moment to run into a new fault, or to recover from one.
  await setTimeout(1500);
  for (const end = performance.now() + ROUND_MS; performance.now() < end;) {
    const start = performance.now();
    const isDone = await put(LIVE[latencies.length % LIVE.length]);
    latencies.push(isDone ? performance.now() - start : Infinity);
    await setTimeout(10);
  }
}

/** Returns the median times of kvctl and of etcdctl, from their start to their exit. */
async function timeCommand(args, isSuccess) {
  const times = [[], []];
  for (let run = 0; run < 6; run++) {
    const command = launch(run % 2 === 0 ? join(bin, 'kvctl') : etcdctl, args);
    const ms = await timeToExit(command);
    times[run % 2].push((command.child.exitCode === 0) === isSuccess ? ms : Infinity);
  }
  return times.map((each) => quantile(each, 0.5));
}

async function compareCommands() {
  const endpoints = (...names) => `--endpoints=${names.map(clientUrl).join()}`;
  const [ownStart, theirStart] = await timeCommand([endpoints('a'), 'put', 'k', 'v'], true);
  console.log(
    `     put, live name: ${ownStart.toFixed(0)} ms, etcdctl ${theirStart.toFixed(0)} ms`,
  );
  const proxyAddress = `127.0.0.1:${await freePort()}`;
  const proxyFlags = [
    'grpc-proxy',
    'start',
    `--listen-addr=${proxyAddress}`,
    endpoints('d', 'e', 'a'),
  ];
  const proxy = launch(join(bin, 'etcd'), proxyFlags);
  const isHealthy = async () => (await fetch(`http://${proxyAddress}/health`).catch(() => {}))?.ok;
  await timeUntil(() => proxy.stderr !== '');
  report('grpc-proxy is healthy after its first log line', await timeUntil(isHealthy), 2000);
  proxy.kill('SIGTERM');
  report('grpc-proxy exits on SIGTERM', await timeToExit(proxy), 1000);
  for (const [what, args, isSuccess] of [
    ['put, two dead names and a live one', [endpoints('d', 'e', 'a'), 'put', 'k', 'v'], true],
    ['put, only dead names', [endpoints('d', 'e'), 'put', 'k', 'v'], false],
    ['endpoint health', [endpoints('d', 'e', 'a'), 'endpoint', 'health'], false],
  ]) {
    const [own, theirs] = await timeCommand(args, isSuccess);
    const limitMs = Math.min(theirs, WAIT_MS) + ownStart - theirStart + COMMAND_SLACK_MS;
    report(`kvctl ${what} (etcdctl ${theirs.toFixed(0)} ms)`, own, limitMs);
  }
}

let mendFolder;
try {
  mkdirSync(backupDir);
  const setNames = await replaceNameService(folder);
  const setFaults = (isOn) => {
    setNames((isOn ? LIVE : NAMES).map(hostOf));
    mendFolder?.();
    mendFolder = isOn ? hangFolder(backupDir) : undefined;
  };
  setFaults(false);
  cluster = await Cluster.create({
    program: join(bin, 'etcd'),
    warmsUp: true,
    args: ['--strict-reconfig-check=false', `--backup-dir=${backupDir}`, '--backup-interval=1s'],
    members: NAMES.map((name) => ({ name, host: hostOf(name) })),
  });
  for (const member of LIVE.map(memberOf)) {
    member.listenClientUrl = member.clientUrl.replace(hostOf(member.name), '127.0.0.1');
    member.listenPeerUrl = member.peerUrl.replace(hostOf(member.name), '127.0.0.1');
    member.launch('--strict-founding=false');
  }
  const isServing = async () => (await Promise.all(LIVE.map((name) => put(name)))).every(Boolean);
  const startMs = await timeUntil(async () => (await isServing()) && readdirSync(backupDir).length);
  if (startMs === Infinity) throw new Error('the cluster did not start');
  const restart = async (name) => {
    memberOf(name).process.kill('SIGKILL');
    await timeToExit(memberOf(name));
    const beganAt = Date.now();
    const daemon = memberOf(name).launch();
    const ms = await timeUntil(() => put(name, 500));
    // On a busy machine, most of the time goes into loading the program, before any name or folder is touched.
    const { ts: loadedAt } = await daemon.line('Running: ');
    return { ms, loading: `${Date.parse(loadedAt) - beganAt} ms until its first log line` };
  };
  const plain = await restart('b');
  console.log(`     a restart without faults (${plain.loading}): ${plain.ms.toFixed(0)} ms`);
  // The rounds alternate, so that other load on the machine affects both series alike.
  const [usual, faulty] = [[], []];
  for (let round = 0; round < 2 * ROUNDS; round++) {
    setFaults(round % 2 === 1);
    await timeWrites(round % 2 === 1 ? faulty : usual);
  }
  const [usualMs, faultyMs] = [usual, faulty].map((each) => quantile(each, 0.99));
  const counts = `${faulty.length} writes; usually ${usualMs.toFixed(1)} ms of ${usual.length}`;
  report(`p99 of writes (${counts})`, faultyMs, 2 * usualMs);
  await compareCommands();
  for (const name of LIVE) {
    const { ms, loading } = await restart(name);
    report(`${name} restarts and takes a write (${loading})`, ms, 5000);
  }
  const { header } = (await call('c', 'maintenance/status', {})) ?? {};
  await call('a', 'cluster/member/remove', { ID: header?.member_id });
  report('a removed member exits', await timeToExit(memberOf('c')), 5000);
  memberOf('a').process.kill('SIGTERM');
  report('a member exits on SIGTERM', await timeToExit(memberOf('a')), 5000);
} finally {
  mendFolder?.();
  await Promise.all([cluster?.close(), ...commands.map((command) => command.end())]);
  saveLog('commands', commands);
  for (const { name, processes } of cluster?.members ?? []) saveLog(name, processes);
  if (process.exitCode === 1) console.log(`The logs are in ${folder}.`);
  else rmSync(folder, { recursive: true });
}
