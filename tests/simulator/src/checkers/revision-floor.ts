/**
 * Computes the highest revision that any client had seen before a given time. A linearizable request that starts at
 * that time must not be placed before that revision.
 */
import { partitionPoint } from '@kv/wire';
import type { History } from '../history.js';

export class RevisionFloor {
  /**
   * The times at which the highest seen revision increased, in ascending order. `#revisions` holds the matching
   * revisions.
   */
  readonly #times: number[] = [];
  readonly #revisions: number[] = [];

  constructor(history: History) {
    const seen: [atMs: number, revision: number][] = [];
    for (const { outcome, returnedMs } of history.operations) {
      if (outcome?.type !== 'ok' || returnedMs === undefined) continue;
      seen.push([returnedMs, Number(outcome.response.header?.revision ?? 0n)]);
    }
    for (const { watches } of history.watchers) {
      for (const { arrivals } of watches) {
        for (const { atMs, response } of arrivals) {
          seen.push([atMs, Number(response.events.at(-1)?.kv?.modRevision ?? 0n)]);
        }
      }
    }
    seen.sort(([a], [b]) => a - b);
    let highest = 1;
    for (const [atMs, revision] of seen) {
      if (revision <= highest) continue;
      highest = revision;
      this.#times.push(atMs);
      this.#revisions.push(revision);
    }
  }

  /** Returns the highest revision that a client saw strictly before `atMs`. */
  before(atMs: number): number {
    const place = partitionPoint(this.#times.length, (at) => (this.#times[at] ?? 0) < atMs);
    return this.#revisions[place - 1] ?? 1;
  }
}
