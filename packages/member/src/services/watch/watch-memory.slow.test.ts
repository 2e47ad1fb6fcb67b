/**
 * Goal: idle watchers take little memory. Method: measure the heap after a full garbage collection, without and with
 * ten thousand watchers.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { WatchCreateRequest, watchService } from '@kv/proto';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { MemoryMember } from '../../testing/index.js';
import { bytes } from '../../testing/requests.js';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

const watchers = 10_000;

let member: MemoryMember;
beforeEach(async () => {
  member = await MemoryMember.open();
});
afterEach(async () => {
  await member.stop();
});

function heapBytes(): number {
  collect();
  collect();
  return process.memoryUsage().heapUsed;
}

/** Opens streams with `perStream` watchers each, every one on a 32-byte key. Returns the number of watchers created. */
async function watch(streams: number, perStream: number): Promise<number> {
  const calls = [];
  for (let stream = 0; stream < streams; stream++) {
    const { call } = member.stream(watchService.watch);
    calls.push(call);
    for (let n = 0; n < perStream; n++) {
      const key = bytes(String(stream * perStream + n).padStart(32, '0'));
      const value = WatchCreateRequest.create({ key });
      const requestUnion = { $case: 'createRequest', value } as const;
      call.send(watchService.watch.request.encode({ requestUnion }));
    }
  }
  await member.clock.settle();
  return calls.reduce((created, call) => created + call.take().length, 0);
}

test.each([
  { where: 'on one stream', streams: 1, bytesMax: 500 },
  { where: 'on a stream each', streams: watchers, bytesMax: 3_500 },
])(
  '10,000 watchers that wait $where hold at most $bytesMax bytes each',
  async ({ streams, bytesMax }) => {
    // Warm up first, so that the code compiled for the first watchers is not measured.
    await watch(100, 10);
    const before = heapBytes();
    expect(await watch(streams, watchers / streams)).toBe(watchers);
    const each = (heapBytes() - before) / watchers;
    expect(each).toBeLessThan(bytesMax);
  },
);
