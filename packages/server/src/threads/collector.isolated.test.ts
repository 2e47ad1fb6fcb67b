// Goal: forced collections go on if V8 ignores --expose-gc. Method: a mock keeps the flag from V8.
import * as v8 from 'node:v8';
import { expect, it, onTestFinished, vi } from 'vitest';
import { provokeCollection } from './provoke-collection.js';
import { collectYoungGarbage, limitDeadBuffers, MAJOR_GROWTH_BYTES } from './dead-buffers.js';

vi.mock('node:v8', () => ({ setFlagsFromString: vi.fn(), getHeapStatistics: vi.fn() }));
vi.mock('node:vm', () => ({ runInNewContext: () => undefined }));
vi.mock('./provoke-collection.js');

it('a full collection is provoked instead', () => {
  vi.useFakeTimers();
  onTestFinished(() => {
    vi.useRealTimers();
  });
  const heap = { external_memory: 0 };
  vi.mocked(v8.getHeapStatistics).mockReturnValue(heap as v8.HeapInfo);
  limitDeadBuffers();
  collectYoungGarbage();
  expect(provokeCollection).not.toHaveBeenCalled();
  heap.external_memory = MAJOR_GROWTH_BYTES + 1;
  vi.advanceTimersToNextTimer();
  expect(provokeCollection).toHaveBeenCalledOnce();
});
