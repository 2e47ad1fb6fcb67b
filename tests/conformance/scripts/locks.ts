/** Conformance scripts for locks and elections: which client wins, which one waits, and which errors the others get. */
import { services, WatchCreateRequest, WatchRequest, type LeaderKey } from '@kv/proto';
import { bytes, complete } from '../script.js';
import type { Script, Session } from '../script.js';

const { election, lease, lock, watch } = services;

/** The lease IDs that the scripts use. One is negative, to show how such an ID is written in the key of a lock. */
const LEASES = [16n, -3n, 17n] as const;
const name = bytes('x');

async function grantAll(s: Session): Promise<void> {
  for (const ID of LEASES) await s.call('grant', lease.leaseGrant, { ID, TTL: 600n });
}

/** Waits until the key has been written. The watch that this uses is not recorded in the transcript. */
async function untilPut(s: Session, key: string): Promise<void> {
  const stream = s.duplex(watch.watch);
  const value = WatchCreateRequest.create({ key: bytes(key), startRevision: 1n });
  stream.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  for (;;) {
    const answer = await stream.next();
    if (answer === 'end' || answer.events.length > 0) break;
  }
  stream.cancel();
}

const unlock = (s: Session, key: string): Promise<void> =>
  s.call('unlock', lock.unlock, { key: bytes(key) });
const line = (s: Session): Promise<void> => s.range({ key: bytes('x/'), rangeEnd: bytes('x0') });

export const lockScripts: readonly Script[] = [
  {
    name: 'locks',
    async run(s) {
      await grantAll(s);
      await s.call('lock', lock.lock, { name, lease: 16n });
      const second = s.begin('second', lock.lock, { name, lease: -3n });
      await untilPut(s, 'x/-3');
      const third = s.begin('third', lock.lock, { name, lease: 17n });
      await untilPut(s, 'x/11');
      await line(s);
      await unlock(s, 'x/10');
      await second();
      await s.call('revoke', lease.leaseRevoke, { ID: 17n });
      await s.deleteRange({ key: bytes('x/-3') });
      await third();
      await s.call('unknown lease', lock.lock, { name, lease: 99n });
      await s.call('no name', lock.lock, { lease: 16n });
      await s.call('no lease', lock.lock, { name }, ({ header }) => header);
      await unlock(s, 'x/10');
      await unlock(s, '');
    },
  },
  {
    // Our daemon writes the key again, so only the revisions differ. They are left out here, and would shift all later ones above.
    name: 'repeated requests for a lock or an election',
    async run(s) {
      await grantAll(s);
      for (const title of ['lock', 'lock again']) {
        await s.call(title, lock.lock, { name, lease: 16n }, ({ key }) => ({ key }));
      }
      const candidate = { name: bytes('y'), lease: 17n, value: bytes('a') };
      for (const title of ['campaign', 'campaign again']) {
        await s.call(title, election.campaign, candidate, ({ leader }) => ({ key: leader?.key }));
      }
    },
  },
  {
    name: 'elections',
    async run(s) {
      await grantAll(s);
      const of = (rev: bigint, key = 'x/10'): { leader: LeaderKey } => ({
        leader: { name, key: bytes(key), rev, lease: 16n },
      });
      const leader = (): Promise<void> => s.call('leader', election.leader, { name });
      await leader();
      await s.call('proclaim', election.proclaim, {});
      await s.call('resign', election.resign, {});
      const observer = s.duplex(election.observe);
      observer.send(complete(election.observe, { name }));
      observer.finish();
      const observed = async (): Promise<void> => {
        s.transcript.add('observed', await observer.next());
      };
      await s.call('campaign', election.campaign, { name, lease: 16n, value: bytes('a') });
      await observed();
      await s.call('campaign again', election.campaign, { name, lease: 16n, value: bytes('b') });
      await observed();
      const second = s.begin('second', election.campaign, { name, lease: -3n, value: bytes('c') });
      await untilPut(s, 'x/-3');
      await leader();
      await s.call('proclaim', election.proclaim, { ...of(2n), value: bytes('d') });
      await observed();
      await s.call('proclaim, another term', election.proclaim, { ...of(3n), value: bytes('e') });
      await s.call('resign, another term', election.resign, of(3n));
      await s.call('resign', election.resign, of(2n));
      await second();
      await observed();
      await line(s);
      await s.call('resign again', election.resign, of(2n));
      const lost = s.begin('lost candidate', election.campaign, { name, lease: 17n });
      await untilPut(s, 'x/11');
      await s.deleteRange({ key: bytes('x/11') });
      await s.deleteRange({ key: bytes('x/-3') });
      await lost();
      await leader();
      await s.call('unknown lease', election.campaign, { name, lease: 99n });
      observer.cancel();
    },
  },
];
