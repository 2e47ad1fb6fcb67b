/**
 * One seed of the search for jobs that vanish or are left waiting. Workers, loops of `take` and producers with skewed clocks share a queue, while requests
 * are lost or applied late, processes crash, freeze or close, some jobs crash their process, leases are revoked, members restart, and a quota may be full.
 * With a client of the previous release, all processes begin on that one, and are replaced one by one.
 */
import { Client, KvError, prefix, put } from '@kv/client';
import type { Clock, FailedJob, Job, Worker } from '@kv/client';
import { StatusError } from '@kv/client/transport';
import type { TestCluster, TestClusterOptions } from '../../dist/index.js';
import { intercepted, setQuota } from '../client-faults.ts';
import { seeded } from '../outages.ts';

const UNAVAILABLE = 14;
const STEP_COUNT = 6;
const SKEW_MS_MAX = 3_000;
const RULES = { ttlSeconds: 3, attemptsMax: 3, retryDelaySeconds: 1 };
/** Every job must be done or set aside this soon after the last fault. */
const CALM_MS_MAX = 60_000;
const BAD_JOB = new Error('a bad job');

interface Process {
  readonly client: Client;
  readonly isReleased: boolean;
  worker?: Worker;
  isDead: boolean;
  /** Its timers do not fire before this time, so it neither renews its lease nor finishes its jobs. */
  frozenUntilMs: number;
}

class JobSearch {
  readonly violations: string[] = [];
  readonly #cluster: TestCluster;
  readonly #random: () => number;
  readonly #released: typeof Client | undefined;
  readonly #reusesIds: boolean;
  readonly #processes: Process[] = [];
  /** Values are unique. A value is excused once it has run to its end, or may have been removed or replaced. */
  readonly #accepted = new Set<string>();
  readonly #excused = new Set<string>();
  readonly #removed = new Set<string>();

  readonly #holders = new Map<string, { readonly job: Job; readonly process: Process }>();
  /** The jobs whose last run ended because another job crashed their process. */
  readonly #victims = new Set<string>();
  /** The beginnings of the keys of claims whose lease may have been revoked. Their holders cannot know that at once. */
  readonly #revoked: string[] = [];
  #quota: Parameters<typeof setQuota>[2] = {};
  readonly #respawning: Promise<void>[] = [];
  #isOver = false;
  #step = 0;
  #jobCount = 0;
  #isLossy = true;
  #isSqueezed = false;

  constructor(cluster: TestCluster, seed: number, released: typeof Client | undefined) {
    this.#cluster = cluster;
    this.#random = seeded(seed);
    this.#released = released;
    this.#reusesIds = this.#random() < 0.5;
  }

