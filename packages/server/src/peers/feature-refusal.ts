/**
 * Refuses a peer whose release lacks a feature that the cluster uses. The logs of both members tell the operator which
 * release to start.
 */
import type { Logger } from '@kv/base';
import { releaseWith } from '@kv/member';
import type { MemberId } from '@kv/member';
import type { LogThrottle } from './log-throttle.js';

/** Returns the response text for the refused member, which writes it to its own log. */
function lackingText(lacking: readonly string[]): string {
  return `the cluster uses ${lacking.join(', ')}, which the release of this member does not know: start ${releaseWith(lacking)}`;
}

/**
 * If the peer lacks features, logs that (throttled) and returns the response text for the peer. Returns undefined if it
 * lacks none.
 */
export function findRefusal(
  from: MemberId,
  lacking: readonly string[],
  logger: Logger,
  refusals: LogThrottle,
): string | undefined {
  if (lacking.length === 0) return undefined;
  if (refusals.isDue(`lacking ${from}`)) {
    logger.log('warn', 'refused a member whose release does not know what the cluster uses', {
      'remote-peer-id': from,
      lacks: lacking,
      hint: `start it with ${releaseWith(lacking)}`,
    });
  }
  return lackingText(lacking);
}
