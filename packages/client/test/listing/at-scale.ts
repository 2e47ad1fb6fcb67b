/** Lists 20 large folders with kvctl and the client, through a proxy that sees each request and changes the store between them. */
import { KVCTL, succeed } from '@kv/harness';
import { followService } from '@kv/proto/follow';
import { kvService, RangeRequest, type KeyValue } from '@kv/proto/kv';
import { expect } from 'vitest';
import { Client, put } from '../../src/index.js';
import { fakeServer } from '../fake-server.js';
import { serverForTest } from '../with-server.js';

const FOLDERS = Array.from({ length: 20 }, (_, at) => `/folder-${10 + at}/`);
const TIMEOUT_MS = 120_000;

async function fill(client: Client, keyCount: number): Promise<void> {
  for (let first = 0; first < keyCount / FOLDERS.length; first += 100) {
    await Promise.all(
      FOLDERS.map((folder) =>
        client.kv.transact({
          then: Array.from({ length: 100 }, (_, at) => put(`${folder}${first + at}`, 'value')),
        }),
      ),
    );
  }
  expect(await client.kv.count({ prefix: '/' })).toBe(keyCount);
}

const LISTERS: Readonly<Record<string, (endpoint: string) => Promise<string[]>>> = {
  'kvctl ls': async (endpoint) => {
    const flags = [`--endpoints=${endpoint}`, `--command-timeout=${TIMEOUT_MS}ms`];
    return (await succeed(KVCTL, [...flags, 'ls', '/'])).trimEnd().split('\n');
  },
  'kv.list': async (endpoint) => {
    await using client = await Client.open({ endpoints: [endpoint], timeoutMs: TIMEOUT_MS });
    const paths: string[] = [];
    for await (const entry of client.kv.list('/')) paths.push(entry.keyText());
    return paths;
  },
};

/** Returns the figures, as a line for each way of listing. */
export async function checkListing(program: string, keyCount: number): Promise<string> {
  const { endpoint } = await serverForTest({ program });
  await using client = await Client.open({ endpoints: [endpoint], timeoutMs: TIMEOUT_MS });
  await fill(client, keyCount);
  const lines: string[] = [];
  for (const [name, list] of Object.entries(LISTERS)) {
    await client.kv.delete('/late');
    await client.kv.put('/old', 'value');
    let requestCount = 0;
    const pairs: KeyValue[] = [];
    await using proxy = await fakeServer({
      [followService.status.path]: () => {
        requestCount++;
        throw Object.assign(new Error(), { code: 12, details: 'unknown service' });
      },
      [kvService.range.path]: async (request) => {
        requestCount++;
        const response = await client.raw.call(kvService.range, RangeRequest.decode(request));
        pairs.push(...response.kvs);
        await client.kv.put('/late', 'value');
        await client.kv.delete('/old');
        return kvService.range.response.encode(response);
      },
    });
    expect(await list(proxy.endpoint)).toEqual([...FOLDERS, '/old']);
    const valueBytes = pairs.reduce((sum, { value }) => sum + value.length, 0);
    expect(requestCount).toBeLessThanOrEqual(50);
    expect(pairs.length).toBeLessThan(10_000);
    expect(valueBytes).toBe(0);
    lines.push(
      `${name}: ${requestCount} requests, ${pairs.length} of ${keyCount} keys, ${valueBytes} bytes of values`,
    );
  }
  return lines.join('\n');
}
