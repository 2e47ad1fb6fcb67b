/** Goal: `doctor` does not mix facts from before and after a repair. Method: the pages of a member whose ID changes after the first sample. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createSocketServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { parseHttpUrls } from '../src/connect/http-urls.js';
import { gather } from '../src/doctor/gather/gather.js';
import { diagnose } from '../src/doctor/judge/diagnose.js';

it('examines a member again if its repair ends between the two samples', async () => {
  let samples = 0;
  await using server = createServer(({ url }, response) => {
    response.setHeader('connection', 'close');
    if (url === '/metrics')
      response.end(`etcd_server_id{server_id="${samples++ === 0 ? 'a' : 'b'}"} 1\n`);
    else if (url === '/_kv/waiting' && samples === 0) {
      response.end(
        JSON.stringify({
          isWaiting: true,
          name: 'm',
          peerUrls: [],
          phase: 'withdrawn',
          reason: 'its WAL was deleted',
        }),
      );
    } else response.writeHead(url === '/version' ? 200 : 404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const facts = await gather({
    given: [{ url, isGiven: true, isTls: false }],
    material: {},
    connect: () => Promise.reject(new Error('this member has only pages')),
    roundMs: 60_000,
    sampleMs: 0,
  });
  const { findings, identities } = diagnose(facts, { backupAgeMs: 0, verificationAgeMs: 0 });
  expect(findings.filter(({ id }) => id === 'wal-deleted' || id === 'endpoint-balanced')).toEqual(
    [],
  );
  expect(identities).toMatchObject([{ endpoint: url, memberId: 'b' }]);
});

it('reads the pages at the URL of --http-urls, and names that flag if they are missing', async () => {
  await using grpcOnly = createSocketServer((socket) => socket.destroy());
  await using pages = createServer(({ url }, response) => {
    response.writeHead(url === '/metrics' ? 200 : 404, { connection: 'close' });
    response.end('etcd_server_id{server_id="a"} 1\n');
  });
  for (const server of [grpcOnly, pages]) await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(grpcOnly.address() as AddressInfo).port}`;
  const metricsWith = async (...entries: readonly string[]): Promise<unknown> => {
    const { endpoints } = await gather({
      given: [{ url, isGiven: true, isTls: false }],
      material: {},
      httpUrls: parseHttpUrls(entries),
      connect: () => Promise.reject(new Error('this member has only pages')),
      roundMs: 60_000,
      sampleMs: 0,
    });
    return endpoints[0]?.now.metrics;
  };
  expect(await metricsWith(`:${(pages.address() as AddressInfo).port}`)).toMatchObject({
    value: { id: 'a' },
  });
  expect(await metricsWith()).toMatchObject({
    failure: {
      reason: expect.stringMatching(/name that URL, with its scheme, in --http-urls$/) as string,
    },
  });
});
