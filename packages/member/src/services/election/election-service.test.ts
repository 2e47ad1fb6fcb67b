/**
 * Tests elections on a complete member: which candidate leads, the values that it proclaims, and what observers see.
 * Promise: exclusive
 */
import {
  electionService,
  kvService,
  LeaderRequest,
  LeaseGrantRequest,
  leaseService,
  type LeaderKey,
} from '@kv/proto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MemoryMember, type FakeUnaryCall } from '../../testing/index.js';
import { bytes, deletion, put, text } from '../../testing/requests.js';

let m: MemoryMember;
beforeEach(async () => {
  m = await MemoryMember.open();
  for (const ID of [1n, 2n, 3n]) {
    await m.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID, TTL: 60n }));
  }
});
afterEach(async () => {
  await m.stop();
});

async function campaign(lease: bigint, value: string): Promise<FakeUnaryCall> {
  const request = { name: bytes('e'), lease, value: bytes(value) };
  const call = m.begin(electionService.campaign, electionService.campaign.request.encode(request));
  await m.clock.settle();
  return call;
}

/** Returns the leader key from the response to a campaign, or undefined while the campaign has not been won. */
function wonBy({ response }: FakeUnaryCall): LeaderKey | undefined {
  return response && electionService.campaign.response.decode(response).leader;
}

const proclaim = (leader: LeaderKey | undefined, value: string) =>
  m.call(electionService.proclaim, { leader, value: bytes(value) });
const resign = (leader: LeaderKey | undefined) => m.call(electionService.resign, { leader });
const leaderNow = async (): Promise<string> =>
  text((await m.call(electionService.leader, { name: bytes('e') })).kv?.value);

describe('an election', () => {
  it('is won by who came first, then by the next', async () => {
    const [first, second] = [await campaign(2n, 'a'), await campaign(1n, 'b')];
    expect(wonBy(first)).toMatchObject({ rev: 2n, lease: 2n });
    expect(text(wonBy(first)?.key)).toBe('e/2');
    expect(wonBy(second)).toBeUndefined();
    expect(await leaderNow()).toBe('a');
    await resign(wonBy(first));
    expect(wonBy(second)).toMatchObject({ rev: 3n });
    expect(await leaderNow()).toBe('b');
  });

  it('knows a candidate again by its lease, with the newest value', async () => {
    const first = wonBy(await campaign(1n, 'a'));
    const again = await campaign(1n, 'b');
    expect(wonBy(again)).toEqual(first);
    expect(await leaderNow()).toBe('b');
  });

  it('refuses what only its leader may do, and lets anybody resign', async () => {
    const leader = wonBy(await campaign(1n, 'a'));
    await proclaim(leader, 'b');
    expect(await leaderNow()).toBe('b');
    await resign(leader);
    await resign(leader);
    const refused = (message: string) => ({ code: 2, message });
    await expect(proclaim(leader, 'c')).rejects.toMatchObject(refused('election: not leader'));
    await expect(leaderNow()).rejects.toMatchObject(refused('election: no leader'));
    const missing = refused('"leader" field must be provided');
    await expect(proclaim(undefined, 'c')).rejects.toMatchObject(missing);
    await expect(resign(undefined)).rejects.toMatchObject(missing);
  });

  it('is not won by a candidate whose lease has ended', async () => {
    const first = wonBy(await campaign(1n, 'a'));
    const second = await campaign(2n, 'b');
    await m.call(leaseService.leaseRevoke, { ID: 2n });
    await resign(first);
    expect(second.end).toMatchObject({ error: { code: 2, message: 'election: not leader' } });
  });

  it('forgets a candidate who goes', async () => {
    await campaign(1n, 'a');
    const gone = await campaign(2n, 'b');
    const last = await campaign(3n, 'c');
    gone.cancel();
    await m.call(kvService.deleteRange, deletion('e/1'));
    expect(wonBy(last)).toBeDefined();
  });
});

describe('an observer', () => {
  const observe = async () => {
    const stream = m.stream(electionService.observe);
    await stream.send(LeaderRequest.create({ name: bytes('e') }));
    return stream;
  };

  it('sees who comes to lead, what is proclaimed, and who follows', async () => {
    const stream = await observe();
    const seen = async () => (await stream.received()).map(({ kv }) => text(kv?.value));
    expect(await seen()).toEqual([]);
    const first = wonBy(await campaign(1n, 'a'));
    const second = await campaign(2n, 'b');
    await proclaim(first, 'a2');
    await m.call(kvService.put, put('e/2', 'b2'));
    expect(await seen()).toEqual(['a', 'a2']);
    await resign(first);
    expect(await seen()).toEqual(['b2']);
    await resign(wonBy(second));
    await campaign(3n, 'c');
    expect(await seen()).toEqual(['c']);
    stream.call.cancel();
  });

  it('who does not keep up holds back what waits for it, and gets it later', async () => {
    const stream = await observe();
    stream.call.room = 2;
    const first = wonBy(await campaign(1n, '0'));
    for (let n = 1; n <= 20; n++) await proclaim(first, String(n));
    await resign(first);
    await campaign(2n, 'next');
    expect(stream.call.received.length).toBeLessThan(5);
    const values: string[] = [];
    while (values.at(-1) !== 'next') {
      values.push(...(await stream.received()).map(({ kv }) => text(kv?.value)));
    }
    expect(values).toEqual([...Array.from({ length: 21 }, (_, n) => String(n)), 'next']);
    stream.call.cancel();
  });
});
