/**
 * Goal: under skewed clocks, no tick is claimed twice within one history, and none is skipped except by the stated rule. Method: real replicas
 * on a store of one key, which loses and delays requests and is restored. That is cheap enough for thousands of seeds, and shows every claim.
 * `@kv/testing` runs a similar model on a cluster.
 */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { expect, test } from 'vitest';
import { KvError } from '../../src/calls/errors.js';
import type { NestedOperation, PutOperation, Transaction } from '../../src/operations/operation.js';
import type { RecipeClient } from '../../src/recipes/recipe-client.js';
import { startSchedule, type Schedule } from '../../src/recipes/schedule/schedule.js';
import { ambientOf } from '../ambient.js';
import { seeded } from '../faulty-proxy.js';
import { ManualClock } from '../manual-clock.js';

const EVERY_MS = 3_000;
const SKEW_MS_MAX = 4_000;
const YEAR_MS = 365 * 86_400_000;
const YEARS_OFF: Readonly<Record<string, number>> = { 'a year ahead': 1, 'a year behind': -1 };
/** The longest back-off, and the latest that a request is applied. */
const RECOVERY_MS = 7_000;
const CALM_MS = RECOVERY_MS + 2 * SKEW_MS_MAX + 3 * EVERY_MS;

interface Claim {
  readonly tickMs: number;
  /** The clock of the replica. */
  readonly nowMs: number;
}

class Run {
  readonly clock = new ManualClock();
  /** The schedule's key and the jobs, which a restore takes back together. */
  stored: { readonly state?: string; readonly claims: readonly Claim[] } = { claims: [] };
  lossRate = 0;
  /** Requests that were on their way do not survive a restore. */
  era = 0;
  readonly random: () => number;

  constructor(seed: number) {
    this.random = seeded(seed);
    this.clock.nowMs = 10 * YEAR_MS + Math.floor(this.random() * EVERY_MS);
  }

  pick<Item>(...items: Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item;
  }

  /** A request that fails may be applied all the same, even after its caller has seen the error. */
  #send<Result>(apply: () => Result): Promise<Result> {
    const { era } = this;
    const isLost = this.random() < this.lossRate;
    return new Promise((resolve, reject) => {
      if (!isLost)
        this.clock.after(1 + Math.floor(this.random() * 50), () => {
          resolve(apply());
        });
      else {
        if (this.random() < 0.5)
          this.clock.after(Math.floor(this.random() * 2_000), () => era === this.era && apply());
        this.clock.after(100, () => {
          reject(new KvError('connectionLost', 'lost', { outcome: 'unknown' }));
        });
      }
    });
  }

  #transact({ if: [condition] = [], then = [] }: Transaction): { succeeded: boolean } {
    const { state, claims } = this.stored;
    const succeeded =
      condition?.target === 'value'
        ? condition.operand === state
        : condition?.op === '=' && state === undefined;
    const [write, job] = then as [PutOperation<string>, { claim: Claim }?];
    if (succeeded)
      this.stored = { state: write.value, claims: job ? [...claims, job.claim] : claims };
    return { succeeded };
  }

  start(everySeconds: number, catchUp: number, skewMs: () => number): Promise<Schedule> {
    const { clock, random } = this;
    const wallMs = (): number => clock.nowMs + skewMs();
    const read = ({ state } = this.stored): object | undefined =>
      state === undefined ? undefined : { bytes: state, text: () => state };
    const client = {
      kv: {
        find: () => this.#send(read),
        transact: (transaction: Transaction) => this.#send(() => this.#transact(transaction)),
      },
      raw: ambientOf(
        { monotonicMs: () => clock.nowMs, after: clock.after.bind(clock), wallMs },
        random,
      ),
    } as unknown as RecipeClient;
    const queue = {
      name: 'q',
      priority: 0,
      queuedKeys: () => [''],
      addOperation: (claim: Claim) => ({ claim }) as unknown as NestedOperation,
    };
    const value = (tick: Date): Claim => ({ tickMs: tick.getTime(), nowMs: wallMs() });
    return startSchedule(client, queue, 's', {
      everySeconds,
      catchUp,
      value,
      onError: () => undefined,
    });
  }
}

