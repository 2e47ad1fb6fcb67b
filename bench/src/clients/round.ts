/** One fault on one side. The members and all clients are new, so that no back-off and no memory of an earlier fault affects it. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually, type Member } from '@kv/harness';
import type { Daemon } from '../measured-member.js';
import { FAULTS, type Fault } from './faults.js';
import { figuresOf, hasSettled, isWorking, type Figures, type Span } from './figures.js';
import { CLIENTS } from './programs.js';
import type { Route } from './protocol.js';
import { RunningClients, type Observer } from './running-clients.js';
import { Site } from './site.js';

export interface Plan {
  readonly fault: string;
  readonly daemon: Daemon;
  readonly clients: readonly string[];
  readonly routes: readonly Route[];
  /** The folder that gets the logs of members and clients, and all observations. */
  readonly logFolder: string | undefined;
}

export interface Cell extends Figures {
  readonly client: string;
  readonly route: Route;
}

export interface Outcome {
  readonly cells: readonly Cell[];
  /** How long the abandoned lease lived, if the fault has one. Infinity if it outlived the fault. */
  readonly abandonedMs: number | undefined;
}

/** An error with these words is one of a round that has measured nothing yet, as happens on a busy machine. */
export const FALSE_START = 'trouble before the fault';

/** Members that have just started, or have paused, judge more patiently for a few seconds. */
const WARM_UP_MS = 7000;
const START_MS_MAX = 90_000;
const POLL_MS = 500;

/** How long to wait for clients after the fault. TCP backs off after a loss, and gRPC for up to 0.6 times the outage so far. */
const patienceMs = ({ isClusterWide, seconds }: Fault): number =>
  isClusterWide === true ? 50_000 + 600 * seconds : 45_000;

/** `whenAllAreReady` resolves when the warm-up may begin. */
export async function playRound(
  plan: Plan,
  whenAllAreReady: () => Promise<void>,
): Promise<Outcome> {
  const fault = FAULTS[plan.fault];
  if (fault === undefined) throw new Error(`there is no fault ${plan.fault}`);
  const site = await Site.start(plan.daemon);
  const { cluster, network } = site;
  const clients = new RunningClients(site);
  let span: Span | undefined;
  try {
    const leader = await cluster.leader();
    const [first = leader, bystander = leader] = cluster.members.filter((each) => each !== leader);
    const [target, second] = fault.hitsLeader === true ? [leader, first] : [first, leader];
    site.offer([target, second, bystander]);
    if (plan.routes.includes('haproxy')) clients.logs.set('haproxy', site.startBalancer());
    clients.startProbe(bystander);
    // The start of PostgreSQL takes so much CPU time that the libraries' short leases could expire meanwhile.
    for (const isLibrary of [false, true]) {
      const wave = plan.clients.filter((name) => 'command' in (CLIENTS[name] ?? {}) === isLibrary);
      for (const name of wave) await clients.start(name, plan.routes);
      await untilWorking(clients);
    }
    await whenAllAreReady();
    // On a busy machine, the start of the clients may have caused an election.
    await cluster.lead(leader);
    await delay(WARM_UP_MS);
    await untilWorking(clients);
    if ((await cluster.leader()) !== leader)
      throw new Error(`${FALSE_START}: the leader has changed`);

    const lifetime = await abandonLease(bystander, fault);
    const faultMs = Date.now();
    await Promise.all([
      Promise.resolve(fault.begin({ cluster, network, target, address: site.addressOf(target) })),
      delay(1000 * fault.seconds),
    ]);
    network.heal();
    target.disk.heal();
    const healedMs = Date.now();
    const abandonedMs = lifetime();
    for (const member of cluster.members)
      if (member.process.child.killed && !member.isRunning) member.launch();

    const originMs = fault.isClusterWide === true ? healedMs : faultMs;
    const healed = { faultMs, healedMs, originMs, periodMs: fault.periodMs, endMs: healedMs };
    span = await untilSettled(clients, healed, fault);
    const gone = cluster.members.find(({ isRunning }) => !isRunning);
    if (gone !== undefined) throw new Error(`${gone.name} has exited:\n${cluster.logs()}`);
    return { cells: cellsOf(clients, span), abandonedMs };
  } finally {
    if (plan.logFolder !== undefined) saveLogs(plan.logFolder, site, clients, span);
  }
}

function cellsOf({ observers }: RunningClients, span: Span): Cell[] {
  return observers.map(({ client, route, observations, streams }) => ({
    client,
    route,
    ...figuresOf(observations, streams, span),
  }));
}

async function untilWorking(clients: RunningClients): Promise<void> {
  const late = AbortSignal.timeout(START_MS_MAX);
  for (;;) {
    clients.check();
    const idle = clients.observers
      .filter(({ observations, streams }) => !isWorking(observations, streams, Date.now()))
      .map(({ client, route }) => `${client} (${route})`);
    if (idle.length === 0) return;
    const isHopeless = clients.observers.some(({ observations }) =>
      observations.some(({ kind }) => kind === 'leaseLost' || kind === 'watchEnded'),
    );
    if (isHopeless || late.aborted)
      throw new Error(`${FALSE_START}: ${idle.join(', ')} did not work`);
    await delay(POLL_MS);
  }
}

async function untilSettled(clients: RunningClients, healed: Span, fault: Fault): Promise<Span> {
  for (;;) {
    await delay(POLL_MS);
    clients.check();
    const span = { ...healed, endMs: Date.now() };
    const isDone = ({ client, observations, streams }: Observer): boolean => {
      const isSilent = 'hasSilentWatches' in (CLIENTS[client] ?? {});
      return hasSettled(observations, isSilent ? { ...streams, watches: 0 } : streams, span);
    };
    if (span.endMs - span.healedMs > patienceMs(fault) || clients.observers.every(isDone))
      return span;
  }
}

/** Grants the fault's abandoned lease, if it has one. Returns a function that says how long the lease has lived. */
async function abandonLease(
  { client }: Member,
  { abandonedSeconds }: Fault,
): Promise<() => number | undefined> {
  if (abandonedSeconds === undefined) return () => undefined;
  const { ID } = await client.call<{ ID: bigint }>('Lease/LeaseGrant', { TTL: abandonedSeconds });
  const grantedMs = Date.now();
  await client.call('KV/Put', { key: Buffer.from('/abandoned'), value: Buffer.of(1), lease: ID });
  let lifetimeMs = Infinity;
  const noteExpiry = async (): Promise<void> => {
    if ((await client.get('/abandoned')) !== undefined) throw new Error('the lease exists');
    lifetimeMs = Date.now() - grantedMs;
  };
  void eventually(noteExpiry, { timeoutMs: Infinity, intervalMs: POLL_MS });
  return () => lifetimeMs;
}

function saveLogs(
  folder: string,
  site: Site,
  clients: RunningClients,
  span: Span | undefined,
): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, log] of clients.logs) writeFileSync(join(folder, `${name}.log`), log());
  const urls = site.urlsOf('endpoints');
  for (const { name, clientUrl, processes } of site.cluster.members) {
    const file = `member-${name}${clientUrl === urls[0] ? '-target' : ''}.log`;
    writeFileSync(join(folder, file), processes.map(({ stderr }) => stderr).join(''));
  }
  const observations = clients.observers.flatMap(({ client, observations }) =>
    observations.map((each) => ({ client, ...each })),
  );
  const lines = [{ ...span, urls }, ...observations].map((line) => `${JSON.stringify(line)}\n`);
  writeFileSync(join(folder, 'observations.jsonl'), lines.join(''));
}
