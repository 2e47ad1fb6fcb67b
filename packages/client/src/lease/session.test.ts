/**
 * Goal: a lease session reports its loss before the server expires the lease, never after. Method: the test controls
 * the clock.
 */
import { LeaseGrantResponse, LeaseKeepAliveResponse, leaseService } from '@kv/proto/lease';
import {
  RpcCode,
  StatusError,
  type CallOptions,
  type Channel,
  type StreamCall,
  type Transport,
} from '@kv/rpc/client';
import { expect, test } from 'vitest';
import { ManualClock } from '../../test/manual-clock.js';
import { Client } from '../client.js';

/** A member that grants ten seconds, and renews while `isUp`. */
class FakeMember implements Transport {
  isUp = true;
  renewals = 0;
  /** If set, renewals fail with this error. */
  refusal: StatusError | undefined;
  refusals = 0;

  channel(endpoint: Channel['endpoint']): Channel {
    return {
      endpoint,
      isReady: true,
      lastError: undefined,
      whenReady: () => Promise.resolve(),
      unary: (method) =>
        Promise.resolve(
          method === leaseService.leaseGrant.path
            ? LeaseGrantResponse.encode(LeaseGrantResponse.create({ ID: 7n, TTL: 10n })).finish()
            : new Uint8Array(0),
        ),
      stream: (_method, options) => this.#stream(options),
      close: () => undefined,
    };
  }

  #stream({ signal }: CallOptions): StreamCall {
    const answer = LeaseKeepAliveResponse.encode(
      LeaseKeepAliveResponse.create({ ID: 7n, TTL: 10n }),
    ).finish();
    const renew = (): boolean => {
      if (this.refusal !== undefined) {
        this.refusals += 1;
        throw this.refusal;
      }
      if (this.isUp) this.renewals += 1;
      return this.isUp;
    };
    return {
      send: () => undefined,
      finish: () => undefined,
      cancel: () => undefined,
      async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
        if (renew()) {
          yield answer;
          return;
        }
        await new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => {
            reject(signal.reason as Error);
          });
        });
      },
    };
  }
}

async function setUp(): Promise<{ clock: ManualClock; member: FakeMember; client: Client }> {
  const [clock, member] = [new ManualClock(), new FakeMember()];
  const client = await Client.open({
    endpoints: ['127.0.0.1:1'],
    transport: member,
    clock,
    timeoutMs: Infinity,
  });
  return { clock, member, client };
}

test('renewed every third of its time, as long as the member answers', async () => {
  const { clock, member, client } = await setUp();
  const session = await client.lease.session(10);
  await clock.advance(60_000);
  expect(member.renewals).toBeGreaterThanOrEqual(17);
  expect(session.isAlive).toBe(true);
  expect(session.remainingMs).toBeGreaterThan(5_000);
  await session.close();
  await client.close();
  expect(clock.timerCount).toBe(0);
});

test('lost a margin before the server can end it, counted from the last renewal that was sent', async () => {
  const { clock, member, client } = await setUp();
  const session = await client.lease.session(10);
  await clock.advance(4_000);
  expect(member.renewals).toBe(1);
  member.isUp = false;
  const renewedAtMs = 10_000 / 3;
  await clock.advance(renewedAtMs + 10_000 - 1_000 - clock.nowMs - 1);
  expect(session.isAlive).toBe(true);
  await clock.advance(2);
  expect(session.signal.aborted).toBe(true);
  expect(await session.lost).toMatchObject({ code: 'leaseLost' });
  await client.close();
});

test('a refusal that asking again does not mend is not repeated all the time, and is the reason of the loss', async () => {
  const { clock, member, client } = await setUp();
  const session = await client.lease.session(10);
  const text = 'etcdserver: authentication failed, invalid user ID or password';
  member.refusal = new StatusError(RpcCode.invalidArgument, text);
  await clock.advance(10_000);
  expect(await session.lost).toMatchObject({ code: 'leaseLost', cause: { code: 'authFailed' } });
  expect(member.refusals).toBe(2);
  await client.close();
});

test('a process that was stopped over the end knows at the first look, before any timer runs', async () => {
  const { clock, client } = await setUp();
  const session = await client.lease.session(10);
  clock.nowMs += 9_001;
  expect(session.isAlive).toBe(false);
  expect(() => {
    session.assertAlive();
  }).toThrow('could not be renewed');
  // A renewal that succeeds later does not revive a lease that the application has seen as lost.
  await clock.advance(1_000);
  expect(session.isAlive).toBe(false);
  await client.close();
});

test.each([
  ['a pause', 0, 12_000, /^this process was frozen.* for at least 8.6 s, so lease 7 /],
  ['a pause during a renewal', 3_400, 12_000, /^this process was frozen.* for at least 10.4 s/],
  ['an outage with a short pause', 3_400, 2_000, /^lease 7 could not be renewed/],
])('the loss after %s names its cause', async (_what, beforeMs, pauseMs, message) => {
  const { clock, member, client } = await setUp();
  const session = await client.lease.session(10);
  member.isUp = false;
  await clock.advance(beforeMs);
  clock.nowMs += pauseMs;
  await clock.advance(10_000);
  expect((await session.lost).message).toMatch(message);
  await client.close();
});

test('a margin that would tell the loss too late, or at once, is refused before there is a lease', async () => {
  const { client } = await setUp();
  for (const marginMs of [-1, Number.NaN, 10_000]) {
    await expect(client.lease.session(10, { marginMs })).rejects.toBeInstanceOf(TypeError);
  }
  const session = await client.lease.session(10, { marginMs: 9_999 });
  expect(session.remainingMs).toBe(1);
  await client.close();
});
