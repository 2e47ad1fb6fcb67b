/**
 * Decides the length of the scheduler's time slice: how much time requests may take in one event-loop iteration.
 *
 * A short slice keeps the latency low for a light client, one that sends few requests. It also makes every batch small
 * and sends more requests through the queues, which costs 15 % more CPU time for a write and 50 % for a small read. That
 * price is worth paying only if such a client exists. So the slice is long during a bulk load: while all requests are
 * small and of one kind, and come from connections that send about equally many. It is short as soon as anything else is
 * seen.
 */
import type { Peer } from '../identity.js';
import { BULK_SLICE_MS, SLICE_MS } from '../iteration/slices.js';
import type { WorkKind } from '../queue/fair-queue.js';

/**
 * The longest time for which slices stay short after a light client was seen, so that its next request is served quickly too. The time
 * starts at one period and doubles with each sighting, so a single request, such as a probe, slows a bulk load only briefly.
 */
export const STAY_SHORT_MS = 1000;

/** The length of the periods over which the connections' numbers of requests are compared. */
export const COMPARISON_PERIOD_MS = 50;

/** A connection is light in a period if the connection of an average request sends more than this many times as many requests. */
const LIGHT_RATIO = 4;

interface Arrivals {
  /** The connection's requests in the current period. */
  count: number;
  /** The end of the last period in which it sent something. */
  seenAtMs: number;
  /**
   * Whether it was light in that period, or is new. One of a hundred equal connections is light by chance in most periods, for example
   * because the period ends within its burst, but rarely the same one twice in a row.
   */
  isSuspect: boolean;
}

export class SliceLength {
  /** Slices start short, and become long only after a period has shown a bulk load. */
  ms: number = SLICE_MS;
  /** The connections that have sent something within `STAY_SHORT_MS`, by their address. */
  readonly #arrivals = new Map<string, Arrivals>();
  /** Whether a single request would have been light in the previous period. */
  #wasBusy = false;
  /** The connection that sent the latest request, and its count. A busy client sends many requests in a row. */
  #latestPeer: Peer | undefined;
  #latest: Arrivals = { count: 0, seenAtMs: 0, isSuspect: false };
  #latestKind: WorkKind | undefined;
  #hasSeenOtherWork = false;
  #comparedAtMs: number | undefined;
  /** When a light client or other work was last seen, and for how long slices stay short after that. */
  #sightedAtMs = -Infinity;
  #stayShortMs = 0;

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
    this.#comparedAtMs ??= nowMs;
    if (nowMs - this.#comparedAtMs < COMPARISON_PERIOD_MS) return;
    this.#comparedAtMs = nowMs;
    const hasLightClient = this.#compare(nowMs);
    if (hasLightClient || this.#hasSeenOtherWork) {
      const isRepeated = nowMs - this.#sightedAtMs <= STAY_SHORT_MS;
      this.#stayShortMs = isRepeated
        ? Math.min(STAY_SHORT_MS, 2 * this.#stayShortMs)
        : COMPARISON_PERIOD_MS;
      this.#sightedAtMs = nowMs;
    }
    this.#hasSeenOtherWork = false;
    this.ms = nowMs < this.#sightedAtMs + this.#stayShortMs ? SLICE_MS : BULK_SLICE_MS;
  }

  /** A newcomer beside a busy connection is taken for light until the period ends, so that its next requests need not wait for the comparison. */
  #addConnection({ address }: Peer): Arrivals {
    if (this.#wasBusy) this.ms = SLICE_MS;
    const arrivals = { count: 0, seenAtMs: 0, isSuspect: true };
    this.#arrivals.set(address, arrivals);
    return arrivals;
  }

  /** Ends a period, and returns whether it had a light client. */
  #compare(nowMs: number): boolean {
    const usual = this.#usualCount();
    let hasLightClient = false;
    for (const [address, arrivals] of this.#arrivals) {
      if (arrivals.count > 0) {
        const isLight = arrivals.count * LIGHT_RATIO < usual;
        hasLightClient ||= isLight && arrivals.isSuspect;
        arrivals.isSuspect = isLight;
        arrivals.count = 0;
        arrivals.seenAtMs = nowMs;
      } else if (nowMs - arrivals.seenAtMs > STAY_SHORT_MS) this.#arrivals.delete(address);
    }
    this.#wasBusy = LIGHT_RATIO < usual;
    this.#latestPeer = undefined;
    return hasLightClient;
  }

  /** The number of requests that a request's connection has sent in this period, averaged over all requests. */
  #usualCount(): number {
    let requests = 0;
    let sum = 0;
    for (const { count } of this.#arrivals.values()) {
      requests += count;
      sum += count * count;
    }
    return requests === 0 ? 0 : sum / requests;
  }
}