function checkOnce(claims: readonly Claim[]): void {
  const ticks = claims.map(({ tickMs }) => tickMs);
  expect(
    ticks.filter((tickMs, at) => ticks.indexOf(tickMs) !== at),
    'claimed twice',
  ).toEqual([]);
  expect(
    claims.filter(({ tickMs, nowMs }) => tickMs > nowMs),
    'claimed early',
  ).toEqual([]);
}

/** A gap in the series must end with a claim for which `catchUp` later ticks were due. */
function checkSkips(
  claims: readonly Claim[],
  catchUp: number,
  afterMs: number,
  untilMs: number,
): void {
  const ticks = new Set(claims.map(({ tickMs }) => tickMs));
  const unfounded = claims.filter(
    ({ tickMs, nowMs }) =>
      tickMs - EVERY_MS > afterMs &&
      tickMs < untilMs &&
      !ticks.has(tickMs - EVERY_MS) &&
      Math.floor((nowMs - tickMs) / EVERY_MS) + 1 < catchUp,
  );
  expect(unfounded, 'claimed after a tick that was skipped without reason').toEqual([]);
}

async function runSeed(seed: number): Promise<void> {
  const run = new Run(seed);
  const { clock, random } = run;
  const catchUp = run.pick(1, 1, 3, 100);
  const variant = run.pick('plain', 'plain', 'a year ahead', 'a year behind', 'two timetables');
  const drawSkew = (): number => Math.round((2 * random() - 1) * SKEW_MS_MAX);
  const skews = [drawSkew(), drawSkew(), drawSkew()];
  const start = (slot: number): Promise<Schedule> => {
    const yearsOff = slot === 0 ? (YEARS_OFF[variant] ?? 0) : 0;
    const everySeconds = variant === 'two timetables' ? run.pick(2, 3) : EVERY_MS / 1_000;
    return run.start(everySeconds, catchUp, () => (skews[slot] ?? 0) + yearsOff * YEAR_MS);
  };
  const stop = (replica: Promise<Schedule> | undefined): void =>
    void replica?.then((schedule) => schedule.close());
  const replicas = [0, 1, 2].map(start);
  const startMs = clock.nowMs;
  const rightClaims = (): Claim[] =>
    run.stored.claims.filter(({ tickMs }) => Math.abs(tickMs - startMs) < YEAR_MS / 2);
  await clock.advance(2 * SKEW_MS_MAX + EVERY_MS);

  for (let round = 0; round < 2; round++) {
    const backup = run.stored;
    for (let step = 0; step < 4; step++) {
      run.lossRate = run.pick(0, 0.3, 0.7, 1);
      const slot = run.pick(0, 1, 2);
      if (random() < 0.4) skews[slot] = drawSkew();
      const restarted = run.pick<number[]>([], [slot], [0, 1, 2]);
      for (const each of restarted) stop(replicas[each]);
      await clock.advance(Math.floor(random() * 6_000));
      for (const each of restarted) replicas[each] = start(each);
      checkOnce(run.stored.claims);
      if (random() < 0.1) [run.stored, run.era] = [backup, run.era + 1];
    }
    run.lossRate = 0;
    const fromMs = Math.ceil((clock.nowMs + RECOVERY_MS + SKEW_MS_MAX) / EVERY_MS) * EVERY_MS;
    await clock.advance(CALM_MS);
    checkOnce(run.stored.claims);
    const ticks = rightClaims().map(({ tickMs }) => tickMs);
    if (variant === 'two timetables')
      expect(Math.max(...ticks), 'the series goes on').toBeGreaterThan(fromMs);
    else {
      expect(ticks, 'without faults').toEqual(expect.arrayContaining([fromMs, fromMs + EVERY_MS]));
      // Ticks before the first start do not count, and the fastest clock may have told that time.
      checkSkips(rightClaims(), catchUp, startMs + SKEW_MS_MAX + 100, fromMs + 1);
    }
  }
  replicas.forEach(stop);
  await clock.advance(1_000);
  expect(clock.timerCount, 'timers after close').toBe(0);
}

test('each tick is claimed once, and skipped only by the rule', { timeout: 0 }, async () => {
  for (const seed of fixedThenNewSeeds(40, 500)) {
    await runSeed(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    });
  }
});
