/**
 * Tests the log messages about a peer's connectivity. Every change is logged. A peer that stays unreachable is reported
 * with the reason, but not on every attempt.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Logger } from '@kv/base';
import type { MemberId } from '@kv/member';
import { FakeClock } from '@kv/member/testing';
import { LinkStatus } from './link-status.js';

let clock: FakeClock;
let told: string[];
let hint: unknown;
let status: LinkStatus;

beforeEach(() => {
  clock = new FakeClock();
  told = [];
  const logger: Logger = {
    enabled: () => true,
    log: (level, message, fields) => {
      hint = fields?.['hint'];
      if (level !== 'debug') told.push(`${message}: ${String(fields?.['error'])}`);
    },
  };
  status = new LinkStatus(1n as MemberId, clock, logger);
});

async function failFor(ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 500) {
    await clock.advance(500);
    status.lost('refused');
  }
}

const AWAY = 'prober detected unhealthy status: refused';

describe('a peer', () => {
  it('that was never reached is logged after five seconds, and then every ten minutes', async () => {
    await failFor(4500);
    expect(told).toEqual([]);
    await failFor(500);
    expect(told).toEqual([AWAY]);
    await failFor(9 * 60_000);
    expect(told).toEqual([AWAY]);
    await failFor(60_000);
    expect(told).toEqual([AWAY, AWAY]);
  });

  it.each([
    ['connect: connection refused', /^start that member/],
    [
      'tls: failed to verify certificate: x509: certificate is valid for a, not b',
      /lists the host/,
    ],
    ['remote error: tls: bad certificate', /in its log/],
    ['that member closed the connection after the TLS handshake, without a response', /overloaded/],
    ['client certificate authentication failed', /--peer-cert-allowed-cn/],
    ['transport: certificate serial 02 revoked', /--peer-crl-file/],
    ['cluster ID mismatch', /--data-dir.*member remove/],
  ])('that fails with "%s" gets a hint for that cause', async (reason, expected) => {
    await clock.advance(5000);
    status.lost(reason);
    expect(hint).toMatch(expected);
  });

  it('that responds with a refusal is not logged as unhealthy', async () => {
    for (let n = 0; n < 20; n++) {
      await clock.advance(500);
      status.lost('refused with 412', true);
    }
    expect(told).toEqual([]);
  });

  it('that was lost is logged as inactive, and as unhealthy five seconds later', async () => {
    status.reached();
    status.reached();
    expect(status.sinceMs).toBeDefined();
    await clock.advance(60_000);
    status.lost('reset');
    expect(status.sinceMs).toBe(undefined);
    const changes = [
      'peer became active: undefined',
      'peer became inactive (message send to peer failed): reset',
    ];
    expect(told).toEqual(changes);
    await failFor(5000);
    expect(told).toEqual([...changes, AWAY]);
    status.reached();
    status.lost('reset');
    await failFor(5000);
    expect(told).toEqual([...changes, AWAY, ...changes, AWAY]);
  });
});
