/**
 * Decides the length of the scheduler's time slice: how much time requests may take in one event-loop iteration.
 *
 * A short slice keeps the latency low for a light client, one that sends few requests. It also makes every batch small
 * and sends more requests through the queues, which costs 15 % more CPU time for a write and 50 % for a small read. That
 * price is worth paying only if such a client exists. So the slice is long during a bulk load: while all requests are
 * small and of one kind, and come from connections that send about equally many. It is short as soon as anything else is
 * seen.
 */
import type { Peer } from '@kv/rpc';
import type { WorkKind } from './client-queues.js';

/**
 * The normal time slice. In one event-loop iteration, requests that run on arrival may take this long, and so may
 * queued work.
 */
export const SLICE_MS = 4;

/** The longer time slice that replaces `SLICE_MS` during a bulk load. */
export const BULK_SLICE_MS = 16;

/**
 * After a client that sends few requests was seen, time slices stay short for this long, so that its next request is
 * served quickly too.
 */
export const STAY_SHORT_MS = 1000;

/** The length of the periods over which the connections' numbers of requests are compared. */
export const COMPARISON_PERIOD_MS = 50;

/** A connection counts as light if the busiest connection sends more than this many times as many requests. */
const LIGHT_RATIO = 4;

interface Arrivals {
  count: number;
}

export class SliceLength {
  /** Slices start short, and become long only after a period has shown a bulk load. */
  ms: number = SLICE_MS;
  /** The requests of the current comparison period, by the address of their connection. */
  #arrivals = new Map<string, Arrivals>();
  /** The connections of the previous period, if one of them sent so much that a single request would have been light beside it. */
  #busyPeriod: ReadonlyMap<string, Arrivals> | undefined;
  /** The connection that sent the latest request, and its count. A busy client sends many requests in a row. */
  #latestPeer: Peer | undefined;
  #latest: Arrivals = { count: 0 };
  #latestKind: WorkKind | undefined;
  #hasSeenOtherWork = false;
  #comparedAtMs: number | undefined;
  #shortUntilMs = -Infinity;

  get isBulk(): boolean {
    return this.ms === BULK_SLICE_MS;
  }

  count(kind: WorkKind, peer: Peer): void {
    if (kind !== this.#latestKind) {
      if (this.#latestKind !== undefined || kind === 'urgent') this.noteOtherWork();
      this.#latestKind = kind;
    }
    if (peer !== this.#latestPeer) {
      this.#latestPeer = peer;
      this.#latest = this.#arrivals.get(peer.address) ?? this.#addConnection(peer);
    }
    this.#latest.count += 1;
  }

  /** Ends a bulk load, because of work that is not part of one, such as a step of a long request. */
  noteOtherWork(): void {
    this.#hasSeenOtherWork = true;
    this.ms = SLICE_MS;
  }

  update(nowMs: number): void {
    if (this.#hasSeenOtherWork) this.#shortUntilMs = nowMs + STAY_SHORT_MS;
    this.#hasSeenOtherWork = false;
    this.#comparedAtMs ??= nowMs;
    if (nowMs - this.#comparedAtMs < COMPARISON_PERIOD_MS) return;
    const { least, most } = this.#extremes();
    if (least * LIGHT_RATIO < most) this.#shortUntilMs = nowMs + STAY_SHORT_MS;
    this.#busyPeriod = LIGHT_RATIO < most ? this.#arrivals : undefined;
    this.#arrivals = new Map();
    this.#latestPeer = undefined;
    this.#comparedAtMs = nowMs;
    this.ms = nowMs < this.#shortUntilMs ? SLICE_MS : BULK_SLICE_MS;
  }

  /** A newcomer beside a busy connection is taken for light until the period ends, so that its next requests need not wait for the comparison. */
  #addConnection({ address }: Peer): Arrivals {
    if (this.#busyPeriod?.has(address) === false) this.ms = SLICE_MS;
    const arrivals = { count: 0 };
    this.#arrivals.set(address, arrivals);
    return arrivals;
  }

  /** The numbers of requests from the lightest and the busiest connection of this period. */
  #extremes(): { least: number; most: number } {
    let least = Infinity;
    let most = 0;
    for (const { count } of this.#arrivals.values()) {
      least = Math.min(least, count);
      most = Math.max(most, count);
    }
    return { least, most };
  }
}
