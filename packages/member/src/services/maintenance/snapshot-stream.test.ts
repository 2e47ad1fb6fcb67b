/** Goal: a slow client of a streamed snapshot loses it only if a compaction waits for it. */
import { Readable } from 'node:stream';
import type { StoreImage } from '@kv/mvcc';
import { expect, it, vi } from 'vitest';
import { FakeStreamCall } from '../../testing/fake-calls.js';
import { FakeClock } from '../../testing/time/fake-clock.js';
import { streamSnapshot } from './snapshot-stream.js';

it.each([
  { isStreamed: true, isCompacting: true, isEnded: true },
  { isStreamed: true, isCompacting: false, isEnded: false },
  { isStreamed: false, isCompacting: true, isEnded: false },
])('with a client that does not read: %o', async ({ isStreamed, isCompacting, isEnded }) => {
  const clock = new FakeClock();
  const call = new FakeStreamCall();
  vi.spyOn(call, 'write').mockReturnValue(false);
  const fail = vi.spyOn(call, 'fail');
  const log = vi.fn();
  const close = vi.fn(() => Promise.resolve());
  const image = {
    bytes: 100_000,
    chunks: Readable.from([new Uint8Array(100_000)]),
    isStreamed,
    close,
  };
  const store = { exportImage: vi.fn(() => Promise.resolve(image as unknown as StoreImage)) };
  const sending = streamSnapshot(call, store, '', {
    clock,
    logger: { enabled: () => true, log },
    isAwaited: () => false,
    isCompacting: () => isCompacting,
  });
  expect(store.exportImage).toHaveBeenCalledWith(
    expect.anything(),
    expect.objectContaining({ earlyBytesMin: 32 * 1024 * 1024 }),
  );
  await clock.advance(59_000);
  expect(close).not.toHaveBeenCalled();
  await clock.advance(62_000);
  expect(close.mock.calls.length > 0).toBe(isEnded);
  if (isEnded) expect(fail.mock.calls[0]?.[0].message).toContain('a compaction waits for it');
  expect(log).toHaveBeenCalledTimes(isEnded ? 1 : 0);
  call.cancel();
  await sending;
  expect(close).toHaveBeenCalledOnce();
});
