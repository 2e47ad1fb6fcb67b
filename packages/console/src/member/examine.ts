/** Runs the checks of `kvctl doctor` on all endpoints of kvctl. */
import type { Diagnosis } from '@kv/ctl/browser';
import { pause } from '../data/clock.js';
import { diagnosisOf, type Examined } from './diagnosis.js';
import { urlOf } from './kvctl.js';
import { observeEndpoint } from './observe.js';
import type { Session } from './session.js';

/** Two samples this far apart separate a member that lags from one that is merely a moment behind. */
const SAMPLE_MS = 1000;

/** Resolves with undefined if the page can ask no more than the member that it shows, or if no endpoint responds. */
export async function examineEndpoints(
  session: Session,
  signal: AbortSignal,
): Promise<{ readonly diagnosis: Diagnosis; readonly timeMs: number } | undefined> {
  const kvctl = session.kvctl.value;
  if (kvctl === undefined || kvctl.endpoints.length < 2) return undefined;
  const first = await Promise.all(
    kvctl.endpoints.map(async (endpoint) => ({
      endpoint,
      before: await observeEndpoint(session, endpoint, undefined),
    })),
  );
  await pause(SAMPLE_MS, signal);
  signal.throwIfAborted();
  const examined = await Promise.all(
    first.map(async ({ endpoint, before }): Promise<Examined> => {
      const isSilent = before.sample.status.failure !== undefined;
      const now = isSilent ? before : await observeEndpoint(session, endpoint, before);
      return { url: urlOf(endpoint, kvctl), before, now };
    }),
  );
  const diagnosis = diagnosisOf(examined);
  const timeMs = Math.max(...examined.map(({ now }) => now.timeMs));
  return diagnosis.status === 'unknown' ? undefined : { diagnosis, timeMs };
}
