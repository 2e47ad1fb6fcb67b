/** A cluster that requires client certificates and has the users of the production guide, and `kvctl console` in front of it. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { Client, prefix } from '@kv/client';
import { freePorts } from '@kv/rpc/testing';
import { onTestFinished } from 'vitest';
import { writeCertificatesOf } from '../../../tests/old/certificates.js';
import { KVCTL } from './programs.js';

/** Long enough for a busy machine. */
const TIMEOUT_MS = 60_000;

function run(program: string, args: readonly string[], stdout: 'pipe' | 'ignore'): ChildProcess {
  const [path, ...rest] = program.endsWith('.js') ? [process.execPath, program] : [program];
  const env = { ...process.env, KV_WARM_UP: 'off' };
  return spawn(path, [...rest, ...args], { stdio: ['ignore', stdout, 'ignore'], env });
}

/** Resolves with the exit code, which is null if the signal has killed the process. */
export async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<number | null> {
  if (child.exitCode === null && child.signalCode === null) {
    child.kill(signal);
    await once(child, 'exit');
  }
  return child.exitCode;
}

export interface SecureCluster extends AsyncDisposable {
  readonly endpoints: readonly string[];
  readonly members: readonly ChildProcess[];
  /** Logs in with root's certificate. */
  readonly client: Client;
  /** Sends an empty request to the first member's JSON gateway with a user's certificate, and resolves with the response. */
  post(user: string, path: string): Promise<string>;
  /** Starts `kvctl console` with the certificate of `root` or `app`, and resolves with the address that it prints. */
  console(user: string, ...flags: string[]): Promise<{ address: string; process: ChildProcess }>;
}

/** The user `app` may use the keys below `/app/`, and also has the password `app`. */
export async function startSecureCluster(
  program: string,
  count: number,
  hasGateway = false,
): Promise<SecureCluster> {
  await using stack = new AsyncDisposableStack();
  const folder = mkdtempSync(join(tmpdir(), 'kv-console-'));
  stack.defer(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  const { server, clients } = writeCertificatesOf(folder, ['root', 'app', 'nobody']);
  const ports = await freePorts(2 * count);
  const endpoints = ports.slice(0, count).map((port) => `https://127.0.0.1:${port}`);
  const peers = ports.slice(count).map((port) => `http://127.0.0.1:${port}`);
  const members = endpoints.map((url, at) => {
    const flags = {
      name: `m${at}`,
      'data-dir': join(folder, `m${at}`),
      'listen-client-urls': url,
      'advertise-client-urls': url,
      'listen-peer-urls': peers[at],
      'initial-advertise-peer-urls': peers[at],
      'initial-cluster': peers.map((peer, each) => `m${each}=${peer}`).join(),
      'cert-file': server.certFile,
      'key-file': server.keyFile,
      'trusted-ca-file': server.authorityFile,
      'client-cert-auth': true,
      'enable-grpc-gateway': hasGateway,
      'bcrypt-cost': 4,
    };
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${String(value)}`);
    return stack.adopt(run(program, args, 'ignore'), (child) => stop(child, 'SIGKILL').then());
  });
  const filesOf = (user: string): { certFile: string; keyFile: string } =>
    clients.get(user) ?? { certFile: '', keyFile: '' };
  const tls = { caFile: server.authorityFile, ...filesOf('root') };
  const client = stack.use(
    await Client.open({ endpoints, tls, waitForReady: true, timeoutMs: TIMEOUT_MS }),
  );
  // A linearizable read is retried until the cluster has a leader.
  await client.kv.find('ready');
  for (const name of ['root', 'app']) {
    await client.auth.users.add(name, name);
    await client.auth.roles.add(name);
    await client.auth.users.grantRole(name, name);
  }
  await client.auth.roles.grantPermission('app', { keys: prefix('/app/'), access: 'readwrite' });
  await client.auth.enable();
  const owned = stack.move();
  return {
    endpoints,
    members,
    client,
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
    async post(user, path) {
      const { certFile, keyFile } = filesOf(user);
      const [ca, cert, key] = [server.authorityFile, certFile, keyFile].map((file) =>
        readFileSync(file),
      );
      const sent = request(new URL(path, endpoints[0]), {
        method: 'POST',
        ca,
        cert,
        key,
        agent: false,
      });
      const [response] = (await once(sent.end('{}'), 'response')) as [IncomingMessage];
      return text(response);
    },
    async console(user, ...flags) {
      const { certFile, keyFile } = filesOf(user);
      const child = run(
        KVCTL,
        [
          ...['console', `--endpoints=${endpoints.join()}`, `--cacert=${server.authorityFile}`],
          ...[`--cert=${certFile}`, `--key=${keyFile}`, `--command-timeout=${TIMEOUT_MS}ms`],
          ...flags,
        ],
        'pipe',
      );
      onTestFinished(() => stop(child, 'SIGKILL').then());
      if (child.stdout !== null)
        for await (const address of createInterface(child.stdout))
          return { address, process: child };
      throw new Error('kvctl console has printed no address');
    },
  };
}
