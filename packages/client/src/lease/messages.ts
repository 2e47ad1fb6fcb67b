/** Renewals of leases as messages of the wire, over as many streams as it takes. */
import { LeaseKeepAliveRequest, leaseService, type LeaseKeepAliveResponse } from '@kv/proto/lease';
import { KvError } from '../calls/errors.js';
import type { MessageStream, StreamClient } from '../calls/raw.js';
import { isMistakenSetting, isPassing } from '../calls/troubles.js';

const REOPEN_FIRST_MS = 25;
const REOPEN_LAST_MS = 500;

/** Pause before a broken stream of renewals is opened again. Short at first: a lease of two seconds has only one left by then. */
function reopenMs(failuresBefore: number): number {
  return Math.min(REOPEN_LAST_MS, REOPEN_FIRST_MS * 2 ** failuresBefore);
}

/** One renewal, by as many attempts as it takes until the signal aborts. Rejects with `KvError` of code `leaseNotFound` when the lease is gone. */
export async function renewOnce(
  raw: StreamClient,
  id: bigint,
  settings: { readonly signal?: AbortSignal } = {},
): Promise<LeaseKeepAliveResponse> {
  for (let failures = 0; ; failures++) {
    const stream = await raw.stream(leaseService.leaseKeepAlive, settings);
    try {
      stream.send(LeaseKeepAliveRequest.create({ ID: id }));
      stream.finish();
      for await (const answer of stream) {
        if (answer.TTL > 0n) return answer;
        throw new KvError('leaseNotFound', 'etcdserver: requested lease not found', {
          outcome: 'definite',
        });
      }
      throw new KvError('protocol', 'the server did not answer a renewal', { outcome: 'unknown' });
    } catch (error) {
      if (!isPassing(error) && !(await raw.renewAfter(error, settings.signal, stream))) throw error;
      // A renewal may be repeated: it sets the same time again.
      await raw.pause(reopenMs(failures), settings.signal);
    } finally {
      stream.cancel();
    }
  }
}

/** Renewals until the lease is gone. A lost connection is made again as long as the lease can still be alive. */
export async function* keepAliveMessages(
  raw: StreamClient,
  id: bigint,
  settings: { readonly signal?: AbortSignal } = {},
): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
  const nowMs = (): number => raw.clock.monotonicMs();
  let aliveUntilMs = Infinity;
  for (let failures = 0; nowMs() < aliveUntilMs; failures++) {
    let stream: MessageStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse> | undefined;
    try {
      stream = await raw.stream(leaseService.leaseKeepAlive, settings);
      stream.send(LeaseKeepAliveRequest.create({ ID: id }));
      for await (const answer of stream) {
        if (answer.TTL <= 0n) return;
        failures = 0;
        const ttlMs = Number(answer.TTL) * 1_000;
        aliveUntilMs = nowMs() + ttlMs;
        const nextAtMs = nowMs() + ttlMs / 3;
        yield answer;
        await raw.pause(nextAtMs - nowMs(), settings.signal);
        stream.send(LeaseKeepAliveRequest.create({ ID: id }));
      }
    } catch (error) {
      // At the start a mistake is told, as calls do; later somebody may mend it while the lease lives.
      const mayBeMended = aliveUntilMs !== Infinity && isMistakenSetting(error);
      const mayGoOn =
        mayBeMended ||
        (stream !== undefined &&
          (isPassing(error) || (await raw.renewAfter(error, settings.signal, stream))));
      if (!mayGoOn) throw error;
    } finally {
      stream?.cancel();
    }
    await raw.pause(reopenMs(failures), settings.signal);
  }
}
