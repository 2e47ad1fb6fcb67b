/**
 * Workers that all began with the oldest job would spend most requests on claims that fail. So after a collision, they divide the jobs by a hash of the
 * name and their positions among the keys below `leases/`. That only saves work: any worker may claim any job.
 *
 * A worker that is slow or stuck must not hold up its share. So a job passes to the next worker with every second read that still finds it waiting.
 */
import type { Ambient } from '../../calls/wait.js';

export class Shares {
  readonly #ambient: Ambient;
  /** How many reads in a row have found each job. */
  #ages = new Map<string, number>();

  constructor(ambient: Ambient) {
    this.#ambient = ambient;
  }

  /** Returns the jobs to try. If none belongs to the worker at `position`, those are all jobs from a random one on. */
  choose<Job extends { readonly job: string }>(
    jobs: readonly Job[],
    position: number,
    workerCount: number,
  ): readonly Job[] {
    const ages = new Map<string, number>();
    const own = jobs.filter(({ job }) => {
      const age = this.#ages.get(job) ?? 0;
      ages.set(job, age + 1);
      return (hashOf(job) + (age >> 1)) % workerCount === position;
    });
    this.#ages = ages;
    return own.length > 0 ? own : jobs.slice(Math.floor(this.#ambient.random() * jobs.length));
  }
}

/** FNV-1a, without its low bits, which depend on few bits of the text. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) >>> 8;
}
