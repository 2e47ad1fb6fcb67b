/** The rows of the services that etcd lacks. They have no ratio, and show only the growth. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, type Member } from '@kv/harness';
import { kvService } from '@kv/proto';
import { adminServices } from '@kv/proto/admin';
import { PromotionResponse_Phase as Phase } from '@kv/proto/promotion';
import type { KeyGrouping } from '@kv/proto/top';
import { call } from '../api.js';
import { bytes } from '../data.js';
import { Meter } from '../meter.js';
import { row, type MethodRow } from '../method-rows.js';
import { KEYS } from '../scenes.js';
import { callsOf, check, repeat, type Facts, type Stage } from '../stage.js';

const { features, follow, history, idempotency, identity, members, promotion, quotas, top } =
  adminServices;
const SCENE = 'empty';
const SWITCHED = { name: 'compression' };
const POLL_MS = 50;

const quotasOf = ({ size }: Facts): number => size / 250;
const quotaPrefix = ({ data, prefix }: Facts, n: number): { prefix: Buffer } => ({
  prefix: data.key(prefix, n),
});
const LIMITS = { maxBytes: 2n ** 32n, maxKeys: 2n ** 32n, maxBytesPerSecond: 2n ** 32n };
const setQuotas = (stage: Stage): Promise<void> =>
  repeat(quotasOf(stage), (n) =>
    call(stage.direct, quotas.set, { ...quotaPrefix(stage, n), ...LIMITS }),
  );
const deleteQuotas = (stage: Stage): Promise<void> =>
  repeat(quotasOf(stage), (n) => call(stage.direct, quotas.delete, quotaPrefix(stage, n)));

const grouping = (byKey: boolean): KeyGrouping => ({
  prefix: bytes(KEYS),
  depth: 1n,
  separator: bytes('/'),
  byKey,
});

const followers = new WeakMap<Stage, Member>();
function followerOf(stage: Stage): Member {
  const follower = followers.get(stage);
  if (follower === undefined) throw new Error('the follower has not been started');
  return follower;
}

/** The row measures a follower of the scene's member. */
const onFollower = {
  scene: 'reads',
  isAlone: true,
  before: async (stage: Stage) => {
    const args = [`--follow=${stage.member.clientUrl}`];
    const follower = await stage.cluster.prepare({ ...stage.spare, args });
    followers.set(stage, follower);
    await follower.start();
    await eventually(async () => {
      check((await follower.client.revision()) === stage.revision, 'the follower lags');
    });
  },
  target: (stage: Stage) => {
    const { clientUrl, process } = followerOf(stage);
    return { url: clientUrl, meter: new Meter(() => [process.pid]) };
  },
} as const;

export const adminRows: readonly MethodRow[] = [
  row(features.list, { scene: SCENE, isRight: (response) => response.features.length > 0 }),
  row(features.disable, {
    scene: SCENE,
    count: 10,
    request: () => SWITCHED,
    afterEach: ({ direct }) => call(direct, features.enable, SWITCHED),
  }),
  row(features.enable, {
    scene: SCENE,
    count: 10,
    beforeEach: ({ direct }) => call(direct, features.disable, SWITCHED),
    request: () => SWITCHED,
  }),
  row(history.changes, {
    scene: 'versions',
    count: 100,
    request: ({ data, revision }, n) => ({ key: data.key(KEYS, n), revision }),
    isRight: ({ changes }) => changes.length > 0,
  }),
  row(history.revisionAt, {
    scene: 'versions',
    before: ({ direct }) =>
      eventually(() => call(direct, history.revisionAt, { timeMs: BigInt(Date.now()) })),
    request: () => ({ timeMs: BigInt(Date.now()) }),
  }),
  row(idempotency.since, { scene: 'versions' }),
  row(identity.get, { scene: SCENE, isRight: (response) => response.identity !== '' }),
  row(members.membersStatus, {
    scene: SCENE,
    isRight: (response) => response.members.length === 1,
  }),
  row(quotas.set, {
    scene: 'versions',
    count: quotasOf,
    request: (facts, n) => ({ ...quotaPrefix(facts, n), ...LIMITS }),
    after: deleteQuotas,
  }),
  row(quotas.delete, {
    scene: 'versions',
    count: quotasOf,
    before: setQuotas,
    request: quotaPrefix,
  }),
  row(quotas.list, {
    scene: 'versions',
    count: 20,
    inFlight: 1,
    before: setQuotas,
    request: (facts, n) =>
      n % 2 === 0 ? { withHistory: true } : { ...quotaPrefix(facts, n), serializable: true },
    after: deleteQuotas,
  }),
  ...[false, true].map((byKey) =>
    row(top.space, {
      variant: byKey ? 'by key' : 'by prefix',
      scene: 'reads',
      count: 1,
      request: () => ({ grouping: grouping(byKey) }),
      isRight: ({ total }, { size }) => Number(total?.keys) === size,
    }),
  ),
  row(top.traffic, {
    variant: 'with the reads that it counts',
    scene: 'reads',
    count: 1,
    request: () => ({ grouping: grouping(true), durationMs: 300n }),
    drive: async (stage, api, [request]) => {
      const read = (n: number): Promise<unknown> =>
        call(stage.direct, kvService.range, { key: stage.data.key(KEYS, n) });
      await Promise.all([call(api, top.traffic, request), repeat(callsOf(stage), read)]);
    },
  }),
  row(follow.status, { ...onFollower, count: 200, isRight: ({ state }) => state !== '' }),
  row(follow.compare, {
    ...onFollower,
    count: 1,
    isRight: ({ difference }) => difference === undefined,
  }),
  row(promotion.advance, {
    ...onFollower,
    variant: 'after the loss of the source',
    count: 2,
    request: (_, n) => ({ bumpRevision: 1000n, continues: n > 0 }),
    drive: async ({ member }, api, [first, next]) => {
      await member.kill();
      let { phase } = await call(api, promotion.advance, first);
      while (phase !== Phase.PROMOTED) {
        await sleep(POLL_MS);
        ({ phase } = await call(api, promotion.advance, next));
      }
    },
  }),
];
