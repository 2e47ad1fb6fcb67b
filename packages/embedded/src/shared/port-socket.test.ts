/** Tests that the stream between two threads delivers its bytes in order, and holds back a writer whose reader has paused. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import { expect, it } from 'vitest';
import { PortSocket } from './port-socket.js';

function pair(): readonly [PortSocket, PortSocket] {
  const { port1, port2 } = new MessageChannel();
  return [new PortSocket(port1), new PortSocket(port2)];
}

it('buffers about a window for a paused reader, and then delivers everything', async () => {
  const [writer, reader] = pair();
  const chunks = Array.from({ length: 100 }, () => randomBytes(65_536));
  const writing = (async () => {
    for (const chunk of chunks) if (!writer.write(chunk)) await once(writer, 'drain');
    writer.end();
  })();
  for (let n = 0; n < 200; n++) await nextIteration();
  expect(reader.readableLength).toBe(1024 * 1024);
  const received = Buffer.concat((await reader.toArray()) as Buffer[]);
  await writing;
  expect(received.equals(Buffer.concat(chunks))).toBe(true);
});

it('closes when the other end is destroyed', async () => {
  const [one, other] = pair();
  one.destroy();
  await once(other, 'close');
  expect(other.destroyed).toBe(true);
});
