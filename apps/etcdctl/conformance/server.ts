/** A real member for comparisons: fresh data, fixed identity (same name and addresses give the same IDs), stopped by us. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RawClient, wireTransport } from '@kv/client/raw';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  maintenanceService,
  type AlarmType,
} from '@kv/proto/maintenance';
import { freePorts } from '@kv/rpc/testing';

/** A member of a cluster of several, whose addresses must be known before the first one starts. */
export interface Membership {
  readonly name: string;
  readonly initialCluster: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

const READY_MS_MAX = 60_000;
const POLL_MS = 20;
/**
 * Where a member on its own says that its peers find it. Nobody dials it; identifiers are computed from it, and of all ports this one gives
 * the largest (ffff224ed586e107): members that are added come before it, whatever their identifiers.
 */
const ADVERTISED = 'http://127.0.0.1:62767';

async function alone(): Promise<Membership> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  return { name: 's0', initialCluster: `s0=${ADVERTISED}`, clientPort, peerPort };
}

export class Server implements AsyncDisposable {
  readonly endpoint: string;
  readonly #process: ChildProcess;
  readonly #dataDir: string;

  static async start(
    binary: string,
    membership?: Membership,
    flags: readonly string[] = [],
  ): Promise<Server> {
    const { name, initialCluster, clientPort, peerPort } = membership ?? (await alone());
    const dataDir = mkdtempSync(join(tmpdir(), 'kvctl-conformance-'));
    const url = (port: number): string => `http://127.0.0.1:${port}`;
    const peerUrl = membership === undefined ? ADVERTISED : url(peerPort);
    const isScript = binary.endsWith('.js');
    // Whoever listens there would answer in its place.
    if (await isListening(clientPort)) throw new Error(`port ${clientPort} is taken`);
    const child = spawn(
      isScript ? process.execPath : binary,
      [
        ...(isScript ? [binary] : []),
        ...['--name', name, '--data-dir', dataDir, '--log-level', 'error'],
        ...['--listen-client-urls', url(clientPort), '--advertise-client-urls', url(clientPort)],
        ...['--listen-peer-urls', url(peerPort), '--initial-advertise-peer-urls', peerUrl],
        ...['--initial-cluster', initialCluster],
        ...flags,
      ],
      { stdio: 'ignore' },
    );
    const server = new Server(child, dataDir, clientPort);
    await server.#ready(clientPort);
    return server;
  }

  private constructor(child: ChildProcess, dataDir: string, port: number) {
    this.#process = child;
    this.#dataDir = dataDir;
    this.endpoint = `127.0.0.1:${port}`;
  }

  /** Waits until exactly so many watches are open, or until nobody cares any more. */
  async whenWatchers(count: number, isOver?: AbortSignal): Promise<void> {
    const metric = new RegExp(`^etcd_debugging_mvcc_watcher_total ${count}$`, 'm');
    await this.#when(`${count} watchers`, async () => {
      const page = await fetch(`http://${this.endpoint}/metrics`);
      return isOver?.aborted === true || metric.test(await page.text());
    });
  }

  async whenLeaderless(): Promise<void> {
    await this.#when('loss of the leader', async () => {
      const page = await fetch(`http://${this.endpoint}/metrics`);
      return /^etcd_server_has_leader 0$/m.test(await page.text());
    });
  }

  async whenClusterVersion(version: string): Promise<void> {
    await this.#when(`cluster version ${version}`, async () => {
      const answer = await fetch(`http://${this.endpoint}/version`);
      const { etcdcluster } = (await answer.json()) as { readonly etcdcluster: string };
      return etcdcluster === version;
    });
  }

  /** As if member 1 had raised it. */
  async raise(alarm: AlarmType): Promise<void> {
    const action = AlarmRequest_AlarmAction.ACTIVATE;
    const request = AlarmRequest.create({ action, memberID: 1n, alarm });
    await this.#with((client) => client.call(maintenanceService.alarm, request));
  }

  async #with<T>(work: (client: RawClient) => Promise<T>): Promise<T> {
    const client = await RawClient.open({ endpoints: [this.endpoint], transport: wireTransport });
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  }

  async #when(what: string, holds: () => Promise<boolean>): Promise<void> {
    const until = performance.now() + READY_MS_MAX;
    while (!(await holds())) {
      if (performance.now() > until) throw new Error(`no ${what} within ${READY_MS_MAX} ms`);
      await sleep(POLL_MS);
    }
  }

  #isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  async #ready(port: number): Promise<void> {
    const until = performance.now() + READY_MS_MAX;
    while (performance.now() < until && this.#isRunning()) {
      if ((await isServing(port)) && this.#isRunning()) return;
      await sleep(POLL_MS);
    }
    await this[Symbol.asyncDispose]();
    throw new Error(`the server did not serve on port ${port} within ${READY_MS_MAX} ms`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const exited = new Promise<void>((resolve) => {
      if (this.#process.exitCode !== null) resolve();
      else
        this.#process.once('exit', () => {
          resolve();
        });
    });
    this.#process.kill('SIGKILL');
    await exited;
    rmSync(this.#dataDir, { recursive: true, force: true });
  }
}

/** Health over HTTP: true once the member has a leader. */
async function isServing(port: number): Promise<boolean> {
  if (!(await isListening(port))) return false;
  try {
    const answer = await fetch(`http://127.0.0.1:${port}/health`);
    return answer.ok;
  } catch {
    return false;
  }
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => {
      resolve(false);
    });
  });
}
