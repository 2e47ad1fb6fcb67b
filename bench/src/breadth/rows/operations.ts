/** The rows of the services for operators: Maintenance, Cluster and Health. */
import {
  AlarmRequest_AlarmAction as Action,
  AlarmType,
  clusterService as cluster,
  DowngradeRequest_DowngradeAction as Downgrade,
  healthService,
  maintenanceService as maintenance,
} from '@kv/proto';
import { eventually } from '@kv/harness';
import { call } from '../api.js';
import { VALUE_BYTES } from '../data.js';
import { row, type MethodRow } from '../method-rows.js';
import { callsOf, type Facts, type Stage } from '../stage.js';
import { Tally } from '../tally.js';

const CHANGES = 20;
const FORMER_VERSION = '3.6';
const SCENE = 'empty';

const findMember = ({ member, found }: Stage): Promise<unknown> =>
  Promise.resolve((found[0] = member.id));
const foundId = ({ found }: Facts): bigint => found[0] ?? 0n;

export const removeLearner = (stage: Stage): Promise<unknown> =>
  call(stage.direct, cluster.memberRemove, { ID: foundId(stage) });

export async function addLearner({ direct, unusedPeerUrl, found }: Stage): Promise<void> {
  const { member } = await call(direct, cluster.memberAdd, {
    peerURLs: [unusedPeerUrl()],
    isLearner: true,
  });
  found[0] = member?.ID ?? 0n;
}

async function startLearner(stage: Stage): Promise<void> {
  const learner = await stage.cluster.add({ ...stage.spare, isLearner: true });
  stage.found[0] = learner.id;
}

const maintenanceRows = [
  row(maintenance.status, { scene: 'reads', isRight: ({ leader }) => leader !== 0n }),
  ...(['reads', 'versions'] as const).flatMap((store) => {
    const whole = {
      variant: store === 'reads' ? 'many keys' : 'many versions',
      scene: store,
      count: 2,
      inFlight: 1,
    };
    return [row(maintenance.hash, whole), row(maintenance.hashKV, whole)];
  }),
  row(maintenance.hashKV, {
    variant: 'at an old revision',
    scene: 'reads',
    count: 2,
    inFlight: 1,
    request: ({ oldRevision }) => ({ revision: oldRevision }),
  }),
  row(maintenance.snapshot, {
    scene: 'reads',
    count: 1,
    isRight: (_, { size }, all) =>
      all.reduce((sum, { blob }) => sum + blob.length, 0) > size * VALUE_BYTES,
  }),
  row(maintenance.defragment, { scene: 'reads', count: 1 }),
  row(maintenance.alarm, {
    variant: 'listing',
    scene: SCENE,
    isRight: ({ alarms }) => alarms.length === 0,
  }),
  row(maintenance.alarm, {
    variant: 'raising and disarming',
    scene: SCENE,
    count: 2 * CHANGES,
    inFlight: 1,
    before: findMember,
    request: (facts, n) => ({
      action: n % 2 === 0 ? Action.ACTIVATE : Action.DEACTIVATE,
      memberID: foundId(facts),
      alarm: n % 4 < 2 ? AlarmType.NOSPACE : AlarmType.CORRUPT,
    }),
    isRight: ({ alarms }) => alarms.length === 1,
  }),
  row(maintenance.downgrade, {
    variant: 'validating',
    scene: SCENE,
    count: (facts) => callsOf(facts) / 4,
    request: () => ({ action: Downgrade.VALIDATE, version: FORMER_VERSION }),
  }),
  row(maintenance.downgrade, {
    variant: 'enabling and canceling',
    scene: SCENE,
    isAlone: true,
    count: 2,
    inFlight: 1,
    request: (_, n) =>
      n === 0
        ? { action: Downgrade.ENABLE, version: FORMER_VERSION }
        : { action: Downgrade.CANCEL },
  }),
  row(maintenance.moveLeader, {
    scene: SCENE,
    isAlone: true,
    count: CHANGES,
    before: async (stage) => {
      await startLearner(stage);
      await stage.cluster.promote(stage.cluster.member(1));
    },
    request: (facts) => ({ targetID: foundId(facts) }),
    afterEach: (stage) => stage.cluster.lead(stage.member),
  }),
];

const clusterRows = [
  ...[true, false].map((linearizable) =>
    row(cluster.memberList, {
      variant: linearizable ? 'linearizable' : 'serializable',
      scene: SCENE,
      request: () => ({ linearizable }),
      isRight: ({ members }) => members.length === 1,
    }),
  ),
  row(cluster.memberAdd, {
    scene: SCENE,
    count: CHANGES,
    request: ({ unusedPeerUrl }) => ({ peerURLs: [unusedPeerUrl()], isLearner: true }),
    afterEach: ({ direct }, _, { member }) =>
      call(direct, cluster.memberRemove, { ID: member?.ID ?? 0n }),
  }),
  row(cluster.memberRemove, {
    scene: SCENE,
    count: CHANGES,
    beforeEach: addLearner,
    request: (facts) => ({ ID: foundId(facts) }),
    isRight: ({ members }) => members.length === 1,
  }),
  row(cluster.memberUpdate, {
    scene: SCENE,
    count: CHANGES,
    inFlight: 1,
    before: addLearner,
    request: (facts) => ({ ID: foundId(facts), peerURLs: [facts.unusedPeerUrl()] }),
    after: removeLearner,
  }),
  row(cluster.memberPromote, {
    scene: SCENE,
    isAlone: true,
    count: 1,
    before: startLearner,
    request: (facts) => ({ ID: foundId(facts) }),
    // The leader refuses until it knows that the learner has caught up.
    drive: async (_, api, [request]) => {
      await eventually(() => call(api, cluster.memberPromote, request));
    },
  }),
];

const healthRows = [
  row(healthService.check, { scene: SCENE }),
  row(healthService.list, { scene: SCENE }),
  row(healthService.watch, {
    scene: SCENE,
    count: (facts) => callsOf(facts) / 4,
    request: () => ({ service: 'etcdserverpb.KV' }),
    drive: async (_, api, requests) => {
      const seen = new Tally();
      const ends = requests.map((request) => {
        const stream = api.open(healthService.watch, () => {
          seen.add(1);
        });
        stream.send(request);
        return stream.ended;
      });
      await seen.reach(requests.length, Promise.race(ends));
    },
  }),
];

export const operationRows: readonly MethodRow[] = [
  ...maintenanceRows,
  ...clusterRows,
  ...healthRows,
];
