import type { Channel } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import { expect, it } from 'vitest';
import { hedgedRead } from './hedge.js';

/** The first connection responds only when the test says so. The second one fails at once. */
async function outcomeAfter(error: StatusError): Promise<unknown> {
  const silent = {} as Channel;
  const spare = { whenReady: () => Promise.resolve() } as unknown as Channel;
  let respond = (): void => undefined;
  const read = (channel: Channel, signal: AbortSignal): Promise<Uint8Array> => {
    if (channel === spare) return Promise.reject(error);
    return new Promise((resolve, reject) => {
      respond = () => {
        resolve(Uint8Array.of(1));
      };
      signal.addEventListener('abort', () => {
        reject(signal.reason as Error);
      });
    });
  };
  const outcome = hedgedRead(silent, read, {
    whenOverdue(callback) {
      queueMicrotask(callback);
      return { cancel: () => undefined };
    },
    signal: new AbortController().signal,
    spare: () => ({ channel: spare, release: () => undefined }),
  }).catch((reason: unknown) => reason);
  await new Promise(setImmediate);
  respond();
  return outcome;
}

it('does not wait for a silent connection once another has rejected the token', async () => {
  const error = new StatusError(RpcCode.unauthenticated, 'etcdserver: invalid auth token');
  expect(await outcomeAfter(error)).toBe(error);
});

it('goes on waiting if the second connection leads to a member without a leader', async () => {
  const error = new StatusError(RpcCode.unavailable, 'etcdserver: no leader');
  expect(await outcomeAfter(error)).toEqual(Uint8Array.of(1));
});
