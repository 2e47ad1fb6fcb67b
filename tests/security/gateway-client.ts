/** Calls the JSON gateway with a client certificate, and with no other headers than those that a test names. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import type { ConnectionOptions } from 'node:tls';
import type { TlsFiles } from '@kv/harness';

export type Headers = Readonly<Record<string, string>>;

export interface Response {
  readonly status: number;
  readonly body: string;
}

export const tlsOf = (files: TlsFiles): Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> => ({
  ca: readFileSync(files.authorityFile),
  cert: readFileSync(files.certFile),
  key: readFileSync(files.keyFile),
});

export async function post(
  url: string,
  files: TlsFiles,
  message: object,
  headers: Headers = {},
): Promise<Response> {
  const sent = request(url, { method: 'POST', agent: false, headers, ...tlsOf(files) });
  sent.end(JSON.stringify(message));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return { status: response.statusCode ?? 0, body: await text(response) };
}

/** Sends one short message over a new WebSocket, and returns the first one of the member. Node's own client takes no certificate. */
export async function overWebSocket(
  url: string,
  files: TlsFiles,
  message: object,
  headers: Headers = {},
): Promise<Response> {
  const handshake = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
  };
  const sent = request(url, {
    agent: false,
    headers: { ...handshake, ...headers },
    ...tlsOf(files),
  });
  sent.end();
  const [response, socket] = (await Promise.race([
    once(sent, 'upgrade'),
    once(sent, 'response'),
  ])) as [IncomingMessage, Socket?];
  const status = response.statusCode ?? 0;
  if (socket === undefined) return { status, body: await text(response) };
  const payload = Buffer.from(JSON.stringify(message));
  // This is a final text frame whose mask is zero.
  socket.write(Buffer.concat([Buffer.of(0x81, 0x80 | payload.length, 0, 0, 0, 0), payload]));
  let received = '';
  for await (const piece of socket) {
    received += String(piece);
    if (received.includes('}')) break;
  }
  return { status, body: received.slice(received.indexOf('{')) };
}
