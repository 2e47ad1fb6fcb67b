/** The measurements on a store that is loaded with objects. Each prints its figures, and rejects if the store has lost a write. */
import { setTimeout as delay } from 'node:timers/promises';
import { initialClusterArgs, Member } from '@kv/harness';
import { clusterService, maintenanceService, MemberAddRequest, StatusRequest } from '@kv/proto';
import { compact } from '../maintenance.js';
import { measuredOptions, startMeasured } from '../measured-member.js';
import { figure } from '../report.js';
import { RpcClient } from '../rpc-client.js';
import type { Side, SideOptions } from '../side.js';
import { quantile } from '../statistics.js';
import { KillCampaign } from './kills.js';
import { checkObjects, checkValues, everyNth } from './load.js';
import type { Objects } from './objects.js';
import { checksumSnapshot } from './snapshot.js';
import { SteadyWriter } from './writer.js';

export interface Scale {
  readonly side: Side;
  readonly options: SideOptions & { readonly firstPort: number };
  readonly objects: Objects;
  readonly perSecond: number;
  readonly say: (line: string) => void;
}

const MEBIBYTE = 1024 * 1024;
/** The number of objects that are read back after a restart or a join. */
const SAMPLES = 20_000;

const sampleOf = ({ count }: Objects): Iterable<number> =>
  everyNth(count, Math.ceil(count / SAMPLES));

export async function timed(work: () => Promise<unknown>): Promise<string> {
  const startedMs = performance.now();
  await work();
  return `${figure((performance.now() - startedMs) / 1000)} s`;
}

/** Writes steadily: first alone, then through a compaction, and then through a backup. */
export async function writeThroughMaintenance(
  { side, objects, perSecond, say }: Scale,
  seconds: number,
): Promise<void> {
  const writer = new SteadyWriter(side.url, objects, perSecond, 1);
  const during = async (what: string, work: () => Promise<unknown>): Promise<void> => {
    const [fromMs, before] = [performance.now(), writer.latenciesMs.length];
    const took = await timed(work);
    const [toMs, done] = [performance.now(), writer.latenciesMs.length - before];
    // The writes that were in flight at the end count too.
    await delay(1000);
    if (writer.failure !== undefined)
      throw new Error('a write has failed', { cause: writer.failure });
    const p99 = figure(quantile(writer.latenciesMs.slice(before), 0.99));
    say(`${what}: ${took}, ${figure((1000 * done) / (toMs - fromMs))} writes/s, p99 ${p99} ms`);
  };
  try {
    await during('writes alone', () => delay(seconds * 1000));
    await during('a compaction', () => compact(side));
    await during('a backup', async () => {
      say(`the backup has ${figure((await checksumSnapshot(side.url)) / MEBIBYTE)} MiB`);
    });
  } finally {
    writer.close();
  }
  await side.revision();
  await checkObjects(side.client, objects, writer.inFlight, writer.inFlight);
}

export async function restart({ side, objects, say }: Scale): Promise<void> {
  const stopping = await timed(() => side.stop());
  say(`stop: ${stopping}; start: ${await timed(() => side.start())}`);
  await checkObjects(side.client, objects, sampleOf(objects));
}

/** Kills the member under load at random times, of which every third comes soon after the start of a compaction. */
export async function killRepeatedly({ side, objects, say }: Scale, kills: number): Promise<void> {
  const campaign = await KillCampaign.begin(side);
  const startsMs: number[] = [];
  for (let kill = 1; kill <= kills; kill++) startsMs.push(await campaign.kill(kill % 3 === 0));
  const count = await campaign.finish();
  if (count !== objects.count)
    throw new Error(`the store has ${count} of ${objects.count} objects`);
  await checkValues(side.client, objects, sampleOf(objects));
  const starts = `${figure(Math.min(...startsMs) / 1000)} to ${figure(Math.max(...startsMs) / 1000)} s`;
  say(
    `${kills} kills lost none of ${figure(campaign.acknowledged)} acknowledged writes; start: ${starts}`,
  );
}

/** Adds a learner, and measures the time from its start until it has the leader's revision. */
export async function joinMember({ side, options, objects, say }: Scale): Promise<void> {
  const urlOf = (offset: number): string => `http://127.0.0.1:${options.firstPort + offset}`;
  await using learner = await Member.create({
    ...measuredOptions(options),
    name: 'm2',
    clientUrl: urlOf(2),
    peerUrl: urlOf(3),
  });
  learner.clusterArgs = initialClusterArgs([...side.members, learner], 'existing');
  await side.client.unary(
    clusterService.memberAdd,
    MemberAddRequest.create({ peerURLs: [learner.peerUrl], isLearner: true }),
  );
  const revision = await side.revision();
  let client: RpcClient | undefined;
  try {
    const took = await timed(async () => {
      await startMeasured(learner);
      const opened = (client = new RpcClient(learner.clientUrl));
      const status = (): Promise<bigint | undefined> =>
        opened
          .unary(maintenanceService.status, StatusRequest.create())
          .then(({ header }) => header?.revision);
      while (Number(await status()) < revision) await delay(100);
    });
    say(`a new member joins: ${took}`);
    if (client !== undefined) await checkObjects(client, objects, sampleOf(objects));
  } finally {
    client?.close();
  }
}
