/** Calls the JSON gateway with a client certificate, and with no other headers than those that a test names. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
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
