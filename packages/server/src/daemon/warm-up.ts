/**
 * Runs synthetic requests before the daemon is ready, so that V8 has compiled the request path when the first clients
 * arrive. That costs 0.3 s of CPU time and 5 MiB. Without it, the first 5,000 puts to three members have 1.6 times the p99.
 * Warming up a whole cluster in memory would halve the p99 of the first five seconds, but more than double the time of a restart.
 */
import { systemClock, type Logger } from '@kv/base';
import type { Member } from '@kv/member';
import { warmUpMember } from '../warm-up.js';

/** This many requests trigger V8's first optimizing compiler. Twice as many brought no further gain. */
const CALLS = 2000;
/** The time limit of the warm-up. A slow machine needs most of it, and a warm-up that is cut short gains little. */
const DURATION_MS_MAX = 1000;

/**
 * A restarted member first gets this long to reach its peers and take part in an election. After a lost quorum, all clients wait for that,
 * and even the shortest warm-up would delay it by a few tenths of a second.
 */
const HEAD_START_MS = 400;

export interface WarmUpParts {
  readonly member: Pick<Member, 'view'>;
  readonly logger: Logger;
  readonly isRestart: boolean;
}

/**
 * Uses the time in which the member waits for its cluster, because clients gain less from a longer warm-up than it would delay them. Once
 * `waiting` has resolved, or a voter has a leader, only the first few requests are made. If it yields an error, none are.
 *
 * Never rejects, because without the warm-up the member is only slower at first.
 */
export async function warmUpWhile(
  waiting: Promise<unknown>,
  { member, logger, isRestart }: WarmUpParts,
): Promise<void> {
  let state = 'waiting' as 'waiting' | 'over' | 'failed';
  const ended = waiting.then(
    (outcome) => void (state = outcome instanceof Error ? 'failed' : 'over'),
    () => void (state = 'failed'),
  );
  if (isRestart) {
    await new Promise<void>((resolve) => {
      const timer = systemClock.after(HEAD_START_MS, resolve);
      void ended.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }
  if (state === 'failed') return;
  const isInTheWay = (): boolean => {
    if (state !== 'waiting') return true;
    const { leaderId, isLearner } = member.view();
    return leaderId !== 0n && !isLearner;
  };
  try {
    const calls = await warmUpMember({ calls: CALLS, durationMsMax: DURATION_MS_MAX, isInTheWay });
    logger.log('debug', 'warmed up', { calls });
  } catch (error) {
    logger.log('warn', 'failed to warm up', {
      error: error instanceof Error ? error : String(error),
    });
  }
}
