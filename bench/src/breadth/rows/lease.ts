/** The rows of leases, and of the locks and elections that are built on them. All of them run beside many other leases. */
import { setTimeout as sleep } from 'node:timers/promises';
import { electionService, kvService, leaseService, lockService, type LeaderKey } from '@kv/proto';
import { call } from '../api.js';
import { below, bytes } from '../data.js';
import { row, type MethodRow } from '../method-rows.js';
import { leasesOf, LONG_TTL } from '../scenes.js';
import { callsOf, fillOwn, listOf, putAll, putOp, repeat, TXN_OPS } from '../stage.js';
import type { Facts, Stage } from '../stage.js';
import { Tally } from '../tally.js';
import { creating, openWatchers } from './watch.js';

const IDLE_MS = 2000;
/** Both servers raise a lower TTL to this one. */
const SHORTEST_TTL = 2n;
const SCENE = 'leases';

const sceneLease = (facts: Facts, n: number): bigint => BigInt(1 + (n % leasesOf(facts)));
const ownLease = ({ firstId }: Facts, n: number): bigint => firstId + BigInt(n);
const keysOf = ({ size }: Facts): number => size / 2;

const grantOwn = (stage: Stage, count: number): Promise<void> =>
  repeat(count, (n) =>
    call(stage.direct, leaseService.leaseGrant, { ID: ownLease(stage, n), TTL: LONG_TTL }),
  );

async function fillOneLease(stage: Stage): Promise<void> {
  await grantOwn(stage, 1);
  await fillOwn(stage, keysOf(stage), stage.firstId);
}

const leases = [
  row(leaseService.leaseLeases, {
    scene: SCENE,
    count: 10,
    inFlight: 1,
    isRight: (response, facts) => response.leases.length >= leasesOf(facts),
  }),
  row(leaseService.leaseGrant, {
    scene: SCENE,
    request: () => ({ TTL: LONG_TTL }),
    isRight: ({ TTL }) => TTL === LONG_TTL,
  }),
  row(leaseService.leaseGrant, {
    variant: 'idling afterwards',
    scene: SCENE,
    count: 0,
    drive: ({ isMeasured }) => sleep(isMeasured ? IDLE_MS : 0),
  }),
  row(leaseService.leaseGrant, {
    variant: 'with an ID and a key, until they expire',
    scene: SCENE,
    count: (facts) => callsOf(facts) / 2,
    request: (facts, n) => ({ ID: ownLease(facts, n), TTL: SHORTEST_TTL }),
    drive: async ({ data, prefix }, api, requests) => {
      const untilEvents = await openWatchers(api, [creating(below(prefix))]);
      await repeat(requests.length, async (n) => {
        const { ID } = await call(api, leaseService.leaseGrant, requests[n]);
        await call(api, kvService.put, { key: data.key(prefix, n), lease: ID });
      });
      await untilEvents(2 * requests.length);
    },
  }),
  row(leaseService.leaseKeepAlive, {
    scene: SCENE,
    count: (facts) => leasesOf(facts) / 2,
    request: (facts, n) => ({ ID: sceneLease(facts, n) }),
    drive: (_, api, requests) => {
      const renewed = new Tally();
      const stream = api.open(leaseService.leaseKeepAlive, ({ TTL }) => {
        renewed.add(TTL > 0n ? 1 : Infinity);
      });
      for (const request of requests) stream.send(request);
      return renewed.reach(requests.length, stream.ended);
    },
  }),
  row(leaseService.leaseTimeToLive, {
    scene: SCENE,
    request: (facts, n) => ({ ID: sceneLease(facts, n) }),
    isRight: ({ grantedTTL }) => grantedTTL === LONG_TTL,
  }),
  row(leaseService.leaseTimeToLive, {
    variant: 'the many keys of one lease',
    scene: SCENE,
    count: 10,
    inFlight: 1,
    before: fillOneLease,
    request: ({ firstId }) => ({ ID: firstId, keys: true }),
    isRight: ({ keys }, facts) => keys.length === keysOf(facts),
  }),
  row(leaseService.leaseRevoke, {
    variant: 'with one key each',
    scene: SCENE,
    before: async (stage) => {
      const { direct, data, prefix } = stage;
      await grantOwn(stage, callsOf(stage));
      await putAll(direct, callsOf(stage), (n) => ({
        key: data.key(prefix, n),
        lease: ownLease(stage, n),
      }));
    },
    request: (facts, n) => ({ ID: ownLease(facts, n) }),
  }),
  row(leaseService.leaseRevoke, {
    variant: 'with many keys',
    scene: SCENE,
    count: 1,
    before: fillOneLease,
    request: ({ firstId }) => ({ ID: firstId }),
  }),
  row(kvService.put, {
    variant: 'with a lease',
    scene: SCENE,
    request: (facts, n) => ({
      key: facts.data.key(facts.prefix, n),
      value: facts.data.value(n),
      lease: sceneLease(facts, n),
    }),
  }),
  row(kvService.txn, {
    variant: 'attaching many keys to leases',
    scene: SCENE,
    count: (facts) => keysOf(facts) / TXN_OPS,
    inFlight: 4,
    request: (facts, batch) => ({
      success: listOf(TXN_OPS, (i) => {
        const n = batch * TXN_OPS + i;
        return putOp({ key: facts.data.key(facts.prefix, n), lease: sceneLease(facts, n) });
      }),
    }),
  }),
  row(kvService.txn, {
    variant: 'many new keys, each with its own lease',
    scene: SCENE,
    count: (facts) => leasesOf(facts) / TXN_OPS,
    inFlight: 4,
    before: (stage) => grantOwn(stage, leasesOf(stage)),
    request: (facts, batch) => ({
      success: listOf(TXN_OPS, (i) => {
        const n = batch * TXN_OPS + i;
        const { data, prefix } = facts;
        return putOp({ key: data.key(prefix, n), value: data.value(n), lease: ownLease(facts, n) });
      }),
    }),
    // The later rows run beside the scene's number of leases.
    after: (stage) =>
      repeat(leasesOf(stage), (n) =>
        call(stage.direct, leaseService.leaseRevoke, { ID: ownLease(stage, n) }),
      ),
  }),
];

