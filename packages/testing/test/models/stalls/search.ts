/**
 * The search for stalls and leaks. After faults that heal, a minority of the members breaks for good. Every caller must then get what it waits
 * for within `LIMIT_MS` of its becoming true, whether it began to wait before the fault or after it. Finally callers give up in every possible
 * way, and nothing of them may be left. Some clients have a slow link, and some of those send thousands of calls, before the faults and after them.
 */
import { Client, KvError, allKeys, prefix, type LeaseSession } from '@kv/client';
import { clusterParts } from '../../../dist/cluster-parts.js';
import { TestCluster, type MemberName } from '../../../dist/index.js';
import { planOf } from '../../../dist/options.js';
import { seeded } from '../../outages.ts';
import { TTL_SECONDS, World } from '../world.ts';
import { CALL_COUNT, crowd, WATCH_COUNT } from './crowd.ts';
import { defects } from './defects.ts';
import { changes, faults, type Ground } from './faults.ts';
import { Links, Totals, Usage, type LinkSettings } from './links.ts';
import { scenarios, sessionOf } from './scenarios.ts';
import { ENDINGS, Trial } from './trial.ts';

/** The promise `live` of docs/guarantees.md. */
export const LIMIT_MS = 10_000;
/** A lease whose grant or revocation was lost expires within this time. */
const CLEANUP_MS = 12_000;
const STEP_MS = 250;
const SCENARIOS_PER_SEED = 4;
const SLOW_BYTES_PER_SECOND = 40_000;

export interface SearchSettings {
  /** The names of the scenarios to choose from. The default is all. */
  readonly only?: readonly string[];
  /** The name of one of `defects`. */
  readonly defect?: string;
  /** Whether the first application has a slow link and a crowd of calls. By default the seed decides. */
  readonly isCrowded?: boolean;
  readonly print?: (line: string) => void;
}

export interface SearchResult {
  readonly violations: readonly string[];
  readonly lines: readonly string[];
  /** How often each scenario, fault and event has occurred, including those that have not. */
  readonly counts: Readonly<Record<string, number>>;
  readonly longestWaitMs: number;
}

interface Application {
  readonly client: Client;
  readonly usage: Usage;
  readonly totals: Totals;
  session?: LeaseSession;
}

const EVENTS = [
  'oneName',
  'slowLink',
  'crowd',
  'stepAside',
  'compaction',
  'newPassword',
  'noQuorum',
  'report',
];
const hashOf = (password: string): Buffer => Buffer.from(`hash of ${password}`);
const passwords = {
  hash: (password: string) => Promise.resolve(hashOf(password)),
  matches: (password: string, hash: Uint8Array | undefined) =>
    Promise.resolve(hash !== undefined && hashOf(password).equals(hash)),
};

/** The client loads these at their first use. That takes real time, in which virtual time would run away. */
const LAZY_MODULES = ['authenticate', 'lease'];

export async function searchSeed(
  seed: number,
  settings: SearchSettings = {},
): Promise<SearchResult> {
  await Promise.all(LAZY_MODULES.map((name) => import(`@kv/proto/${name}`)));
  const random = seeded(seed);
  const stepAside = random() < 0.4;
  const config = { stepAside, authTokenTtlMs: 3_000, strictReconfigCheck: false, maxLearners: 2 };
  const plan = planOf({ members: random() < 0.7 ? 3 : 5, seed, time: 'manual', config });
  const members = plan.members.map((member) => ({ ...member, passwords }));
  const cluster = await TestCluster.open({ ...plan, members });
  const order = shuffled(cluster.members, random);
  const minority = order.splice(0, order.length === 5 && random() < 0.7 ? 2 : 1);
  const auth = { user: 'root', password: 'root' };
  const admin = await cluster.client({ members: order, random, auth });
  const run = new Run(new World(cluster, admin, random), order, minority, settings);
  if (stepAside) run.note('stepAside');
  try {
    await run.play();
  } catch (error) {
    run.world.check(false, error instanceof Error ? (error.stack ?? '') : String(error));
  } finally {
    await run.end();
  }
  const { lines, counts, longestWaitMs } = run;
  return { violations: run.world.violations, lines, counts, longestWaitMs };
}

