/**
 * Checks that a client refuses endpoints of two foundings and follows a restore, against servers whose identity the test chooses.
 * Promise: unforked
 */
import { kvService, maintenanceService, PutResponse, StatusResponse } from '@kv/proto';
import { identityService } from '@kv/proto/identity';
import { expect, it } from 'vitest';
import { systemClock } from '../src/calls/clock.js';
import { Client } from '../src/index.js';
import { fakeServer, type FakeServer } from './fake-server.js';

interface Member extends FakeServer {
  readonly state: { identity: string; asked: number; puts: number };
}

/** Starts a member with this identity. Without one it lacks the method, as etcd does. */
async function member(identity?: string, address?: string): Promise<Member> {
  const state = { identity: identity ?? '', asked: 0, puts: 0 };
  const get = (): Uint8Array => {
    state.asked++;
    return identityService.get.response.encode(state);
  };
  const handlers = {
    ...(identity !== undefined && { [identityService.get.path]: get }),
    [maintenanceService.status.path]: () =>
      maintenanceService.status.response.encode(StatusResponse.create()),
    [kvService.put.path]: () => {
      state.puts++;
      return kvService.put.response.encode(PutResponse.fromPartial({ header: { revision: 9n } }));
    },
  };
  return { ...(await fakeServer(handlers, {}, undefined, address)), state };
}

/** Opens a client whose time the test can move forward. */
async function open(...members: readonly Member[]): Promise<[Client, (ms: number) => void]> {
  let skippedMs = 0;
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs };
  const endpoints = members.map(({ endpoint }) => endpoint);
  const client = await Client.open({ endpoints, timeoutMs: 600_000, clock });
  return [client, (ms) => (skippedMs += ms)];
}

/** Writes until each of the members has got another put. */
async function writeToAll(client: Client, ...members: readonly Member[]): Promise<void> {
  const before = members.map(({ state }) => state.puts);
  while (members.some(({ state }, at) => state.puts === before[at])) await client.kv.put('k', 'v');
}

it('fails while two endpoints show different identities, and writes to at most one of them', async () => {
  await using a = await member('one');
  await using b = await member('other');
  const [opened, skip] = await open(a, b);
  await using client = opened;
  const message = `the endpoints lead to different clusters: ${a.endpoint} has the identity one, ${b.endpoint} has the identity other`;
  const refusal = { code: 'config', outcome: 'definite', message };
  await expect(writeToAll(client, a, b)).rejects.toMatchObject(refusal);
  expect(Math.min(a.state.puts, b.state.puts)).toBe(0);
  await expect(client.kv.put('k', 'v')).rejects.toMatchObject(refusal);
  await expect(client.watch('k')[Symbol.asyncIterator]().next()).rejects.toMatchObject(refusal);
  // A tool can still examine each endpoint.
  await client.raw.call(maintenanceService.status, {}, { endpoint: b.endpoint });

  b.state.identity = 'one';
  skip(2000);
  await writeToAll(client, a, b);
});

it('carries on when the other cluster stops', async () => {
  await using a = await member('one');
  const b = await member('other');
  const [opened, skip] = await open(a, b);
  await using client = opened;
  await expect(writeToAll(client, a, b)).rejects.toMatchObject({ code: 'config' });
  await b[Symbol.asyncDispose]();
  skip(2000);
  await writeToAll(client, a);
});

it('carries on after a restore of the whole cluster, also over a connection that outlives it', async () => {
  await using proxied = await member('before');
  const direct = await member('before');
  const [opened] = await open(proxied, direct);
  await using client = opened;
  await writeToAll(client, proxied, direct);
  await direct[Symbol.asyncDispose]();
  await expect.poll(() => client.raw.call(maintenanceService.status, {})).toBeDefined();
  proxied.state.identity = 'after';
  await using restored = await member('after', direct.endpoint);
  await writeToAll(client, proxied, restored);
});

it('accepts endpoints without an identity, and notices one that appears later', async () => {
  await using a = await member('one');
  await using etcd = await member();
  await using upgraded = await member('');
  const [opened, skip] = await open(a, etcd, upgraded);
  await using client = opened;
  await writeToAll(client, a, etcd, upgraded);
  upgraded.state.identity = 'other';
  skip(60_000);
  const write = () => client.kv.put('k', 'v').catch((error: unknown) => error);
  await expect.poll(write, { timeout: 20_000 }).toMatchObject({ code: 'config' });
});

it('asks once for each connection, and never with a single endpoint', async () => {
  await using a = await member('one');
  await using b = await member('one');
  await using alone = (await open(a))[0];
  await alone.kv.put('k', 'v');
  expect(a.state.asked).toBe(0);
  await using client = (await open(a, b))[0];
  await writeToAll(client, a, b);
  const asked = [a.state.asked, b.state.asked];
  for (let n = 0; n < 20; n++) await client.kv.put('k', 'v');
  expect([a.state.asked, b.state.asked]).toEqual(asked);
});
