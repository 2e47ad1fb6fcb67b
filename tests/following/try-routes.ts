/** A client for `access.slow.test.ts`, which runs as another user or on another network. It tries each route of a follower, and prints the outcomes. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { connect as openSession } from 'node:http2';
import { connect, type NetConnectOpts, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';

export interface Visit {
  readonly address: NetConnectOpts;
  readonly peerAddress: NetConnectOpts;
  readonly uid?: number;
  readonly files?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  readonly headers?: Readonly<Record<string, string>>;
}

const visit = JSON.parse(process.argv[2] ?? '') as Visit;
const tls = Object.fromEntries(
  Object.entries(visit.files ?? {}).map(([name, path]) => [name, readFileSync(path)]),
);
if (visit.uid !== undefined) {
  process.setgid?.(visit.uid);
  process.setuid?.(visit.uid);
}

function dial(protocol: string): Socket {
  if (visit.files === undefined) return connect(visit.address);
  return connectTls({
    ...visit.address,
    ...tls,
    servername: 'localhost',
    ALPNProtocols: [protocol],
  });
}

function refusalIn(response: string): string {
  if (response.includes('--follow-open-access')) return 'refused';
  return response.includes('user name is empty') ? 'login' : response;
}

async function http(
  path: string,
  body?: string,
  open = (): Socket => dial('http/1.1'),
): Promise<string> {
  const method = body === undefined ? 'GET' : 'POST';
  const sent = request({ path, method, headers: visit.headers, createConnection: open }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const content = await text(response);
  return response.statusCode === 200 ? 'served' : refusalIn(content);
}

function webSocket(path: string, message: string): Promise<string> {
  const headers = {
    ...visit.headers,
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': btoa('sixteen bytes...'),
  };
  return new Promise((resolve, reject) => {
    request({ path, headers, createConnection: () => dial('http/1.1') })
      .on('error', reject)
      .on('response', (response) => {
        resolve(text(response).then(refusalIn));
      })
      .on('upgrade', (_, socket) => {
        // One text frame, with a mask of zeros.
        socket.write(Buffer.of(0x81, 0x80 | message.length, 0, 0, 0, 0, ...Buffer.from(message)));
        socket.once('data', (frame: Buffer) => {
          resolve(frame.includes('"kvs"') ? 'served' : refusalIn(String(frame)));
        });
      })
      .end();
  });
}

function grpc(method: string, ...message: readonly number[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const ended = (fields: Readonly<Record<string, unknown>>): void => {
      if ('grpc-status' in fields)
        resolve(refusalIn(decodeURIComponent(String(fields['grpc-message']))));
    };
    openSession('http://localhost', { createConnection: () => dial('h2') })
      .on('error', reject)
      .request({
        ...visit.headers,
        ':method': 'POST',
        ':path': `/${method}`,
        'content-type': 'application/grpc',
        te: 'trailers',
      })
      .on('error', reject)
      .on('response', ended)
      .on('trailers', (fields: Record<string, unknown>) => {
        if (fields['grpc-status'] !== '0') ended(fields);
      })
      // A watch reports a missing login in its first response.
      .on('data', (data: Buffer) => {
        resolve(data.includes('user name is empty') ? 'login' : 'served');
      })
      .end(Buffer.of(0, 0, 0, 0, message.length, ...message));
  });
}

/** The key `k`, as the first field of a message. */
const KEY = [0x0a, 1, 0x6b];
const RANGE = JSON.stringify({ key: btoa('k'), serializable: true });
const ROUTES: Readonly<Record<string, () => Promise<string>>> = {
  range: () => grpc('etcdserverpb.KV/Range', ...KEY),
  history: () => grpc('etcdserverpb.Watch/Watch', 0x0a, 5, ...KEY, 0x18, 1),
  snapshot: () => grpc('etcdserverpb.Maintenance/Snapshot'),
  hash: () => grpc('etcdserverpb.Maintenance/HashKV'),
  // This step promotes nothing, because the source still answers.
  promotion: () => grpc('kv.admin.v1.Promotion/Advance', 0x08, 1),
  gateway: () => http('/v3/kv/range', RANGE),
  webSocket: () => webSocket('/v3/kv/range', RANGE),
  keys: () => http('/kv/k'),
  console: () => http('/console/'),
  variables: () => http('/debug/vars'),
  profiles: () => http('/debug/pprof/'),
  health: () => http('/livez'),
  metrics: () => http('/metrics'),
  peer: () => http('/members', undefined, () => connect(visit.peerAddress)),
};

const outcomes: Record<string, string> = {};
for (const [name, attempt] of Object.entries(ROUTES))
  outcomes[name] = await attempt().catch(() => 'unreachable');
process.stdout.write(JSON.stringify(outcomes), () => process.exit(0));