function shuffled<Item>(items: readonly Item[], random: () => number): Item[] {
  const ranked = items.map((item) => ({ item, rank: random() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}

class Run {
  readonly world: World;
  readonly lines: string[] = [];
  readonly counts: Record<string, number> = Object.fromEntries(
    [...[scenarios, faults, changes].flatMap(Object.keys), ...ENDINGS, ...EVENTS].map((name) => [
      name,
      0,
    ]),
  );
  longestWaitMs = 0;
  readonly #majority: readonly MemberName[];
  readonly #minority: readonly MemberName[];
  readonly #settings: SearchSettings;
  readonly #ground: Ground;
  readonly #clients: Client[] = [];
  readonly #applications: Application[] = [];
  readonly #trials: Trial[] = [];
  /** The application's password, or undefined in a run without authentication. */
  #password: string | undefined;
  /** A key with a lease that is older than this may belong to an attempt that the faults have killed. */
  #stableRevision = 0;

  constructor(
    world: World,
    majority: readonly MemberName[],
    minority: readonly MemberName[],
    settings: SearchSettings,
  ) {
    const parts = clusterParts.get(world.cluster);
    if (parts === undefined) throw new Error('the cluster is of another copy of the package');
    this.world = world;
    this.#majority = majority;
    this.#minority = minority;
    this.#settings = settings;
    const links = new Links(world.cluster, parts);
    this.#ground = { world, parts, links, insist: (request) => this.#insist(request) };
  }

  note(event: string, detail = ''): void {
    this.counts[event] = (this.counts[event] ?? 0) + 1;
    const line = `${this.world.cluster.nowMs} ms: ${event} ${detail}`.trimEnd();
    this.lines.push(line);
    this.#settings.print?.(line);
  }

  async play(): Promise<void> {
    const { random, violations } = this.world;
    const names = shuffled(this.#settings.only ?? Object.keys(scenarios), random).slice(
      0,
      SCENARIOS_PER_SEED,
    );
    if (random() < 0.4) await this.#enableAuth();
    const isCrowded = this.#settings.isCrowded ?? random() < 0.05;
    await this.#startApplication(isCrowded);
    await this.#startApplication();
    const early = await this.#begin(names);
    const backlogMs = isCrowded ? await this.#crowdWithoutFaults() : 0;
    await this.#pass(2_000);
    for (let count = this.world.pick([0, 1, 2]); count > 0; count--) await this.#faultThatHeals();
    await this.#breakMinority();
    const crowded = isCrowded ? this.#crowd() : Promise.resolve();
    await this.#fulfil(early, backlogMs);
    await this.#drive<unknown>(crowded);
    if (violations.length > 0) return;
    if (random() < 0.5) await this.#startApplication();
    const late = await this.#begin(names);
    await this.#pass(3_000);
    await this.#fulfil(late);
    if (violations.length === 0) await this.#giveUp(await this.#begin(names));
    if (violations.length === 0) await this.#findLeaks();
  }

  async end(): Promise<void> {
    const { cluster, admin } = this.world;
    for (const trial of this.#trials) if (!trial.isOver) trial.giveUp('close');
    await this.#drive(Promise.all([...this.#clients, admin].map((client) => client.close())));
    // A member with a stalled disk could not stop.
    for (const member of this.#ground.parts.members)
      if (member.state !== 'down') member.cutPower('none');
    await cluster.close();
  }

  // Time.

  #drive<T>(promise: Promise<T>): Promise<T> {
    return this.world.cluster.waitFor(promise, '5m');
  }

  /** `cluster.advance` would fail for a member that has exited because it was removed. */
  #advance(ms: number): Promise<void> {
    return this.#ground.parts.clock.advance(ms);
  }

  #pass(msMax: number): Promise<void> {
    return this.#advance(Math.floor(this.world.random() * msMax));
  }

  async #until(isMet: () => boolean, limitMs: number): Promise<void> {
    for (let leftMs = limitMs; leftMs > 0 && !isMet(); leftMs -= STEP_MS)
      await this.#advance(STEP_MS);
  }

  async #insist<T>(request: () => Promise<T>): Promise<T> {
    for (let attempts = 1; ; attempts++) {
      try {
        return await this.#drive(request());
      } catch (error) {
        if (attempts === 20) throw error;
        await this.#advance(STEP_MS);
      }
    }
  }

  // The application.

  async #enableAuth(): Promise<void> {
    const { auth } = this.world.admin;
    const enable = async (): Promise<void> => {
      await auth.roles.add('root');
      await auth.roles.add('app');
      await auth.roles.grantPermission('app', { keys: allKeys, access: 'readwrite' });
      for (const name of ['root', 'app']) {
        await auth.users.add(name, name);
        await auth.users.grantRole(name, name);
      }
      await auth.enable();
    };
    await this.#drive(enable());
    this.#password = 'app';
  }

  async #connect(link: LinkSettings, usage = new Usage(), totals = new Totals()): Promise<Client> {
    const { transport, ...options } = this.#ground.links.connect(link, usage, totals);
    const defect = defects[this.#settings.defect ?? ''];
    const client = await Client.open({
      ...options,
      transport: {
        channel: (...parts) => {
          const channel = transport.channel(...parts);
          defect?.(channel);
          return channel;
        },
      },
      random: this.world.random,
      ...(this.#password && { auth: { user: 'app', password: () => this.#password ?? '' } }),
    });
    this.#clients.push(client);
    return client;
  }

  async #startApplication(mustBeSlow = false): Promise<void> {
    const { cluster, random } = this.world;
    const isSlow = mustBeSlow || random() < 0.25;
    const link = {
      // The members that will break mostly come first, so that they get the first streams.
      members:
        random() < 0.5 ? [...this.#minority, ...this.#majority] : shuffled(cluster.members, random),
      hasOneName: random() < 0.3,
      latencyMs: this.world.pick([1, 5, 20]),
      ...(isSlow && { bytesPerSecond: SLOW_BYTES_PER_SECOND }),
    };
    if (isSlow) this.note('slowLink', `for application ${this.#applications.length}`);
    if (link.hasOneName) this.note('oneName', `for application ${this.#applications.length}`);
    const [usage, totals] = [new Usage(), new Totals()];
    this.#applications.push({ client: await this.#connect(link, usage, totals), usage, totals });
  }

  get #crowded(): Application {
    const [first] = this.#applications;
    if (first === undefined) throw new Error('there is no application');
    return first;
  }

  /** Resolves with the errors. The time that the link takes comes on top of the promise, and so does the same again after a move. */
  async #crowd(): Promise<readonly string[]> {
    const { cluster } = this.world;
    this.note('crowd');
    const beganMs = cluster.nowMs;
    const errors = await crowd(this.#crowded.client);
    const tookMs = Math.round(cluster.nowMs - beganMs);
    this.note('crowdOver', `after ${tookMs} ms, with ${errors.length} errors`);
    this.world.check(tookMs <= 2 * LIMIT_MS, `the crowd has waited for ${tookMs} ms`);
    return errors;
  }

  /** The client must not take its own backlog for a fault of the members. Resolves with the time that the backlog takes to pass the link. */
  async #crowdWithoutFaults(): Promise<number> {
    const { client, totals } = this.#crowded;
    const { cluster } = this.world;
    await this.#drive(client.kv.get('unrelated'));
    await this.#advance(1_000);
    const before = { connections: totals.connections, requests: totals.requests };
    const beganMs = cluster.nowMs;
    const errors = await this.#drive(this.#crowd());
    this.world.check(
      errors.length === 0,
      `the crowd has failed with ${[...new Set(errors)].join()}`,
    );
    const connections = totals.connections - before.connections;
    this.world.check(connections === 0, `the crowd has caused ${connections} new connections`);
    // Each watch is created and cancelled. With authentication, a token can expire on its way.
    const requestsMax = (CALL_COUNT + 2 * WATCH_COUNT) * (this.#password === undefined ? 1.05 : 2);
    const requests = totals.requests - before.requests;
    this.world.check(requests <= requestsMax, `the crowd has sent ${requests} requests`);
    return cluster.nowMs - beganMs;
  }

  async #begin(names: readonly string[]): Promise<readonly Trial[]> {
    const { admin, random } = this.world;
    const trials = [];
    for (const kind of names) {
      const application = this.world.pick(this.#applications);
      const { client } = application;
      const isShared = random() < 0.25;
      if (isShared && application.session?.isAlive !== true)
        application.session = await this.#drive(sessionOf(client));
      const { session } = application;
      const lease = isShared && session ? { lease: session } : { ttlSeconds: TTL_SECONDS };
      const name = `${kind}-${this.#trials.length}.`;
      const connect = (latencyMs: number): Promise<Client> =>
        this.#connect({ members: this.#majority, hasOneName: false, latencyMs });
      const wait = await this.#drive(
        Promise.resolve(scenarios[kind]?.({ client, admin, name, lease, connect })),
      );
      if (wait === undefined) throw new Error(`there is no scenario ${kind}`);
      const owner = `application ${this.#applications.indexOf(application)}`;
      this.note(kind, `begins as ${name} in ${owner}${isShared ? ', with a shared lease' : ''}`);
      const trial = new Trial(name, wait, client, random() < 0.5);
      trials.push(trial);
      this.#trials.push(trial);
    }
    return trials;
  }

  // Faults.

  async #faultThatHeals(): Promise<void> {
    const { cluster, random } = this.world;
    const kind = this.world.pick(Object.keys(faults)) as keyof typeof faults;
    const isOutage = random() < 0.2;
    const struck = isOutage ? cluster.members : [this.world.pick(cluster.members)];
    if (isOutage) this.note('noQuorum');
    this.note(kind, `${struck.join()} for a while`);
    const cures = struck.map((member) => faults[kind](this.#ground, member));
    await this.#pass(8_000);
    for (const cure of cures) await this.#drive(Promise.resolve(cure()));
    this.note('healed');
    await this.#operate();
  }

  async #breakMinority(): Promise<void> {
    const kinds = [...Object.keys(faults), 'cutOff', ...Object.keys(changes)];
    const plan = this.#minority.map((member) => ({ member, kind: this.world.pick(kinds) }));
    // A member that joins must list the current members, so a repair comes before a removal.
    plan.sort((a, b) => Number(a.kind === 'removed') - Number(b.kind === 'removed'));
    for (const { member, kind } of plan) {
      if (!(kind in changes)) continue;
      this.note(kind, member);
      await changes[kind as keyof typeof changes](this.#ground, member);
    }
    for (const { member, kind } of plan) {
      if (!(kind in faults)) continue;
      this.note(kind, `${member} for good`);
      faults[kind as keyof typeof faults](this.#ground, member);
    }
    await this.#operate();
    if (this.world.random() < 0.3) await this.#pass(10_000);
  }

  /** Waits until every member of the majority serves, and then does what operators do. */
  async #operate(): Promise<void> {
    const { admin, cluster, random } = this.world;
    for (const member of this.#majority) {
      const settings = { endpoint: `${member}:2379`, timeoutMs: 500 };
      const written = await this.#insist(() => admin.kv.put('unrelated', '', settings));
      this.#stableRevision = written.revision;
    }
    if (random() < 0.3) {
      this.note('compaction');
      await this.#drive(admin.kv.compact(this.#stableRevision));
    }
    if (this.#password !== undefined && random() < 0.5) {
      const password = `since ${cluster.nowMs}`;
      this.note('newPassword');
      await this.#insist(() => admin.auth.users.changePassword('app', password));
      this.#password = password;
    }
  }

  // Checks.

  /** The callers of the crowded client wait behind its backlog, so `backlogMs` comes on top of their limit. */
  async #fulfil(trials: readonly Trial[], backlogMs = 0): Promise<void> {
    const limitOf = ({ client }: Trial): number =>
      LIMIT_MS + (client === this.#crowded.client ? backlogMs : 0);
    await this.#drive(Promise.all(trials.map((trial) => this.#time(trial, limitOf(trial)))));
    await this.#until(() => trials.every(({ isOver }) => isOver), LIMIT_MS);
    for (const trial of trials) this.#judge(trial, 'has not let go');
  }

  /** Makes true what the caller waits for, and measures how long it takes to learn that. */
  async #time(trial: Trial, limitMs: number): Promise<void> {
    const { admin, cluster } = this.world;
    await trial.wait.fulfil();
    let sinceMs = cluster.nowMs;
    let orphans = await this.#oldLeasesOf(trial);
    while (trial.answeredAtMs === undefined && cluster.nowMs <= sinceMs + 2 * LIMIT_MS) {
      await admin.raw.pause(STEP_MS);
      if (orphans === 0) continue;
      const left = await this.#oldLeasesOf(trial);
      // The promise leaves out the time until the lease of a dead owner expires.
      if (left < orphans && cluster.nowMs <= sinceMs + LIMIT_MS) sinceMs = cluster.nowMs;
      orphans = left;
    }
    const waitedMs = Math.max(0, Math.round((trial.answeredAtMs ?? Infinity) - sinceMs));
    const outcome = waitedMs === Infinity ? 'is stalled' : `has waited for ${waitedMs} ms`;
    this.note('fulfilled', `${trial.name} ${outcome}`);
    this.world.check(waitedMs <= limitMs, `${trial.name} ${outcome}`);
    this.longestWaitMs = Math.max(this.longestWaitMs, waitedMs);
  }

  /** Counts the keys of leases that were granted during the faults, if there is more than the one of the caller that lives. */
  async #oldLeasesOf({ name }: Trial): Promise<number> {
    const { kvs } = await this.world.admin.kv.get(prefix(name));
    const leased = kvs.filter(({ lease }) => lease !== 0n);
    if (leased.length < 2) return 0;
    return leased.filter(({ createRevision }) => createRevision <= this.#stableRevision).length;
  }

  #judge(trial: Trial, complaint: string): void {
    const { name, failure, report, isOver } = trial;
    const reason =
      failure instanceof KvError ? `${failure.code}: ${failure.message}` : String(failure);
    if (report !== undefined) this.note('report', `${name} ${report}`);
    this.world.check(failure === undefined, `${name} has failed with ${reason}`);
    this.world.check(isOver, `${name} ${complaint}`);
  }

  async #giveUp(trials: readonly Trial[]): Promise<void> {
    await this.#pass(this.world.pick([50, 2_000]));
    const isClosing = this.world.random() < 0.25;
    for (const trial of trials) {
      const ending = isClosing
        ? 'close'
        : this.world.pick(ENDINGS.filter((each) => each !== 'close'));
      this.note(ending, trial.name);
      trial.giveUp(ending);
    }
    if (isClosing) await this.#drive(Promise.all(this.#clients.map((client) => client.close())));
    await this.#until(() => trials.every(({ isOver }) => isOver), LIMIT_MS);
    for (const trial of trials) this.#judge(trial, 'does not end');
    await this.#drive(Promise.all(trials.map(({ wait }) => wait.fulfil())));
    await this.#advance(1_000);
    for (const { name, wait } of trials) {
      const isUntouched = await this.#drive(wait.isUntouched?.() ?? Promise.resolve(true));
      this.world.check(isUntouched, `${name} has taken something after its end`);
    }
  }

  async #findLeaks(): Promise<void> {
    const { admin } = this.world;
    const sessions = this.#applications.flatMap(({ session }) => session ?? []);
    await this.#advance(CLEANUP_MS);
    const { kvs } = await this.#drive(admin.kv.get(allKeys));
    const keys = kvs.filter(({ lease }) => lease !== 0n).map((kv) => kv.keyText());
    this.world.check(keys.length === 0, `keys are left: ${keys.join()}`);
    const ids = await this.#drive(admin.lease.list());
    const leases = ids.filter((id) => !sessions.some((session) => session.id === id));
    this.world.check(leases.length === 0, `${leases.length} leases are left`);
    await this.#drive(Promise.all(sessions.map((session) => session.release())));
    await this.#advance(2_000);
    for (const [n, { usage }] of this.#applications.entries()) {
      const isIdle = usage.streams + usage.calls + usage.timers === 0;
      this.world.check(isIdle, `application ${n} has left ${JSON.stringify(usage)}`);
    }
  }
}
