/** Goal: only probes get through before a member serves, however their first bytes are split. Method: real ClientHellos, cut at every byte. */
import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { connect } from 'node:tls';
import { expect, it } from 'vitest';
import { earlyArrivalOf, type EarlyArrival } from './early-arrivals.js';

async function helloOf(protocols: readonly string[]): Promise<Buffer> {
  const [socket, sent] = duplexPair();
  const client = connect({
    socket,
    ...(protocols.length > 0 && { ALPNProtocols: [...protocols] }),
  });
  client.on('error', () => undefined);
  const [hello] = (await once(sent, 'data')) as [Buffer];
  sent.on('error', () => undefined);
  client.destroy();
  return hello;
}

/** The distinct decisions about all prefixes of these bytes. */
function decisionsOn(bytes: Buffer): readonly EarlyArrival[] {
  const all = Array.from(bytes, (_, at) => earlyArrivalOf(bytes.subarray(0, at + 1)) ?? []);
  return [...new Set(all.flat())];
}

it.each<[string, EarlyArrival]>([
  ['GET /livez HTTP/1.1\r\n', 'probe'],
  ['GET /readyz/data_corruption HTTP/1.0\r\n', 'probe'],
  ['GET /health?serializable=true HTTP/1.1\r\n', 'probe'],
  ['GET /_kv/waiting HTTP/1.1\r\n', 'probe'],
  ['GET /healthy HTTP/1.1\r\n', 'client'],
  ['GET / HTTP/1.0\r\n', 'client'],
  ['POST /v3/kv/put HTTP/1.1\r\n', 'client'],
  ['PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'client'],
])('takes %j for a %s', (text, arrival) => {
  expect(decisionsOn(Buffer.from(text))).toEqual([arrival]);
});

it.each<[readonly string[], EarlyArrival]>([
  [[], 'handshake'],
  [['h2', 'http/1.1'], 'handshake'],
  [['h2'], 'client'],
  [['grpc-exp', 'h2'], 'client'],
])('takes a ClientHello that offers %j for a %s', async (protocols, arrival) => {
  expect(decisionsOn(await helloOf(protocols))).toEqual([arrival]);
});

it('lets a ClientHello wait whose record ends early', async () => {
  const hello = await helloOf(['h2']);
  for (const length of [0, 10, 60]) {
    hello.writeUInt16BE(length, 3);
    expect(earlyArrivalOf(hello)).toBe('client');
  }
});
