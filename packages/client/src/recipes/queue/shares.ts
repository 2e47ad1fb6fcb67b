/**
 * Workers that all began with the oldest job would spend most requests on claims that fail. So after a collision, they divide the jobs by rendezvous
 * hashing of their keys below `leases/`, which moves few jobs when a worker comes or goes. That only saves work: any worker may claim any job.
 *
 * A worker that is slow or stuck must not hold up its share. So with every second read that still finds a job waiting, one more worker tries it. Such a
 * helper begins with the newest of those jobs, and so collides with a slow owner only when they meet.
 */
import type { Ambient } from '../../calls/wait.js';

export class Shares {
  readonly #ambient: Ambient;
  /** How many reads in a row have found each job. */
  #ages = new Map<string, number>();

  constructor(ambient: Ambient) {
    this.#ambient = ambient;
  }

  /** Returns the jobs that the worker `own` is to try. If none is for it, those are all jobs from a random one on. */
  choose<Job extends { readonly job: string }>(
    jobs: readonly Job[],
    own: string,
    workers: readonly string[],
  ): readonly Job[] {
    const ages = new Map<string, number>();
    const [ownSeed, seeds] = [hashOf(own), workers.map(hashOf)];
    const [owned, overdue]: [Job[], Job[]] = [[], []];
    for (const each of jobs) {
      const hash = hashOf(each.job);
      const score = mix(hash ^ ownSeed);
      const age = this.#ages.get(each.job) ?? 0;
      ages.set(each.job, age + 1);
      const helperCount = age >> 1;
      let aheadCount = 0;
      for (const seed of seeds) if (mix(hash ^ seed) > score && ++aheadCount > helperCount) break;
      if (aheadCount <= helperCount) (aheadCount === 0 ? owned : overdue).push(each);
    }
    this.#ages = ages;
    if (owned.length + overdue.length > 0) return [...owned, ...overdue.reverse()];
    return jobs.slice(Math.floor(this.#ambient.random() * jobs.length));
  }
}

/** FNV-1a. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return mix(hash);
}

/** The finalizer of MurmurHash3, after which every bit depends on every bit of the input. */
function mix(input: number): number {
  let hash = Math.imul(input ^ (input >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
