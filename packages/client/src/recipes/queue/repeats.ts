/** Sends the parts of a consumer's request again, after that request has failed. */
import { KvError } from '../../calls/errors.js';
import { mayPass } from '../../calls/troubles.js';
import { backoff, type Ambient } from '../../calls/wait.js';
import type { Attempt } from '../owner-key.js';
import type { Claim } from './claim.js';
import { doesNotFit, isFull, isRefusal, mayApply, type StepResult } from './context.js';

/** The batches that a claim has won, or else why it has none, as in `Backlog.claimEnded`. */
export type ClaimResult = ReturnType<Claim['batches']> | 'refused';

/** Reports an error, and waits before the next try. Resolves with false if there is to be none. */
async function mayRetry(
  raw: Ambient,
  signal: AbortSignal,
  error: unknown,
  failures: number,
): Promise<boolean> {
  if (signal.aborted || raw.isClosed) return false;
  if (error instanceof KvError) raw.onTrouble?.(error);
  return backoff(failures, signal, raw).then(
    () => true,
    () => false,
  );
}

/** Repeats `send` until it succeeds. Resolves with undefined if the signal aborts or the client closes first. */
export async function persist<Result>(
  raw: Ambient,
  signal: AbortSignal,
  send: () => Promise<Result>,
): Promise<Result | undefined> {
  for (let failures = 1; ; failures++) {
    try {
      return await send();
    } catch (error) {
      if (!(await mayRetry(raw, signal, error, failures))) return undefined;
    }
  }
}

/** What the consumer must learn from a claim that ends as `untried`. */
export interface ClaimListener {
  /** The server accepts no claim of this many jobs. */
  tooLarge(jobCount: number): void;
  /** No other claim under this lease would succeed either. */
  failed(error: unknown): void;
}

/**
 * Sends a claim until it is decided. `isUnsure` says that an earlier request may have been applied. Such a claim is repeated even after the attempt's
 * signal has aborted, because it may hold jobs that must be given back. If the lease ends first, the next consumer takes back whatever it has claimed.
 */
export async function repeatClaim(
  { client, lease, signal }: Attempt,
  claim: Claim,
  isUnsure: boolean,
  listener: ClaimListener,
): Promise<ClaimResult> {
  const { kv, raw } = client;
  for (let failures = 1; isUnsure || !signal.aborted; failures++) {
    try {
      const { results, revision } = await kv.transact({ then: [claim.step(isUnsure)] });
      return claim.batches(results[0] as StepResult, revision);
    } catch (error) {
      isUnsure ||= mayApply(error);
      if (isFull(error) && !claim.isLean) claim.isLean = true;
      else if (!isUnsure && doesNotFit(error)) {
        if (claim.candidates.length > 1 && !isFull(error)) {
          listener.tooLarge(claim.candidates.length);
          break;
        }
        raw.onTrouble?.(error);
        return 'refused';
      } else if (
        (!isUnsure && !mayPass(error, raw)) ||
        isRefusal(error, 'leaseNotFound', 'closed')
      ) {
        listener.failed(error);
        break;
      } else if (!(await mayRetry(raw, isUnsure ? lease.signal : signal, error, failures))) break;
    }
  }
  return 'untried';
}
