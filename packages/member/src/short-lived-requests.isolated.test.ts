// Goal: a finished request is freed by a young collection. Method: give each request a large array, and measure the old generation's growth.
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { toIndex } from '@kv/raft';
import { InProcessCalls, type UnaryCall } from '@kv/rpc';
import { expect, it } from 'vitest';
import { ReadIndexRounds } from './replication/read-index-rounds.js';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as (options: object) => Promise<void>;

const REQUESTS = 100;
/** It takes 80 kB, which is too little for V8's space of large objects. */
const ballast = (): number[] => new Array<number>(10_000).fill(0);

const oldBytes = (): number =>
  getHeapSpaceStatistics().find(({ space_name: name }) => name === 'old_space')?.space_used_size ??
  NaN;

async function expectNoPromotion(request: () => unknown): Promise<void> {
  let promoted = 0;
  for (let n = 0; n < REQUESTS; n++) {
    const before = oldBytes();
    await request();
    // V8 promotes an object when it survives for the second time.
    await collect({ type: 'minor', execution: 'async' });
    await collect({ type: 'minor', execution: 'async' });
    if (oldBytes() - before > 40_000) promoted++;
  }
  expect(promoted).toBeLessThan(REQUESTS / 2);
}

it('keeps no reader of a finished read index round', async () => {
  let context: Uint8Array = new Uint8Array(0);
  let served = 0;
  const rounds = new ReadIndexRounds(
    {
      requestIndex: (asked) => void (context = asked),
      whenApplied: (_, reached) => {
        reached();
        return () => undefined;
      },
      requestTimeoutMs: 7000,
      roundFailed: () => undefined,
    },
    1,
  );
  const read = (held: number[]): void => {
    rounds.join({ ready: () => void (served += Math.sign(held.length)), failed: () => undefined });
    rounds.begin(0);
    rounds.confirmed(context, toIndex(1));
  };
  await expectNoPromotion(() => {
    // The first read waits in a list that the last collections have promoted.
    read([]);
    read(ballast());
  });
  expect(served).toBe(REQUESTS);
});

it('keeps no call inside the process that has watched a signal', async () => {
  const handler = (call: UnaryCall): void => {
    queueMicrotask(() => {
      call.reply(new Uint8Array(0));
    });
  };
  const calls = new InProcessCalls({
    services: [{ name: 'test.Service', methods: { Unary: { type: 'unary', handler } } }],
    limits: { receiveMessageBytesMax: 1000, bufferedBytesPerCallMax: 1000 },
    onHandlerError: () => undefined,
  });
  await expectNoPromotion(async () => {
    const peer = { address: 'here', held: ballast() };
    const metadata = { get: () => undefined, getBinary: () => undefined };
    const { signal } = new AbortController();
    await calls.unary('/test.Service/Unary', new Uint8Array(0), { metadata, peer, signal });
  });
});
