/** Goal: a lease is kept alive through a proxy that resets streams. Method: a server that answers once on each stream, and then does that. */
import { constants, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { KVCTL, run } from '@kv/harness';
import { expect, test } from 'vitest';

/** LeaseKeepAliveResponse of lease 5, in a frame of gRPC. */
const answer = (ttlSeconds: number): Buffer =>
  Buffer.from([0, 0, 0, 0, 4, 0x10, 5, 0x18, ttlSeconds]);

/** What `lease keep-alive` prints when the first stream is reset, and the lease is gone on the second. */
async function keptAlive(resetCode: number): Promise<string> {
  let streams = 0;
  const server = createServer();
  server.on('stream', (stream: ServerHttp2Stream) => {
    streams += 1;
    const isFirst = streams === 1;
    stream.on('error', () => undefined);
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
    stream.write(answer(isFirst ? 9 : 0), () => {
      if (isFirst) stream.close(resetCode);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const words = [`--endpoints=127.0.0.1:${port}`, 'lease', 'keep-alive', '5'];
  const { stdout, stderr } = await run(KVCTL, words, { timeoutMs: 60_000 });
  server.close();
  return stdout + stderr;
}

test('renewals go on after a reset, whatever its code', { timeout: 120_000 }, async () => {
  const codes = [
    constants.NGHTTP2_NO_ERROR,
    constants.NGHTTP2_INTERNAL_ERROR,
    constants.NGHTTP2_REFUSED_STREAM,
    constants.NGHTTP2_CANCEL,
    constants.NGHTTP2_ENHANCE_YOUR_CALM,
  ];
  const expected =
    'lease 0000000000000005 keepalived with TTL(9)\nlease 0000000000000005 expired or revoked.\n';
  expect(await Promise.all(codes.map(keptAlive))).toEqual(codes.map(() => expected));
});
