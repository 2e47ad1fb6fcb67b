/** Tests when a stream that has ended is reopened, with a fake HTTP client that records the dials and a fake clock. */
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '@kv/base';
import type { ClusterId, MemberId } from '@kv/member';
import { FakeClock } from '@kv/member/testing';
import type { HttpClient, HttpStreamListener } from './http-client.js';
import { proxyOfPeer } from '../proxy-of-peer.js';
import { IncomingStream } from './incoming-stream.js';
import { LinkStatus } from './link-status.js';
import { REDIAL_MS_MAX } from './limits.js';
import { LogThrottle } from './log-throttle.js';
import { UrlRotation } from './url-rotation.js';

const PEER = 2n as MemberId;
const refused = Object.assign(new Error('connect ECONNREFUSED'), {
  code: 'ECONNREFUSED',
  syscall: 'connect',
});

interface Dial {
  readonly url: string;
  readonly atMs: number;
  readonly listener: HttpStreamListener;
}

let clock: FakeClock;
let dials: Dial[];
let told: string[];
let hints: unknown[];
let stream: IncomingStream;

beforeEach(() => {
  clock = new FakeClock();
  dials = [];
  told = [];
  hints = [];
});

function start(...urls: readonly string[]): void {
  const client: Pick<HttpClient, 'open' | 'proxyOf'> = {
    proxyOf: (url) => proxyOfPeer(url),
    open: (url, _, listener) => {
      dials.push({ url: new URL(url).origin, atMs: clock.monotonicMs(), listener });
      return () => undefined;
    },
  };
  stream = new IncomingStream({
    kind: 'message',
    local: { memberId: 1n as MemberId, clusterId: 3n as ClusterId, peerUrls: ['http://self:1'] },
    peer: PEER,
    urls: new UrlRotation(urls),
    client: client as HttpClient,
    clock,
    logger: { ...silentLogger, log: (_level, _message, fields) => hints.push(fields?.['hint']) },
    status: new LinkStatus(PEER, clock, silentLogger),
    loss: {
      opened: () => told.push('opened'),
      ended: () => told.push('ended'),
      failed: (url, error) => told.push(`failed ${url} ${error?.message ?? ''}`),
    },
    refusals: new LogThrottle(clock),
    admits: () => true,
    receive: () => undefined,
    received: () => undefined,
    malformed: () => undefined,
    removed: () => undefined,
  });
  stream.start();
}

function last(): Dial {
  const dial = dials.at(-1);
  if (dial === undefined) throw new Error('nothing was dialled');
  return dial;
}

/** Refuses `count` consecutive dials, and returns the delay that preceded each of them. */
async function pausesMs(count: number): Promise<readonly number[]> {
  const pauses: number[] = [];
  while (pauses.length < count) {
    const [before, startedMs] = [dials.length, clock.monotonicMs()];
    for (let ms = 0; dials.length === before; ms = 1) await clock.advance(ms);
    pauses.push(last().atMs - startedMs);
    last().listener.ended(refused);
  }
  return pauses;
}

describe('a stream that has ended is opened again', () => {
  it('at once, then after pauses that grow up to a bound', async () => {
    start('http://a:1');
    last().listener.opened({});
    last().listener.ended(undefined);
    expect(stream.isOpen).toBe(false);
    expect(await pausesMs(5)).toEqual([0, 100, 200, 400, 500]);
  });

  it('at once at each of its addresses', async () => {
    start('http://a:1', 'http://b:1');
    last().listener.opened({});
    last().listener.ended(refused);
    expect(await pausesMs(4)).toEqual([0, 0, 100, 200]);
    const urls = dials.map(({ url }) => url);
    expect(urls).toEqual(['http://a:1', 'http://a:1', 'http://b:1', 'http://a:1', 'http://b:1']);
  });

  it('with a delay if it keeps ending, so that two members with one ID do not redial in a tight loop', async () => {
    start('http://a:1');
    const dialledMs: number[] = [];
    const startedMs = clock.monotonicMs();
    while (clock.monotonicMs() - startedMs < 2 * REDIAL_MS_MAX) {
      const before = dials.length;
      last().listener.opened({});
      last().listener.ended(undefined);
      for (let ms = 0; dials.length === before; ms = 1) await clock.advance(ms);
      dialledMs.push(last().atMs - startedMs);
    }
    expect(dialledMs.slice(0, 8)).toEqual([0, 100, 200, 300, 400, 500, 500, 600]);
  });
});

describe('the link is notified', () => {
  it('that it was opened, that it ended, and why each further dial failed', async () => {
    start('http://a:1');
    last().listener.opened({});
    expect(stream.isOpen).toBe(true);
    last().listener.ended(refused);
    await pausesMs(1);
    await clock.advance(REDIAL_MS_MAX);
    last().listener.refused(503, 'this member is not ready', {});
    last().listener.ended(undefined);
    const failed = 'failed http://a:1 connect ECONNREFUSED';
    expect(told).toEqual(['opened', 'ended', failed, 'failed http://a:1 ']);
  });

  it('of nothing after the stream is closed', async () => {
    start('http://a:1');
    last().listener.opened({});
    stream.close();
    last().listener.ended(undefined);
    await clock.advance(5000);
    expect([told, dials.length]).toEqual([['opened'], 1]);
  });
});

it('names the proxy and its variable when a request through it is refused', () => {
  vi.stubEnv('HTTP_PROXY', 'http://user:secret@proxy.test:3128');
  vi.stubEnv('NO_PROXY', 'other.test');
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });
  start('http://a:1');
  last().listener.refused(502, '', {});
  const logged = JSON.stringify(hints);
  expect(logged).toContain('proxy.test:3128 that HTTP_PROXY names. To connect directly, add a to');
  expect(logged).not.toContain('secret');
});
