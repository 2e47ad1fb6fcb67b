/**
 * Learns the source's revision, for linearizable reads and once a second, and measures how long the follower takes to reach it. As with
 * Raft's read index, one request serves all callers that were waiting when it was sent, and no later one.
 */
import { errorOf } from '@kv/base';
import type { DriverStatus } from '../context/follower-link.js';
import type { FollowChange, FollowRecord } from '../requests/features/following.js';
import type { Feed } from './feed.js';
import { recordOf, wallMsOf, type FollowerParts } from './parts.js';
import { kindOf } from './ports.js';
import { wentBack } from './resumption.js';

/** A follower that was not known to be current for longer than this has lagged. */
const LAG_TOLERANCE_MS = 3000;
/** It is below the default timeout of kvctl, so that the client sees the reason. */
const WAIT_MS_MAX = 4000;
const SAMPLES = 1000;
const ROUNDS_MAX = 1000;

interface Waiter {
  readonly sinceMs: number;
  readonly resolve: (revision: number) => void;
  readonly reject: (error: Error) => void;
}

interface Round {
  readonly sentMs: number;
  readonly sentWallMs: number;
  waiters: readonly Waiter[];
  /** Infinity until the source has responded. */
  revision: number;
}

export class Lag {
  current: FollowRecord['current'];
  readonly #parts: FollowerParts;
  /** The feed whose continuity has been verified, if there is one. */
  #feed: Feed | undefined;
  #hasCaughtUp = false;
  /** Set while no connection is to be expected soon. Callers then fail at once. */
  #outage: Error | undefined;
  #waiters: Waiter[] = [];
  #rounds: Round[] = [];
  #sourceRevision = 0;
  /** The newest period of lag, until it is in the log. */
  #unsaved: FollowChange['lagged'];
  readonly #samples: number[] = [];

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    this.current = recordOf(parts).current;
  }

  connected(feed: Feed): void {
    this.#feed = feed;
    this.#outage = undefined;
    this.#ask();
  }

  /** The callers keep waiting, for the next connection. */
  disconnected(): void {
    this.#feed = undefined;
    this.#hasCaughtUp = false;
    this.#waiters = [...this.#rounds.flatMap(({ waiters }) => waiters), ...this.#waiters];
    this.#rounds = [];
  }

  fail(outage: Error): void {
    this.disconnected();
    this.#outage = outage;
    for (const { reject } of this.#waiters.splice(0)) reject(outage);
  }

  catchUp(): Promise<number> {
    if (this.#outage !== undefined) return Promise.reject(this.#outage);
    return new Promise((resolve, reject) => {
      this.#waiters.push({ sinceMs: this.#parts.clock.monotonicMs(), resolve, reject });
      this.#ask();
    });
  }

  /** Whether the source has reported a revision that the follower lacks. */
  get isBehind(): boolean {
    return this.#sourceRevision > this.#parts.context.state.store.revision;
  }

  tick(): void {
    const oldMs = this.#parts.clock.monotonicMs() - WAIT_MS_MAX;
    const stays = ({ sinceMs, reject }: Waiter): boolean => {
      if (sinceMs <= oldMs) reject(new Error("the follower has not reached the source's revision"));
      return sinceMs > oldMs;
    };
    this.#waiters = this.#waiters.filter(stays);
    for (const round of this.#rounds) round.waiters = round.waiters.filter(stays);
    if (this.#rounds.length < ROUNDS_MAX) this.#ask();
  }

  /** Called after revisions have been applied. */
  applied(): void {
    const { store } = this.#parts.context.state;
    while ((this.#rounds[0]?.revision ?? Infinity) <= store.revision) {
      const round = this.#rounds.shift() as Round;
      this.#reached(round);
      for (const { resolve } of round.waiters) resolve(round.revision);
    }
  }

  knowsTime(timeMs: number): boolean {
    const [fromMs = Infinity, toMs = 0] = this.#unsaved ?? [];
    return timeMs <= this.current.timeMs + LAG_TOLERANCE_MS && (timeMs < fromMs || timeMs >= toMs);
  }

  get hasUnsavedLag(): boolean {
    return this.#unsaved !== undefined;
  }

  /** Saves how far the follower is known to be current, and in the same entry the lag before that. */
  async save(write: (change: FollowChange) => Promise<void>): Promise<void> {
    const lagged = this.#unsaved;
    await write({ set: { current: this.current }, ...(lagged && { lagged }) });
    if (this.#unsaved === lagged) this.#unsaved = undefined;
  }

  get lagMs(): number {
    if (!this.#hasCaughtUp) return Math.max(0, wallMsOf(this.#parts) - this.current.timeMs);
    const nowMs = this.#parts.clock.monotonicMs();
    return nowMs - (this.#rounds[0]?.sentMs ?? nowMs);
  }

  get lagRevisions(): number {
    return Math.max(0, this.#sourceRevision - this.#parts.context.state.store.revision);
  }

  status(): DriverStatus {
    const sorted = this.#samples.toSorted((a, b) => a - b);
    const quantile = (part: number): bigint =>
      BigInt(Math.ceil(sorted[Math.ceil(part * sorted.length) - 1] ?? 0));
    return {
      sourceRevision: BigInt(this.#sourceRevision),
      lagRevisions: BigInt(this.lagRevisions),
      lagMs: BigInt(Math.ceil(this.lagMs)),
      lagP50Ms: quantile(0.5),
      lagP99Ms: quantile(0.99),
      lagMaxMs: quantile(1),
      currentMs: BigInt(this.current.timeMs),
    };
  }

  #ask(): void {
    const feed = this.#feed;
    if (feed === undefined || this.#rounds.at(-1)?.revision === Infinity) return;
    const { members, clock, context } = this.#parts;
    const own = context.state.store.revision;
    const round: Round = {
      sentMs: clock.monotonicMs(),
      sentWallMs: wallMsOf(this.#parts),
      waiters: this.#waiters.splice(0),
      revision: Infinity,
    };
    this.#rounds.push(round);
    members.revisionAt(feed.endpoint).then(
      (revision) => {
        if (this.#feed !== feed) return;
        this.#sourceRevision = revision;
        if (revision < own) {
          feed.abort(wentBack(revision, own));
          return;
        }
        round.revision = revision;
        this.applied();
        if (this.#waiters.length > 0) this.#ask();
      },
      (error: unknown) => {
        if (kindOf(error) === 'otherCluster') feed.abort(errorOf(error));
        else feed.end(errorOf(error));
      },
    );
  }

  #reached({ sentMs, sentWallMs, revision }: Round): void {
    const { clock, context } = this.#parts;
    this.#hasCaughtUp = true;
    if (this.#samples.push(clock.monotonicMs() - sentMs) > SAMPLES) this.#samples.shift();
    const nowMs = wallMsOf(this.#parts);
    const { current } = this;
    // Nothing was missed if the source has not changed. A lookup returns the newest recorded revision, so the doubt lasts until the next record.
    if (nowMs - current.timeMs > LAG_TOLERANCE_MS && revision !== current.revision) {
      const toMs = nowMs + (context.config.revisionTimesIntervalMs ?? 0);
      this.#unsaved = [this.#unsaved?.[0] ?? current.timeMs, toMs];
    }
    this.current = { timeMs: sentWallMs, revision };
  }
}
