/** Goal: a caller in the same process reads a large response at its own pace, and never takes a part of one for the whole. */
import { MemoryBudget } from '@kv/load';
import { expect, it } from 'vitest';
import { RpcCode, RpcError } from '../../errors.js';
import { HeaderMetadata } from '../grpc/metadata.js';
import type { UnaryHandler } from '../handler.js';
import { replyInParts } from '../partial-reply.js';
import { InProcessCalls } from './calls.js';
import type { ResponseParts } from './parted-unary.js';

const unlimited = (): MemoryBudget => new MemoryBudget({ limitBytes: Infinity });

function begin(handler: UnaryHandler, budget: MemoryBudget): Promise<ResponseParts> {
  const calls = new InProcessCalls({
    services: [{ name: 'S', methods: { M: { type: 'unary', handler } } }],
    limits: { receiveMessageBytesMax: 100, bufferedBytesPerCallMax: 4000 },
    onHandlerError: (_path, error) => {
      throw error;
    },
    budget,
  });
  const options = { metadata: new HeaderMetadata([]), peer: { address: 'h:1' } };
  return calls.unaryInParts('/S/M', new Uint8Array(0), options);
}

async function lengthOf(response: ResponseParts): Promise<number> {
  let bytes = 0;
  for await (const part of response) bytes += part.length;
  return bytes;
}

it('gives the length first, and lets the handler get only a few parts ahead', async () => {
  const budget = unlimited();
  let written = 0;
  const response = await begin((call) => {
    const reply = replyInParts(call, 100 * 2000);
    const write = (): void => {
      while (written < 100 && reply.write(Buffer.alloc(2000, written++)));
    };
    reply.onDrain(write);
    write();
  }, budget);
  expect([response.byteLength, budget.usedBytes]).toEqual([200_000, 6000]);
  let read = 0;
  for await (const part of response) {
    expect(part[0]).toBe(read++);
    expect(written - read).toBeLessThanOrEqual(3);
  }
  expect([read, budget.usedBytes]).toEqual([100, 0]);
});

it('gives a response that came in one piece as one part', async () => {
  const response = await begin((call) => {
    call.reply(new Uint8Array(7));
  }, unlimited());
  expect([response.whole?.length, await lengthOf(response)]).toEqual([7, 7]);
});

it('throws an unknown outcome when the handler gives up halfway', async () => {
  const response = await begin((call) => {
    replyInParts(call, 20).write(new Uint8Array(10));
    call.fail(new RpcError(RpcCode.outOfRange, 'compacted'));
  }, unlimited());
  await expect(lengthOf(response)).rejects.toMatchObject({ code: RpcCode.unavailable });
});

it('throws an unknown outcome when a complete but unread response is shed', async () => {
  const budget = new MemoryBudget({ limitBytes: 10_000 });
  const response = await begin((call) => {
    replyInParts(call, 20_000).write(new Uint8Array(20_000));
  }, budget);
  await expect(lengthOf(response)).rejects.toMatchObject({ code: RpcCode.unavailable });
  expect(budget.usedBytes).toBe(0);
});

it('cancels the handler and frees the parts when the caller cancels', async () => {
  const budget = unlimited();
  let cancels = 0;
  const response = await begin((call) => {
    call.onCancel(() => (cancels += 1));
    replyInParts(call, 20_000).write(new Uint8Array(10_000));
  }, budget);
  response.cancel();
  expect([cancels, budget.usedBytes]).toEqual([1, 0]);
});
