/** The endpoints of a TCP proxy: which one serves the next connection (RFC 2782, as etcd's tcpproxy reads it). */
import { joinHostPort, type Random } from '@kv/base';
import type { SrvRecord } from '../discovery.js';

export class Remote {
  readonly record: SrvRecord;
  /** False from a connection that failed until one that succeeds. */
  isActive = true;

  constructor(record: SrvRecord) {
    this.record = record;
  }

  get address(): string {
    return joinHostPort(this.record.name, this.record.port);
  }
}

/** The percentage of connections for records without a weight, if other records have one. */
const UNWEIGHTED_SHARE = 1;

export class Remotes {
  readonly all: readonly Remote[];
  readonly #random: Random;
  #turn = 0;

  constructor(records: readonly SrvRecord[], random: Random) {
    this.all = records.map((record) => new Remote(record));
    this.#random = random;
  }

  /**
   * Picks among the active endpoints with the lowest priority value: by weight if they have weights, and otherwise
   * round robin. Returns undefined if none is active.
   */
  pick(): Remote | undefined {
    const active = this.all.filter(({ isActive }) => isActive);
    const best = Math.min(...active.map(({ record }) => record.priority));
    const candidates = active.filter(({ record }) => record.priority === best);
    const weighted = candidates.filter(({ record }) => record.weight > 0);
    const unweighted = candidates.filter(({ record }) => record.weight === 0);
    if (weighted.length === 0) return this.#next(candidates);
    if (unweighted.length > 0 && this.#random(100) < UNWEIGHTED_SHARE)
      return this.#next(unweighted);
    const total = weighted.reduce((sum, { record }) => sum + record.weight, 0);
    let chosen = this.#random(total);
    return weighted.find(({ record }) => (chosen -= record.weight) < 0);
  }

  /**
   * The round robin runs over all endpoints, so that one that fails and recovers does not disturb the order of the
   * others.
   */
  #next(candidates: readonly Remote[]): Remote | undefined {
    if (candidates.length === 0) return undefined;
    for (;;) {
      const remote = this.all[this.#turn++ % this.all.length];
      if (remote !== undefined && candidates.includes(remote)) return remote;
    }
  }
}
