/**
 * Goal: many watches of a client share a few streams without affecting each other. Method: count the client's streams
 * against each available server, and against a fake server that behaves like old ones.
 */
import { needs } from '@kv/harness';
import { WatchResponse, watchService } from '@kv/proto/watch';
import { describe, expect, test } from 'vitest';
import { Client } from '../src/client.js';
import { allKeys } from '../src/data/data.js';
import type { WatchBatch } from '../src/watch/watch.js';
import { fakeServer } from './fake-server.js';
import { SERVERS, withServer } from './with-server.js';
import { own } from './suite/context.js';

interface Counted {
  readonly client: Client;
  /** Streams that were opened so far. */
  readonly streams: () => number;
}

async function counted(endpoint: string): Promise<Counted> {
  let streams = 0;
  const onRequest = ({ kind }: { readonly kind: string }): void => {
    if (kind === 'stream') streams += 1;
  };
  const client = await Client.open({
    endpoints: [endpoint],
    timeoutMs: 20_000,
    hooks: { onRequest },
  });
  return { client, streams: () => streams };
}

for (const binary of SERVERS)
  describe(`on ${binary.name}`, needs(binary.skipReason), () => {
    let endpoint = '';
    withServer(binary.program, ({ server }) => {
      ({ endpoint } = server);
    });

    test('500 watches share a stream, and each yields what is its own', async () => {
      const { client, streams } = await counted(endpoint);
      await using _closing = client;
      const kv = own(client);
      const watches = Array.from({ length: 500 }, (_, n) => kv.watch(`k${n}`));
      await Promise.all(watches.map((watch) => watch.created()));
      expect(streams()).toBe(1);
      // Those that end leave the others alone.
      await Promise.all(watches.splice(100, 300).map((watch) => watch.close()));
      const keys = [...Array(100).keys(), ...Array.from({ length: 100 }, (_, n) => 400 + n)];
      for (const n of keys) await kv.put(`k${n}`, String(n));
      const seen = await Promise.all(watches.map((watch) => watch.next()));
      expect(seen.map(({ value }) => value?.events.map((event) => event.kv.text()))).toEqual(
        keys.map((n) => [String(n)]),
      );
      expect(streams()).toBe(1);
    });

    test('who does not read gets a stream of its own, loses nothing to a compaction, and holds nobody up', async () => {
      const { client, streams } = await counted(endpoint);
      await using _closing = client;
      const kv = own(client);
      const [slow, quick] = [kv.watch(allKeys), kv.watch('end')];
      await Promise.all([slow.created(), quick.created()]);
      const value = 'x'.repeat(100_000);
      for (let n = 0; n < 20; n++) await kv.put(`k${n}`, value);
      await expect.poll(streams).toBe(2);
      const { revision } = await kv.put('end', '');
      expect((await quick.next()).value).toMatchObject({ revision });
      const keys: string[] = [];
      for await (const { events } of slow) {
        // The new stream has started, so a compaction must no longer lose the remaining events.
        if (keys.length < 10 && keys.length + events.length >= 10)
          await client.kv.compact(revision);
        keys.push(...events.map((event) => event.kv.keyText()));
        if (keys.at(-1) === 'end') break;
      }
      expect(keys).toEqual([...Array.from({ length: 20 }, (_, n) => `k${n}`), 'end']);
    });

    test('progress is told although other watches begin with the next write, or much later', async () => {
      const { client, streams } = await counted(endpoint);
      await using _closing = client;
      const kv = own(client);
      await using watch = kv.watch('a');
      await watch.created();
      const { revision } = await kv.put('b', '');
      await using next = kv.watch('c', { startRevision: revision + 1 });
      await using future = kv.watch('c', { startRevision: revision + 3 });
      await Promise.all([next.created(), future.created()]);
      watch.requestProgress();
      expect((await watch.next()).value).toEqual({ type: 'events', revision, events: [] });
      expect(streams()).toBe(2);
      const written: number[] = [];
      for (let n = 0; n < 4; n++) written.push((await kv.put('c', String(n))).revision);
      const seen = async (from: AsyncIterable<WatchBatch>): Promise<number[]> => {
        const revisions: number[] = [];
        for await (const { events } of from) {
          revisions.push(...events.map((event) => event.kv.modRevision));
          if (revisions.at(-1) === written.at(-1)) break;
        }
        return revisions;
      };
      expect(await seen(next)).toEqual(written);
      expect(await seen(future)).toEqual(written.slice(2));
    });
  });

const { request, response, path } = watchService.watch;
const header = { clusterId: 1n, memberId: 1n, revision: 7n, raftTerm: 1n };

test('a stream whose member does not answer keeps no new watch waiting', async () => {
  let streams = 0;
  await using server = await fakeServer(
    {},
    {
      [path]: (call) => {
        const isDead = streams === 0;
        streams += 1;
        call.on('data', (bytes: Uint8Array) => {
          const union = request.decode(bytes).requestUnion;
          if (isDead || union?.$case !== 'createRequest') return;
          const { watchId } = union.value;
          call.write(response.encode(WatchResponse.create({ header, created: true, watchId })));
        });
        call.on('error', () => undefined);
        call.on('end', () => call.end());
      },
    },
  );
  await using client = await Client.open({ endpoints: [server.endpoint] });
  const watches = Array.from({ length: 3 }, () => client.watch('k'));
  expect(await Promise.all(watches.map((watch) => watch.created()))).toEqual([7, 7, 7]);
  expect(streams).toBe(2);
});

test('where the server names watches by itself, each has a stream', async () => {
  await using server = await fakeServer(
    {},
    {
      [path]: (call) => {
        let watchId = 0n;
        call.on('data', (bytes: Uint8Array) => {
          if (request.decode(bytes).requestUnion?.$case !== 'createRequest') return;
          const answer = WatchResponse.create({ header, created: true, watchId });
          watchId += 1n;
          call.write(response.encode(answer));
        });
        call.on('error', () => undefined);
        call.on('end', () => call.end());
      },
    },
  );
  const { client, streams } = await counted(server.endpoint);
  await using _closing = client;
  const watches = Array.from({ length: 5 }, () => client.watch('k'));
  await Promise.all(watches.map((watch) => watch.created()));
  expect(streams()).toBe(5);
});
