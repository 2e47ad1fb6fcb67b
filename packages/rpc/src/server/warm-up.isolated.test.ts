/** Goal: the warm-up serves calls as real clients make them, lets others work meanwhile, and ends. */
import { expect, it, vi } from 'vitest';
import { huffmanDecode } from '../hpack/huffman.js';
import { Http2Transport } from './http2-transport.js';
import { warmUp } from './warm-up.js';

vi.mock('../hpack/huffman.js', { spy: true });

it('answers every call of its connections', async () => {
  expect(await warmUp({ calls: 80, durationMsMax: 60_000 })).toBe(80);
});

it('runs the Huffman decoder before the first real client does', async () => {
  vi.mocked(huffmanDecode).mockClear();
  await warmUp({ calls: 1, durationMsMax: 60_000 });
  expect(huffmanDecode).toHaveReturnedWith('trailers');
});

it('counts no call that fails, and does not wait for it', async () => {
  const limits = {
    receiveMessageBytesMax: 10,
    concurrentStreamsMax: 1,
    bufferedBytesPerCallMax: 10,
    keepaliveIntervalMs: 0,
    keepaliveTimeoutMs: 0,
    keepaliveMinTimeMs: 0,
  };
  const transport = new Http2Transport({ services: [], limits, onHandlerError: () => undefined });
  const target = {
    transport,
    methods: [{ path: '/no.Such/Method', request: () => Uint8Array.of(1) }],
  };
  expect(await warmUp({ calls: 80, durationMsMax: 60_000, target })).toBe(0);
});

it('ends when its time is over', async () => {
  expect(await warmUp({ calls: Infinity, durationMsMax: 10 })).toBeGreaterThan(0);
});

it('leaves turns to others', async () => {
  let turns = 0;
  let isOver = false;
  const count = (): void => {
    turns += 1;
    if (!isOver) setImmediate(count);
  };
  count();
  await warmUp({ calls: 2000, durationMsMax: 60_000 });
  isOver = true;
  expect(turns).toBeGreaterThan(1);
});
