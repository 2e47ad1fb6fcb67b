/** Waits, for a bounded time, until this member has applied every entry that it currently knows to be committed. */
import { APPLY_WAIT_MS } from '../ports/request-limits.js';
import type { MemberContext } from './context.js';

/** Calls `then` with true once the current commit index is applied, or with false after {@link APPLY_WAIT_MS}. */
export function whenCaughtUp(
  { ports, replica }: MemberContext,
  then: (caughtUp: boolean) => void,
): void {
  const { appliedIndex, commitIndex } = replica;
  if (appliedIndex.index >= commitIndex) {
    then(true);
    return;
  }
  const timer = ports.clock.after(APPLY_WAIT_MS, () => {
    stop();
    then(false);
  });
  const stop = appliedIndex.whenReached(commitIndex, () => {
    timer.cancel();
    then(true);
  });
}
