/**
 * Goal: every program exits on SIGTERM and SIGINT as process 1 of a PID namespace, where the kernel discards a signal without a handler.
 * Method: start each one under `unshare`, wait until it is in the phase in question, and send the signal once.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { BIN, eventually, freePort, Member, memberArgs, need, needs, ROOT } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { testFolder } from '../support/per-test.js';

const UNSHARE = ['--map-root-user', '--pid', '--fork', '--kill-child'];
const hasNamespaces = spawnSync('unshare', [...UNSHARE, 'true']).status === 0;
const ETCD = join(BIN, 'etcd');
const KVCTL = join(BIN, 'kvctl');

function start(...command: string[]) {
  const env = { ...process.env, KV_WARM_UP: 'off' };
  const child = spawn('unshare', [...UNSHARE, ...command], {
    env,
    cwd: join(ROOT, 'packages/ctl'),
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (text: Buffer) => (output += text.toString()));
  }
  const parent = String(child.pid);
  const pid = () =>
    Number.parseInt(readFileSync(`/proc/${parent}/task/${parent}/children`, 'utf8'), 10);
  return {
    child,
    prints: (text: string) =>
      eventually(() => {
        expect(output).toContain(text);
      }),
    /** Waits until the main thread sleeps in a system call on this file descriptor. */
    blocksOn: (fd: number) =>
      eventually(() => {
        expect(readFileSync(`/proc/${pid()}/syscall`, 'utf8').split(' ')[1]).toBe(`0x${fd}`);
      }),
    /** Resolves with the exit code. */
    stop: async (signal: NodeJS.Signals): Promise<unknown> => {
      process.kill(pid(), signal);
      return (await exited)[0];
    },
  };
}

/** Opens a server that never responds. */
async function silentServer() {
  const server = createServer((socket) => socket.on('error', () => undefined).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, connected: once(server, 'connection') };
}

describe(
  'as process 1',
  needs(need.that(hasNamespaces, 'needs unshare and user namespaces')),
  () => {
    let member: Member;
    const kvctl = (...args: string[]) =>
      start(KVCTL, `--endpoints=${member.clientUrl}`, '--dial-timeout=60s', ...args);

    beforeAll(async () => {
      member = await Member.start({});
      await member.client.put('key', 'v'.repeat(1_000_000));
    });
    afterAll(() => member[Symbol.asyncDispose]());

    it.each(['SIGTERM', 'SIGINT'] as const)(
      'a member that waits for its peers exits on %s',
      async (signal) => {
        const peer = await silentServer();
        const own = `http://127.0.0.1:${await freePort()}`;
        const urls = [`--listen-peer-urls=${own}`, `--initial-advertise-peer-urls=${own}`];
        const cluster = ['--name=a', `--initial-cluster=a=${own},b=${peer.url}`];
        const daemon = start(ETCD, ...memberArgs(testFolder(), ...urls, ...cluster));
        await peer.connected;
        expect(await daemon.stop(signal)).toBe(0);
      },
    );

    it('a member that serves still shuts down cleanly', async () => {
      const daemon = start(ETCD, ...memberArgs(testFolder()));
      await daemon.prints('ready to serve client requests');
      expect(await daemon.stop('SIGTERM')).toBe(0);
      await daemon.prints('received signal; shutting down');
    });

    it.each(['gateway', 'grpc-proxy'])('etcd %s exits', async (name) => {
      const address = `127.0.0.1:${await freePort()}`;
      const proxy = start(
        ETCD,
        name,
        'start',
        `--listen-addr=${address}`,
        `--endpoints=${member.clientUrl}`,
      );
      await proxy.prints('"level":"info"');
      expect(await proxy.stop('SIGTERM')).toBe(0);
    });

    it.each([
      ['SIGTERM', 143],
      ['SIGINT', 130],
    ] as const)('kvctl watch exits on %s', async (signal, code) => {
      const { url, connected } = await silentServer();
      const watch = start(KVCTL, `--endpoints=${url}`, '--dial-timeout=60s', 'watch', 'key');
      await connected;
      expect(await watch.stop(signal)).toBe(code);
    });

    it('kvctl make-mirror exits', async () => {
      const { url, connected } = await silentServer();
      const mirror = kvctl('make-mirror', url);
      await connected;
      expect(await mirror.stop('SIGTERM')).toBe(143);
    });

    it('kvctl exits while it waits for input', async () => {
      const txn = kvctl('txn', '--interactive');
      await txn.prints('compares:');
      await txn.blocksOn(0);
      expect(await txn.stop('SIGINT')).toBe(2);
    });

    it('kvctl exits while its output is not read', async () => {
      const get = kvctl('get', 'key');
      get.child.stdout.pause();
      await eventually(() => {
        expect(get.child.stdout.readableLength).toBeGreaterThan(1000);
      });
      await get.blocksOn(1);
      expect(await get.stop('SIGTERM')).toBe(15);
    });

    it('kvctl lock still releases its lock', async () => {
      const lock = kvctl('lock', 'mutex');
      await lock.prints('mutex/');
      expect(await lock.stop('SIGTERM')).toBe(0);
      expect((await member.kvctl('get', '--prefix', 'mutex')).trim()).toBe('');
    });

    it('kvutl exits while it waits for a bucket', async () => {
      const { url, connected } = await silentServer();
      const bucket = ['AWS_REGION=r', 'AWS_ACCESS_KEY_ID=a', 'AWS_SECRET_ACCESS_KEY=s'];
      const utl = start(
        'env',
        ...bucket,
        join(BIN, 'kvutl'),
        'snapshot',
        'list',
        `s3://bucket/prefix?endpoint=${url}`,
      );
      await connected;
      expect(await utl.stop('SIGTERM')).toBe(143);
    });

    it('a command that cleans up after a signal exits afterwards', async () => {
      const program = `
      import { withSignalListener } from '@kv/base/signals';
      import { exitOnSignalsAsProcessOne } from '@kv/cli/signals';
      await exitOnSignalsAsProcessOne();
      await withSignalListener(() => console.log('cleaned up'), () => {
        console.log('working');
        return new Promise(() => process.stdin.resume());
      });`;
      const command = start(process.execPath, '--input-type=module', '--eval', program);
      await command.prints('working');
      expect(await command.stop('SIGTERM')).toBe(143);
      await command.prints('cleaned up');
    });
  },
);
