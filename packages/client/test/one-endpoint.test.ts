/**
 * Goal: a client with one endpoint for several members leaves a member that fails, does not flood a store that is down, and is back soon
 * after it. Method: a manual clock, and a channel that connects again only when the client asks for it.
 */
import { LeaseGrantResponse, LeaseKeepAliveResponse } from '@kv/proto/lease';
import { RpcCode, StatusError } from '@kv/rpc/client';
import type { Channel, ChannelOptions, StreamCall, Transport } from '@kv/rpc/client';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../src/client.js';
import type { LeaseSession } from '../src/lease/session.js';
import { ManualClock } from './manual-clock.js';

type Mode = 'serving' | 'frozen' | 'leaderless';

class Members implements Transport {
  modes: Mode[] = ['serving', 'serving', 'serving'];
  /** Whether the members accept connections. */
  isUp = true;
  isReady = true;
  current = 0;
  attempts = 0;
  renewals = 0;
  readonly #TTL: bigint;

  constructor(ttlSeconds: number) {
    this.#TTL = BigInt(ttlSeconds);
  }

  channel(endpoint: Channel['endpoint'], { onState }: ChannelOptions): Channel {
    let wake = (): void => undefined;
    const connect = (): void => {
      this.attempts += 1;
      if (!this.isUp) return;
      this.current = (this.current + 1) % this.modes.length;
      this.isReady = true;
      onState?.({ kind: 'connected' });
      wake();
    };
    const isReady = (): boolean => this.isReady;
    const granted = LeaseGrantResponse.create({ ID: 7n, TTL: this.#TTL });
    return {
      endpoint,
      get isReady(): boolean {
        return isReady();
      },
      lastError: undefined,
      whenReady: () => new Promise((resolve) => (wake = resolve)),
      skipBackoff: connect,
      reconnect: connect,
      unary: () => Promise.resolve(LeaseGrantResponse.encode(granted).finish()),
      stream: (_method, { signal }) => this.#stream(signal),
      close: () => undefined,
    };
  }

  #stream(signal: AbortSignal): StreamCall {
    const respond = async (): Promise<Uint8Array> => {
      const mode = this.modes[this.current];
      if (mode === 'leaderless')
        throw new StatusError(RpcCode.unavailable, 'etcdserver: no leader');
      if (mode === 'frozen') {
        await new Promise((resolve) => {
          signal.addEventListener('abort', resolve);
        });
        signal.throwIfAborted();
      }
      this.renewals += 1;
      const renewed = LeaseKeepAliveResponse.create({ ID: 7n, TTL: this.#TTL });
      return LeaseKeepAliveResponse.encode(renewed).finish();
    };
    return {
      send: () => undefined,
      finish: () => undefined,
      cancel: () => undefined,
      async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
        yield await respond();
      },
    };
  }
}

async function setUp(
  ttlSeconds: number,
): Promise<{ clock: ManualClock; members: Members; client: Client; session: LeaseSession }> {
  const [clock, members] = [new ManualClock(), new Members(ttlSeconds)];
  const options = { transport: members, clock, random: () => 0.5 };
  const client = await Client.open({ endpoints: ['members.test:1'], ...options });
  onTestFinished(() => client.close());
  return { clock, members, client, session: await client.lease.session(ttlSeconds) };
}

test.each<Mode>(['frozen', 'leaderless'])('a lease outlives a member that is %s', async (mode) => {
  const { clock, members, session } = await setUp(5);
  members.modes[0] = mode;
  await clock.advance(20_000);
  expect(session.isAlive).toBe(true);
  expect(members.attempts).toBe(1);
});

test('a lease outlives 30 s without any leader, which cost few connections', async () => {
  const { clock, members, session } = await setUp(60);
  await clock.advance(19_000);
  members.modes.fill('leaderless');
  await clock.advance(30_000);
  expect(members.attempts).toBeLessThan(12);
  members.modes.fill('serving');
  await clock.advance(2_000);
  expect(session.remainingMs).toBeGreaterThan(40_000);
});

test('a lease is renewed within 2 s after an outage of three minutes', async () => {
  const { clock, members, session } = await setUp(300);
  await clock.advance(90_000);
  members.isUp = members.isReady = false;
  await clock.advance(180_000);
  members.isUp = true;
  await clock.advance(2_000);
  expect(members.renewals).toBe(1);
  expect(session.isAlive).toBe(true);
});

test('many calls during an outage cause few attempts to connect', async () => {
  const { clock, members, client } = await setUp(300);
  members.isUp = members.isReady = false;
  for (let n = 0; n < 500; n++) {
    client.lease.grant(1, { timeoutMs: 100 }).catch(() => undefined);
    await clock.advance(20);
  }
  expect(members.attempts).toBeGreaterThanOrEqual(20);
  expect(members.attempts).toBeLessThan(35);
});
