/**
 * Goal: the programs survive the signals that etcd survives, and SIGUSR1 opens no debugger. Method: send every such signal to a member, to
 * both proxies and to a running `kvctl watch`, started as npm's links start them, and then write a key through all of them. The other
 * long-running commands start through the launchers, which `KV_RELEASE` can take from a release.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, readdirSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  BIN,
  DaemonProcess,
  freePorts,
  KVCTL,
  memberArgs,
  need,
  needs,
  ROOT,
  type DaemonOptions,
} from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { daemonPath } from '../fixed-faults/programs.js';
import { closeAfterTest, testFolder } from '../support/per-test.js';

const SURVIVED: readonly NodeJS.Signals[] = [
  'SIGUSR1',
  'SIGUSR2',
  'SIGPIPE',
  'SIGALRM',
  'SIGCHLD',
  'SIGCONT',
  'SIGURG',
  'SIGXCPU',
  'SIGXFSZ',
  'SIGVTALRM',
  'SIGPROF',
  'SIGWINCH',
  'SIGIO',
  'SIGPWR',
];
const TIMEOUT_MS = 120_000;
/** The option only moves the debugger to a free port. It does not open it. */
const env = { NODE_OPTIONS: '--inspect-port=127.0.0.1:0' };

function launch(options: DaemonOptions): DaemonProcess {
  return closeAfterTest(new DaemonProcess({ env, ...options }));
}

it(
  'a member, both proxies and kvctl go on working after every signal that etcd ignores',
  { ...needs(need.linux()), timeout: TIMEOUT_MS },
  async () => {
    const member = launch({ args: memberArgs(testFolder()) });
    const address = await member.ready();
    const [viaGateway = '', viaBoth = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const gateway = launch({
      args: ['gateway', 'start', `--listen-addr=${viaGateway}`, `--endpoints=${address}`],
    });
    await gateway.line('ready to proxy client requests');
    const proxy = launch({
      args: ['grpc-proxy', 'start', `--listen-addr=${viaBoth}`, `--endpoints=${viaGateway}`],
    });
    await proxy.line('started gRPC proxy');
    const watch = launch({
      program: KVCTL,
      args: [`--endpoints=${viaBoth}`, 'watch', '--rev=1', 'k'],
    });
    const isDelivered = async (value: string): Promise<void> => {
      await fetch(`http://${address}/kv/k`, { method: 'PUT', body: value });
      await vi.waitUntil(() => watch.stdout.includes(value), TIMEOUT_MS / 4);
    };
    await isDelivered('before');
    const programs = [member, gateway, proxy, watch];
    for (const program of programs) for (const signal of SURVIVED) program.kill(signal);
    await isDelivered('after');
    for (const { child, stderr } of programs) {
      expect([child.exitCode, child.signalCode]).toEqual([null, null]);
      expect(stderr).not.toContain('Debugger listening');
    }
  },
);

/** Counts the TCP sockets on which a process listens. */
function listeningSockets(pid: number): number {
  const links = readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return [readlinkSync(`/proc/${pid}/fd/${fd}`)];
    } catch {
      return []; // The descriptor was closed meanwhile.
    }
  });
  return readFileSync(`/proc/${pid}/net/tcp`, 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === '0A' && links.includes(`socket:[${fields[9] ?? ''}]`)).length;
}

it(
  'under nohup, a member and the long-running commands also survive SIGHUP and the real-time signals, and open no port',
  { ...needs(need.linux()), timeout: 2 * TIMEOUT_MS },
  async () => {
    const underNohup = (name: string, ...args: readonly string[]): DaemonProcess =>
      launch({ wrapper: ['nohup'], program: join(dirname(daemonPath), name), args });
    const member = underNohup('etcd', ...memberArgs(testFolder()));
    const address = await member.ready();
    const command = (...args: readonly string[]): DaemonProcess =>
      underNohup('kvctl', `--endpoints=${address}`, '--dial-timeout=60s', ...args);
    const body = '{"ID":7,"TTL":600}';
    await fetch(`http://${address}/v3/lease/grant`, { method: 'POST', body });
    const isMirrored = async (key: string): Promise<void> => {
      await fetch(`http://${address}/kv/from/${key}`, { method: 'PUT', body: key });
      const exists = async (): Promise<boolean> =>
        (await fetch(`http://${address}/kv/to/${key}`)).ok;
      await vi.waitUntil(exists, TIMEOUT_MS / 2);
    };
    const mirror = command('make-mirror', '--prefix=from/', '--dest-prefix=to/', address);
    const holders = [
      command('lock', '--ttl=600', 'l'),
      command('elect', 'e', 'me'),
      command('lease', 'keep-alive', '7'),
    ];
    await vi.waitUntil(() => holders.every(({ stdout }) => stdout !== ''), TIMEOUT_MS / 2);
    await isMirrored('before');
    const programs = [member, mirror, ...holders];
    const ports = programs.map(({ pid }) => listeningSockets(pid));
    expect(ports).toEqual([2, 0, 0, 0, 0]);
    for (const { pid } of programs) {
      for (const signal of [...SURVIVED, 'SIGHUP', 34, 49, 64]) process.kill(pid, signal);
    }
    await isMirrored('after');
    expect(programs.map(({ pid }) => listeningSockets(pid))).toEqual(ports);
    // A command that is still alive gives its lock or its leadership up, and exits normally.
    for (const holder of holders) holder.kill('SIGTERM');
    expect(await Promise.all(holders.map(({ exit }) => exit))).toEqual([
      { code: 0, signal: null },
      { code: 0, signal: null },
      { code: null, signal: 'SIGTERM' },
    ]);
  },
);

it.each(['etcd', 'kvctl', 'kvutl'])(
  'the launcher of %s opens no debugger on a SIGUSR1 that arrives before the program is loaded',
  (name) => {
    const early = encodeURIComponent("process.kill(process.pid, 'SIGUSR1')");
    const NODE_OPTIONS = `${env.NODE_OPTIONS} --import="data:text/javascript,${early}"`;
    const { status, stderr } = spawnSync(join(BIN, name), ['--help'], {
      env: { PATH: process.env['PATH'], NODE_OPTIONS },
      encoding: 'utf8',
    });
    expect(stderr).not.toContain('Debugger listening');
    expect(status).toBe(0);
  },
  TIMEOUT_MS,
);

it(
  'closes a debugger that was opened while Node was starting without a launcher',
  () => {
    const program = `
    import { open, url } from 'node:inspector';
    import { ignoreStraySignals } from '@kv/cli/signals';
    open(0, '127.0.0.1');
    ignoreStraySignals();
    const timer = setInterval(() => url() === undefined && clearInterval(timer), 20);`;
    const { status } = spawnSync(process.execPath, ['--input-type=module'], {
      cwd: join(ROOT, 'apps/etcd'),
      env: {},
      input: program,
      timeout: TIMEOUT_MS / 4,
    });
    expect(status).toBe(0);
  },
  TIMEOUT_MS,
);

it.each(['launcher.sh', 'image.mjs'])(
  'the artifacts made from %s disable the debugger too',
  (file) => {
    expect(readFileSync(join(ROOT, 'scripts/package', file), 'utf8')).toMatch(
      /node"? --disable-sigusr1/,
    );
  },
);
