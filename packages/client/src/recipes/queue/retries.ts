/** The rules for jobs that fail, or whose consumer disappears. */
import { inOwnContext } from '../../calls/own-context.js';
import { platform } from '../../calls/platform.js';
import type { Bytes } from '../../data/data.js';
import { reasonText } from './reason.js';
import type { Progress } from './records.js';

/** Options of `Queue.work`, `take` and `consume`. */
export interface ClaimOptions {
  /** An item that has been taken this often without `done` is set aside; see `Queue.failed`. Default 10; Infinity for never. */
  readonly attemptsMax?: number;
  /**
   * The first two retries of an item wait this many seconds, plus up to a quarter at random. The delay then doubles, up to five minutes, or up to a day if
   * it began above five minutes. Default 2; 0 for no delay. A function returns the exact delay after the attempt that has failed with `error`.
   */
  readonly retryDelaySeconds?: number | ((attempt: number, error: unknown) => number);
  /** Says who holds the job, such as the name of this host. `Queue.active` and the console show it. Default: the id of the lease, in hex. */
  readonly value?: Bytes;
}

const DEFAULTS = { attemptsMax: 10, retryDelaySeconds: 2 };

export function attemptsMaxOf(options: ClaimOptions): number {
  return options.attemptsMax ?? DEFAULTS.attemptsMax;
}

export function retryDelayMs(
  { retryDelaySeconds: rule }: ClaimOptions,
  attempt: number,
  error: unknown,
  random: number,
): number {
  if (typeof rule === 'function') {
    try {
      const seconds: unknown = inOwnContext(() => rule(attempt, error));
      if (typeof seconds === 'number' && seconds >= 0 && seconds < 1e12) return 1_000 * seconds;
      throw new TypeError(
        `it must return a number of seconds, and returned ${reasonText(seconds)}`,
      );
    } catch (cause) {
      platform.warn(`\`retryDelaySeconds\` failed, so the default applies: ${reasonText(cause)}`);
    }
  }
  const first = typeof rule === 'number' ? rule : DEFAULTS.retryDelaySeconds;
  const longest = first <= 300 ? 300 : Math.max(first, 86_400);
  const seconds = first * 2 ** Math.min(64, Math.max(0, attempt - 2)) * (1 + random / 4);
  return 1_000 * Math.min(seconds, longest);
}

/**
 * When a process crashes, any of its jobs may be the cause. So a job runs alone after two crashes in a row, or if another crash would set it aside.
 */
export function isSuspect({ attempts, crashes }: Progress, attemptsMax: number): boolean {
  return attempts < attemptsMax && crashes >= (attempts + 1 >= attemptsMax ? 1 : 2);
}

/** A crash among other jobs does not take a job's last attempt, unless that is its only one. */
export function isSparedAmongOthers({ attempts }: Progress, attemptsMax: number): boolean {
  return attemptsMax > 1 && attempts + 1 >= attemptsMax;
}