const nameOf = ({ data, prefix }: Facts, n: number): Buffer => data.key(prefix, n);
const holder = (facts: Facts, n: number): { name: Buffer; lease: bigint } => ({
  name: nameOf(facts, n),
  lease: sceneLease(facts, n),
});
const heldKey = (facts: Facts, n: number): Buffer =>
  bytes(`${nameOf(facts, n).toString()}/${sceneLease(facts, n).toString(16)}`);
const leaderOf = (facts: Facts, n: number): LeaderKey => ({
  ...holder(facts, n),
  key: heldKey(facts, n),
  rev: facts.found[n] ?? 0n,
});

/** Each of these requests makes several others inside the server. */
const count = (facts: Facts): number => callsOf(facts) / 2;

const campaignAll = (stage: Stage): Promise<void> =>
  repeat(count(stage), async (n) => {
    const { leader } = await call(stage.direct, electionService.campaign, holder(stage, n));
    stage.found[n] = leader?.rev ?? 0n;
  });

const locksAndElections = [
  row(lockService.lock, {
    scene: SCENE,
    count,
    request: holder,
    isRight: ({ key }) => key.length > 0,
  }),
  row(lockService.lock, {
    variant: 'many clients want one lock',
    scene: SCENE,
    count: ({ size }) => size / 250,
    request: (facts, n) => ({ name: nameOf(facts, 0), lease: sceneLease(facts, n) }),
    drive: (_, api, requests) =>
      repeat(requests.length, async (n) => {
        const { key } = await call(api, lockService.lock, requests[n]);
        await call(api, lockService.unlock, { key });
      }),
  }),
  row(lockService.unlock, {
    scene: SCENE,
    count,
    before: campaignAll,
    request: (facts, n) => ({ key: heldKey(facts, n) }),
  }),
  row(electionService.campaign, {
    scene: SCENE,
    count,
    request: (facts, n) => ({ ...holder(facts, n), value: facts.data.value(n) }),
    isRight: ({ leader }) => leader !== undefined,
  }),
  row(electionService.proclaim, {
    scene: SCENE,
    count,
    before: campaignAll,
    request: (facts, n) => ({ leader: leaderOf(facts, n), value: facts.data.value(n) }),
  }),
  row(electionService.leader, {
    scene: SCENE,
    count,
    before: campaignAll,
    request: (facts, n) => ({ name: nameOf(facts, n) }),
    isRight: ({ kv }) => kv !== undefined,
  }),
  row(electionService.observe, {
    scene: SCENE,
    count: (facts) => count(facts) / 5,
    before: campaignAll,
    request: (facts, n) => ({ name: nameOf(facts, n) }),
    drive: (stage, api, requests) =>
      repeat(requests.length, async (n) => {
        const seen = new Tally();
        const stream = api.open(electionService.observe, () => {
          seen.add(1);
        });
        stream.send(requests[n] ?? { name: bytes('') });
        await seen.reach(1, stream.ended);
        await call(stage.direct, electionService.proclaim, { leader: leaderOf(stage, n) });
        await seen.reach(2, stream.ended);
      }),
  }),
  row(electionService.resign, {
    scene: SCENE,
    count,
    before: campaignAll,
    request: (facts, n) => ({ leader: leaderOf(facts, n) }),
  }),
];

export const leaseRows: readonly MethodRow[] = [...leases, ...locksAndElections];
