/** Starts the clients on a site, and collects what each observes on each route. They run until the private host ends. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { Patroni, TestClient, type Member } from '@kv/harness';
import type { Streams } from './figures.js';
import { CLIENTS, type Library } from './programs.js';
import { LIMIT_MS, observed, observeRequest } from './protocol.js';
import type { DriverJob, Observation, Route } from './protocol.js';
import { GATEWAY_USER, GRPC_USER, type Site } from './site.js';

export const PROBE = 'probe';
const WATCH_KEY = '/tick';
const LEASE_SECONDS = 10;
const INTERVAL_MS = 200;
/** At the full rate on all three routes, one side would take more than a core. */
const OTHER_ROUTES_INTERVAL_MS = 1000;
const PROBE_INTERVAL_MS = 500;

/** One client on one route. */
export interface Observer {
  readonly client: string;
  readonly route: Route;
  readonly streams: Streams;
  readonly observations: Observation[];
}

export class RunningClients {
  readonly observers: Observer[] = [];
  /** Each function returns a program's log so far. */
  readonly logs: Map<string, () => string> = new Map();
  readonly #site: Site;
  #failure: string | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /**
   * The probe writes the key that all sessions watch. It talks to one member and hardly backs off, so its row shows when the cluster itself
   * could serve.
   */
  startProbe(member: Member): void {
    const client = new TestClient(member.endpoint, member.credentials);
    const { observations } = this.#observe(PROBE, 'endpoints', { leases: 0, watches: 0 });
    poll(observations, 'endpoints', () => client.put(WATCH_KEY, 'value', LIMIT_MS));
  }

  async start(name: string, routes: readonly Route[]): Promise<void> {
    const program = CLIENTS[name];
    if (program === undefined) throw new Error(`there is no client ${name}`);
    const tls = this.#site.cluster.authority.issue(GRPC_USER, {
      usage: 'client',
      hasCommonName: program.usesGateway !== true,
      file: name,
    });
    if ('command' in program) this.#startDriver(name, program, routes, tls);
    else
      for (const route of routes)
        await this.#startPatroni(name, program.patroniVersion, route, tls);
  }

  /** Throws if a driver has exited. */
  check(): void {
    if (this.#failure !== undefined) throw new Error(this.#failure);
  }

  #observe(client: string, route: Route, streams: Streams): Observer {
    const observer = { client, route, streams, observations: [] };
    this.observers.push(observer);
    return observer;
  }

  #startDriver(
    name: string,
    library: Library,
    routes: readonly Route[],
    tls: DriverJob['tls'],
  ): void {
    const instances = routes.map((route) => ({
      route,
      urls: this.#site.urlsOf(route),
      intervalMs:
        route === 'endpoints' ? (library.intervalMs ?? INTERVAL_MS) : OTHER_ROUTES_INTERVAL_MS,
      sessions: this.#site.sessionsOf(route),
    }));
    const observers = instances.map(({ route, sessions: { length } }) =>
      this.#observe(name, route, { leases: length, watches: length }),
    );
    const job: DriverJob = {
      tls,
      user: GATEWAY_USER,
      requestKey: `/${name}`,
      watchKey: WATCH_KEY,
      leaseSeconds: LEASE_SECONDS,
      limitMs: LIMIT_MS,
      instances,
    };
    const [program = '', ...args] = library.command;
    const child = spawn(program, [...args, JSON.stringify(job)], {
      env: { ...process.env, ...library.env },
      detached: true,
    });
    let log = '';
    this.logs.set(name, () => log);
    child.stderr.on('data', (text: Buffer) => (log += text.toString()));
    child.on('close', () => (this.#failure = `${name} has exited:\n${log.slice(-4000)}`));
    createInterface(child.stdout).on('line', (line) => {
      const observation = JSON.parse(line) as Observation;
      observers.find(({ route }) => route === observation.route)?.observations.push(observation);
    });
  }

  /** Patroni's lease is its lock, and its requests are checks of whether PostgreSQL runs as the primary. */
  async #startPatroni(
    name: string,
    version: string,
    route: Route,
    tls: DriverJob['tls'],
  ): Promise<void> {
    const { observations } = this.#observe(name, route, { leases: 1, watches: 0 });
    const patroni = await Patroni.launch({
      version,
      scope: `${name}-${route}`,
      name: 'node',
      urls: this.#site.urlsOf(route),
      usesProxies: route === 'haproxy',
      tls,
      user: GATEWAY_USER,
      onEvent: (event) =>
        observations.push(observed(route, event === 'renewed' ? event : 'leaseLost')),
    });
    this.logs.set(`${name}-${route}`, () => patroni.log);
    poll(observations, route, () => patroni.expectRole('primary'));
  }
}

function poll(observations: Observation[], route: Route, request: () => Promise<unknown>): void {
  setInterval(() => {
    void observeRequest(route, request).then((observation) => observations.push(observation));
  }, PROBE_INTERVAL_MS);
}
