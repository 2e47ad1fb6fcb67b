/**
 * Goal: kube-apiserver can fill its cache from a resource of any size. Before 1.37 it lists in pages of 10,000 objects, so all of them come
 * in one response. Method: it stores 500 MB of ConfigMaps in a member with a 256 MiB heap, restarts, and then lists and watches them from
 * its cache.
 */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import type { IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { Member, needs } from '@kv/harness';
import { KubeApiServer, needApiServer } from '@kv/harness/kubernetes';
import { expect, it, vi } from 'vitest';

const OBJECTS = 1000;
const OBJECT_BYTES = 500_000;
const PATH = '/api/v1/namespaces/default/configmaps';

/** Lists and watches return only the metadata, which the API server takes from the whole objects in its cache. */
function ask(
  api: KubeApiServer,
  query: string,
  kind: string,
  body?: object,
): Promise<IncomingMessage> {
  const headers = {
    authorization: 'Bearer secret',
    accept: `application/json;as=${kind};g=meta.k8s.io;v=v1`,
    'content-type': 'application/json',
  };
  const method = body === undefined ? 'GET' : 'POST';
  return new Promise((resolve, reject) => {
    request(api.url + PATH + query, { method, headers, rejectUnauthorized: false }, resolve)
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}

async function create(api: KubeApiServer, name: string): Promise<void> {
  const object = { metadata: { name }, data: { value: 'x'.repeat(OBJECT_BYTES) } };
  const response = await ask(api, '', 'PartialObjectMetadata', object);
  expect(response.statusCode, await text(response)).toBe(201);
}

it(
  'kube-apiserver restarts on 500 MB of ConfigMaps, then lists and watches them',
  { ...needs(needApiServer()), timeout: 20 * 60_000 },
  async () => {
    const env = { NODE_OPTIONS: '--max-old-space-size=256' };
    await using member = await Member.start({ env });
    const access = { store: { endpoints: [member.clientUrl] } };
    await using first = await KubeApiServer.start(member.path('.'), access);
    for (let n = 0; n < OBJECTS; n++) await create(first, `large-${n}`);
    await first.end();

    await using api = await KubeApiServer.start(member.path('.'), access);
    // With `resourceVersion=0`, the API server responds from its watch cache, and with status 429 until that cache is
    // filled.
    const list = await vi.waitFor(
      async () => {
        const response = await ask(api, '?resourceVersion=0', 'PartialObjectMetadataList');
        const body = await text(response);
        expect(response.statusCode, body.slice(0, 300)).toBe(200);
        return JSON.parse(body) as { items: unknown[] };
      },
      { timeout: 120_000, interval: 500 },
    );
    expect(list.items).toHaveLength(OBJECTS);

    const watch = await ask(api, '?watch=1&resourceVersion=0', 'PartialObjectMetadata');
    expect(watch.statusCode).toBe(200);
    let events = 0;
    for await (const line of createInterface({ input: watch })) {
      if (++events === OBJECTS) await create(api, 'last');
      if (line.includes('"name":"last"')) break;
    }
    watch.destroy();
    expect(events).toBe(OBJECTS + 1);
    const peak = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${member.process.pid}/status`, 'utf8'));
    process.stdout.write(`peak resident memory of the member: ${Number(peak?.[1]) >> 10} MiB\n`);
  },
);
