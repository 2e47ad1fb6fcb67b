/**
 * Goal: clients that lose a server together do not reconnect together, because their delays depend on their random
 * numbers.
 */
import { refusingAddresses } from '@kv/rpc/testing';
import { expect, test, vi } from 'vitest';
import { parseEndpoint } from '../src/calls/endpoint.js';
import { realTime, wireTransport } from '@kv/rpc/client';

/** Connections to it are refused. */
const [dead = ''] = await refusingAddresses(1);

/**
 * Returns the first delays between connection attempts, in milliseconds, for a client whose `random` returns this
 * number.
 */
async function pausesMs(drawn: number): Promise<readonly number[]> {
  const timers = vi.spyOn(realTime, 'setTimeout');
  let drawnCount = 0;
  const channel = wireTransport.channel(parseEndpoint(dead, false), {
    tls: {},
    keepAliveMs: 10_000,
    keepAliveTimeoutMs: 5_000,
    receiveBytesMax: 1 << 20,
    random: () => {
      drawnCount += 1;
      return drawn;
    },
  });
  const outcome = expect(channel.whenReady(new AbortController().signal)).rejects.toThrow('closed');
  await vi.waitUntil(() => drawnCount === 2);
  channel.close();
  await outcome;
  const delays = timers.mock.calls.map(([, delayMs]) => Math.round(delayMs));
  timers.mockRestore();
  return delays;
}

test('pauses double, and a part of each is drawn', async () => {
  expect(await pausesMs(0)).toEqual(expect.arrayContaining([80, 160]));
  expect(await pausesMs(1)).toEqual(expect.arrayContaining([120, 240]));
});
