/**
 * Goal: behind the proxies that people have, no event is lost and no call hangs. Method: 500 watches through nginx and HAProxy, which limit streams,
 * end what is idle for three seconds, and are restarted. Needs their Debian packages.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAEMON, freePort, need, needs, type Member } from '@kv/harness';
import { describe, expect, test } from 'vitest';
import { Client, put, type ResponseInfo } from '../src/index.js';
import { withServer } from './with-server.js';

interface Proxy {
  readonly name: string;
  readonly path: string;
  readonly words: (file: string) => readonly string[];
  readonly settings: (dir: string, port: number, member: string) => string;
}

const nginx: Proxy = {
  name: 'nginx',
  path: '/usr/sbin/nginx',
  words: (file) => ['-c', file],
  settings: (dir, port, member) => `
    daemon off; master_process off; pid ${dir}/pid; error_log ${dir}/log;
    events { worker_connections 4096; }
    http {
      access_log off; client_body_temp_path ${dir}/body; proxy_temp_path ${dir}/proxy;
      fastcgi_temp_path ${dir}/fastcgi; uwsgi_temp_path ${dir}/uwsgi; scgi_temp_path ${dir}/scgi;
      server {
        listen 127.0.0.1:${port} http2;
        keepalive_timeout 3s; client_body_timeout 3s; grpc_read_timeout 3s; grpc_send_timeout 3s;
        location / { grpc_pass grpc://${member}; }
      }
    }`,
};

const haproxy: Proxy = {
  name: 'HAProxy',
  path: '/usr/sbin/haproxy',
  words: (file) => ['-db', '-f', file],
  settings: (_dir, port, member) => `
global
  maxconn 2000
defaults
  mode http
  timeout connect 1s
  timeout client 3s
  timeout server 3s
frontend clients
  bind 127.0.0.1:${port} proto h2
  default_backend members
backend members
  server m ${member} proto h2
`,
};

/** A proxy that can be restarted on its port. */
class Running implements AsyncDisposable {
  readonly endpoint: string;
  readonly #dir = mkdtempSync(join(tmpdir(), 'kv-proxy-'));
  readonly #proxy: Proxy;
  readonly #port: number;
  #process: ChildProcess | undefined;

  constructor(proxy: Proxy, port: number, member: string) {
    this.#proxy = proxy;
    this.#port = port;
    this.endpoint = `127.0.0.1:${port}`;
    writeFileSync(join(this.#dir, 'conf'), proxy.settings(this.#dir, port, member));
  }

  async start(): Promise<void> {
    const words = this.#proxy.words(join(this.#dir, 'conf'));
    this.#process = spawn(this.#proxy.path, words, { stdio: 'ignore' });
    await expect.poll(() => this.#listens(), { timeout: 20_000 }).toBe(true);
  }

  async #listens(): Promise<boolean> {
    const socket = connect(this.#port, '127.0.0.1');
    const listens = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    socket.destroy();
    return listens;
  }

  async stop(): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    rmSync(this.#dir, { recursive: true, force: true });
  }
}

const watchCount = 500;

/** Puts every key once, in transactions; the revision of each. */
async function putAll(client: Client, seen: number[][], round: number): Promise<void> {
  for (let from = 0; from < watchCount; from += 100) {
    const then = Array.from({ length: 100 }, (_, n) => put(`w/${from + n}`, String(round)));
    const { revision } = await client.kv.transact({ then }, { timeoutMs: 30_000 });
    for (let n = from; n < from + 100; n++) seen[n]?.push(revision);
  }
}

for (const proxy of [nginx, haproxy])
  describe(`behind ${proxy.name}`, needs(need.programs(proxy.path)), () => {
    let server: Member;
    let direct: Client;
    withServer(DAEMON, (started) => {
      ({ server, client: direct } = started);
    });

    test(
      `${watchCount} watches lose nothing over idle times and a restart, and calls go on`,
      { timeout: 120_000 },
      async () => {
        const port = await freePort();
        await using running = new Running(proxy, port, server.endpoint);
        await running.start();
        let endedStreams = 0;
        const hooks = { onResponse: ({ error }: ResponseInfo) => (endedStreams += error ? 1 : 0) };
        await using client = await Client.open({ endpoints: [running.endpoint], hooks });
        const lists = (): number[][] => Array.from({ length: watchCount }, () => []);
        const [written, seen] = [lists(), lists()];
        const watches = seen.map((_, n) => client.watch(`w/${n}`));
        await Promise.all(watches.map((watch) => watch.created()));
        const reading = watches.map(async (watch, n) => {
          for await (const { events } of watch)
            for (const { kv } of events) seen[n]?.push(kv.modRevision);
        });
        // A request gets a stream although the watches are open.
        const read = (): Promise<unknown> => client.kv.find('w/0', { timeoutMs: 20_000 });
        await putAll(direct, written, 1);
        expect(await read()).toBeDefined();
        // The proxy ends the idle streams.
        await expect.poll(() => endedStreams, { timeout: 30_000 }).toBeGreaterThan(0);
        await putAll(direct, written, 2);
        await running.stop();
        await putAll(direct, written, 3);
        await running.start();
        expect(await read()).toBeDefined();
        await putAll(direct, written, 4);
        await expect.poll(() => seen, { timeout: 60_000, interval: 200 }).toEqual(written);
        await client.close();
        await Promise.all(reading);
      },
    );
  });