  async run(): Promise<number> {
    try {
      if (this.#random() < 0.4) {
        this.#quota =
          this.#random() < 0.5
            ? { keys: 8 + this.#below(20) }
            : { bytes: 600 + this.#below(1_500) };
        await setQuota(this.#cluster, 'q/', this.#quota);
      }
      for (const slot of [0, 1, 2]) await this.#spawn(slot);
      for (; this.#step < STEP_COUNT; this.#step++) {
        const outdated =
          this.#step < STEP_COUNT - 3
            ? undefined
            : this.#processes.find(({ isReleased }) => isReleased);
        if (outdated !== undefined) await this.#cluster.waitFor(this.#replace(outdated));
        const producing = this.#produce(this.#pick(this.#processes)).catch((error: unknown) => {
          this.#checkError(error);
        });
        await this.#cluster.advance(this.#below(300));
        await this.#fault();
        await this.#cluster.waitFor(producing);
      }
      this.#isLossy = false;
      if (this.#isSqueezed) await this.#setQuota(this.#quota);
      await this.#finish();
      return this.#accepted.size;
    } finally {
      this.#isOver = true;
      await this.#cluster.waitFor(Promise.all(this.#respawning));
      for (const { client } of this.#processes) await client.close();
    }
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#below(items.length)] as Item;
  }

  #check(holds: boolean, violation: string): void {
    if (!holds) this.violations.push(`${this.#cluster.nowMs} ms: ${violation}`);
  }

  /** Any other error than a `KvError` is a bug, such as a broken invariant. */
  #checkError(error: unknown): void {
    this.#check(error instanceof KvError, `the client failed: ${String(error)}`);
  }

  async #spawn(slot: number): Promise<void> {
    const connection = this.#cluster.connection();
    const { clock } = connection;
    const skewMs = this.#below(2 * SKEW_MS_MAX) - SKEW_MS_MAX;
    const transport = intercepted(connection.transport, async (method, send) => {
      const draw = this.#isLossy && method.endsWith('/Txn') ? this.#random() : 1;
      if (draw < 0.02) clock.after(this.#below(1_000), () => void send().catch(() => undefined));
      if (process.isDead || draw < 0.04) throw new StatusError(UNAVAILABLE, 'the request was lost');
      const response = await send();
      if (draw < 0.08) throw new StatusError(UNAVAILABLE, 'the response was lost');
      return response;
    });
    const after: Clock['after'] = (delayMs, callback) => {
      const fire = (): void => {
        const frozenMs = (this.#processes[slot]?.frozenUntilMs ?? 0) - this.#cluster.nowMs;
        if (frozenMs > 0) timer = clock.after(frozenMs, callback);
        else callback();
      };
      let timer = clock.after(delayMs, fire);
      return {
        cancel: () => {
          timer.cancel();
        },
      };
    };
    const released = this.#step < STEP_COUNT - 3 ? this.#released : undefined;
    const client = await (released ?? Client).open({
      ...connection,
      transport,
      random: this.#random,
      clock: {
        monotonicMs: () => clock.monotonicMs(),
        after,
        soon: (callback) => clock.soon?.(callback),
        wallMs: () => (clock.wallMs?.() ?? NaN) + skewMs,
      },
      hooks: this.#random() < 0.3 ? { onJobAdd: () => ({ traceparent: 'parent' }) } : {},
    });
    const process: Process = {
      client,
      isReleased: released !== undefined,
      isDead: false,
      frozenUntilMs: 0,
    };
    this.#processes[slot] = process;
    if (slot === 2 && this.#random() < 0.5) void this.#consume(process);
    else {
      const options = {
        ...RULES,
        concurrency: this.#pick([1, 3, 16, 48]),
        ...(this.#random() < 0.3 && { value: `worker-${slot}` }),
        timeoutMs: 1_000,
        onError: (error: unknown, job: Job | undefined) => {
          if (job === undefined) this.#checkError(error);
        },
      };
      process.worker = client.queue('q').work((job) => this.#handle(job, process), options);
    }
  }

  async #consume(process: Process): Promise<void> {
    const { client } = process;
    while (!client.raw.isClosed) {
      try {
        await using job = await client
          .queue('q')
          .take({ ...RULES, timeoutMs: this.#pick([Infinity, 20, 2_000]) });
        await this.#handle(job, process);
        if (job.isHeld) await job.done();
      } catch (error) {
        if (error !== BAD_JOB) this.#checkError(error);
        await client.raw.pause(200).catch(() => undefined);
      }
    }
  }

  async #handle(job: Job, process: Process): Promise<void> {
    const value = job.text();
    const other = this.#holders.get(value);
    const isAlone = other === undefined || other.process.isDead || !other.job.isHeld;
    const isRevoked = [job, other?.job].some((each) =>
      this.#revoked.some((key) => each?.key.startsWith(key)),
    );
    this.#check(isAlone || !job.isHeld || isRevoked, `${value} has two consumers`);
    this.#check(!this.#removed.has(value), `${value} ran after it was removed`);
    this.#holders.set(value, { job, process });
    this.#victims.delete(value);
    await process.client.raw.pause(
      value.startsWith('slow') ? 1_500 : 1 + this.#below(100),
      job.signal,
    );
    if (value.startsWith('crashing') && !process.isDead && job.isHeld) {
      for (const [other, holder] of this.#holders)
        if (holder.process === process && other !== value && holder.job.isHeld)
          this.#victims.add(other);
      this.#respawning.push(this.#replace(process));
    }
    if (value.startsWith('bad') && this.#random() < 0.5) return this.#endEarly(job);
    if (value.startsWith('flaky') && job.attempt === 1) throw BAD_JOB;
    if (!/^(good|flaky)/.test(value)) throw BAD_JOB;
    if (process.isDead) return;
    this.#excused.add(value);
    // The version of this key counts the completions.
    if (this.#random() < 0.5) await job.done({ writes: [put(`done/${value}`, '')] });
  }

  #endEarly(job: Job): Promise<void> {
    const draw = this.#random();
    if (draw < 0.3) return job.setAside('hopeless');
    return draw < 0.6 ? job.postpone({ delaySeconds: 1 }) : job.retry({ delaySeconds: 0 });
  }

  /** Kills a process, and starts another one in its place. */
  async #replace(process: Process): Promise<void> {
    if (process.isDead) return;
    process.isDead = true;
    await process.client.close();
    if (!this.#isOver) await this.#spawn(this.#processes.indexOf(process));
  }

  #newJob(id = `id-${this.#reusesIds ? this.#below(12) : this.#jobCount}`): {
    id: string;
    value: string;
  } {
    const kind =
      this.#random() < 0.75 ? 'good' : this.#pick(['bad', 'flaky', 'flaky', 'crashing', 'slow']);
    const value = `${kind}-${this.#jobCount++}`;

    return { id, value };
  }

  async #produce({ client }: Process): Promise<void> {
    const queue = client.queue('q');
    const placing = (): object => ({
      priority: this.#pick([1, 2, 2]),
      ...(this.#random() < 0.2 && { delaySeconds: 1 }),
    });
    if (this.#random() < 0.25) await this.#addToInbox(client);
    const { id, value } = this.#newJob();
    const naming = this.#random() < 0.7 && { id };
    if (await queue.add(value, { ...naming, ...placing() })) this.#accepted.add(value);
    // A queue with more than a few dozen jobs is read through a window.
    const length = this.#random() < 0.04 ? this.#pick([45, 180]) : this.#below(4);
    const jobs = Array.from({ length }, () => ({ ...this.#newJob(), ...placing() }));
    const added = await queue.addMany(jobs);
    for (const [at, job] of jobs.entries()) if (added[at] === true) this.#accepted.add(job.value);
    // With ids that are used again, the model could not tell which job is meant.
    const target = jobs.at(-1);
    if (target === undefined || this.#reusesIds || this.#random() < 0.5) return;
    await client.raw.pause(this.#pick([0, 0, 150]));
    const replacement = this.#random() < 0.5 ? this.#newJob(target.id).value : undefined;

    const change =
      replacement === undefined ? queue.remove(target) : queue.replace(target, replacement);
    const isChanged = await change.catch(() => undefined);
    if (isChanged !== false) this.#excused.add(target.value);
    if (isChanged === true) this.#removed.add(target.value);
    if (isChanged === true && replacement !== undefined) this.#accepted.add(replacement);
  }

  /** Writes items as a producer does that has no library. Their ids are new, because such a producer cannot see that an id is in use. */
  async #addToInbox(client: Client): Promise<void> {
    const jobs = Array.from({ length: 1 + this.#below(4) }, () =>
      this.#newJob(`item-${this.#jobCount}`),
    );
    const then = jobs.map(({ id, value }) => put(`q/items/00002/${id}`, value));
    await client.kv.transact({ then });
    for (const { value } of jobs) this.#accepted.add(value);
  }

  #setQuota(limit: Parameters<typeof setQuota>[2]): Promise<void> {
    return setQuota(this.#cluster, 'q/', limit);
  }

  /** Lowers the quota to what the queue uses now, so that it is full in whatever state its jobs are. */
  async #squeeze(): Promise<void> {
    await using admin = await this.#cluster.client();
    const { kvs } = await this.#cluster.waitFor(admin.kv.get(prefix('q/')));
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.bytes.length, 1);
    this.#isSqueezed = true;
    await this.#setQuota(this.#random() < 0.5 ? { keys: kvs.length || 1 } : { bytes });
    await this.#cluster.advance(this.#below(3_000));
  }

  async #revokeLease(): Promise<void> {
    await using admin = await this.#cluster.client();
    const { kvs } = await this.#cluster.waitFor(admin.kv.get(prefix('q/leases/')));
    if (kvs.length === 0) return;
    const kv = this.#pick(kvs);
    // The key of a job that runs as a single key does not name its lease.
    this.#revoked.push(kv.keyText().replace('/leases/', '/active/'), 'q/held/');
    await this.#cluster.waitFor(admin.lease.revoke(kv.lease).catch(() => undefined));
  }

  async #fault(): Promise<void> {
    const cluster = this.#cluster;
    const draw = this.#random();
    if (draw < 0.4) {
      const process = this.#pick(this.#processes);
      if (draw < 0.2)
        await cluster.waitFor(process.worker?.close({ timeoutMs: 50 }) ?? Promise.resolve(true));
      await cluster.waitFor(this.#replace(process));
    } else if (draw < 0.55) {
      const member = cluster.members.length === 1 ? 'm1' : await cluster.leader();
      cluster.crash(member, this.#pick(['lost', 'kept'] as const));
      await cluster.advance(this.#below(4_000));
      await cluster.restart(member);
    } else if (draw < 0.65) {
      const frozenMs = this.#below(2_000 * RULES.ttlSeconds);
      this.#pick(this.#processes).frozenUntilMs = cluster.nowMs + frozenMs;
      await cluster.advance(this.#below(frozenMs));
    } else if (draw < 0.72) await this.#revokeLease();
    else if (draw < 0.82) await this.#squeeze();
  }

  async #finish(): Promise<void> {
    const cluster = this.#cluster;
    await using admin = await cluster.client();
    const queue = admin.queue('q');
    // A late request may still add a job.
    await cluster.advance(5_000);
    const endMs = cluster.nowMs + CALM_MS_MAX;
    const failed = new Map<string, string | undefined>();
    for (;;) {
      const { failed: _failed, ...open } = await cluster.waitFor(queue.counts());
      // An operator discards the failed jobs, which could fill the quota.
      const filter = (job: FailedJob): boolean => Boolean(failed.set(job.text(), job.reason));
      await cluster.waitFor(queue.discardAll({ filter }));
      if (Object.values(open).every((count) => count === 0)) break;
      if (cluster.nowMs < endMs) {
        await cluster.advance(2_000);
        continue;
      }
      const keys = (await admin.kv.get(prefix('q/'))).kvs.map(
        (kv) => `${kv.keyText()}=${kv.text()}`,
      );
      this.#check(false, `jobs are left waiting: ${JSON.stringify(open)}, in ${keys.join(', ')}`);
      return;
    }
    for (const value of this.#victims)
      this.#check(
        !failed.has(value),
        `${value} was set aside for another's fault: ${failed.get(value)}`,
      );
    for (const kv of (await admin.kv.get(prefix('done/'))).kvs)
      this.#check(kv.version === 1, `${kv.keyText()} was completed twice`);
    for (const value of this.#accepted) {
      this.#check(this.#excused.has(value) || failed.has(value), `${value} has vanished`);
    }
    const left = (await admin.kv.get(prefix('q/'))).kvs
      .filter((kv) => kv.lease === 0n)
      .map((kv) => kv.keyText());
    this.#check(left.length === 0, `keys are left: ${left.join(', ')}`);
  }
}

/** Some seeds have three members, and some a limit on transactions that a full request exceeds. */
export function clusterOptionsOf(seed: number): TestClusterOptions {
  return {
    members: seed % 10 === 0 ? 3 : 1,
    seed,
    config: seed % 4 === 1 ? { maxTxnOps: 24 } : {},
  };
}

/** Runs one seed on an empty cluster. `released` is the class `Client` of the previous release. */
export async function searchJobs(
  cluster: TestCluster,
  seed: number,
  released?: typeof Client,
): Promise<{ readonly violations: readonly string[]; readonly acceptedCount: number }> {
  const search = new JobSearch(cluster, seed, released);
  const acceptedCount = await search.run();
  return { violations: search.violations, acceptedCount };
}
