/** Goal: a large response may take as long as its call allows. It is not given up for another endpoint while it arrives. */
import { kvService, RangeRequest } from '@kv/proto';
import type { CallOptions, Transport } from '@kv/rpc/client';
import { expect, it, vi } from 'vitest';
import type { Clock } from '../src/calls/clock.js';
import { RawClient } from '../src/calls/raw.js';

it.each([
  ['has begun is awaited', true, 1],
  ['has not begun is asked of another endpoint', false, 2],
])('a response that %s', async (_what, hasBegun, attempts) => {
  let nowMs = 0;
  const timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  const clock = {
    monotonicMs: () => nowMs,
    after: (delayMs: number, run: () => void) => {
      const timer = { atMs: nowMs + delayMs, run };
      timers.add(timer);
      return { cancel: () => void timers.delete(timer) };
    },
  } as Clock;
  const asked: { readonly options: CallOptions; readonly respond: (bytes: Uint8Array) => void }[] =
    [];
  const transport: Transport = {
    channel: (endpoint) => ({
      endpoint,
      isReady: true,
      lastError: undefined,
      whenReady: () => Promise.resolve(),
      unary: (path, _request, options) =>
        new Promise((respond, reject) => {
          // The client first asks for the identity of the cluster, and these endpoints know none.
          if (path !== kvService.range.path) {
            respond(new Uint8Array(0));
            return;
          }
          asked.push({ options, respond });
          options.signal.addEventListener('abort', () => {
            reject(options.signal.reason as Error);
          });
        }),
      stream: () => expect.unreachable(),
      close: () => undefined,
    }),
  };
  await using client = await RawClient.open({
    endpoints: ['a:1', 'b:1'],
    timeoutMs: 600_000,
    transport,
    clock,
  });
  const response = client.call(kvService.range, RangeRequest.create());
  await vi.waitUntil(() => asked.length === 1, 60_000);
  if (hasBegun) asked[0]?.options.onLargeResponse?.(2 ** 31 - 1, () => undefined);
  nowMs = 60_000;
  for (const timer of [...timers]) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run();
  expect(asked[0]?.options.signal.aborted).toBe(!hasBegun);
  await vi.waitUntil(() => asked.length === attempts, 60_000);
  asked.at(-1)?.respond(new Uint8Array(0));
  expect(await response).toMatchObject({ kvs: [] });
});
