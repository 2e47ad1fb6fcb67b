/** Restores from the backup folder. The model judges the point that kvutl says it chose, and a real member shows what the result holds. */
import type { InitialMember } from '@kv/member';
import type { BackupHistory } from '../model/backup-history.js';
import { keysOf, revisionOf } from '../model/state.js';
import { Timeline, type Point } from '../model/timeline.js';
import { demand } from '../violation.js';
import { Cluster } from '../world/cluster.js';
import type { CommandResult } from '../world/defect.js';
import { LONE_MEMBER } from '../world/settings.js';
import type { World } from '../world/world.js';
import { HARM } from './backup-folder.js';
import { demandCause, kvutl, leavingAlone, runOffline } from './commands.js';
import type { Scene, Step } from './scene.js';
import { awaitBackup, writeSome } from './traffic.js';

type Query =
  | { readonly by: 'newest' }
  | { readonly by: 'revision' | 'entry' | 'time'; readonly value: number };

interface Request {
  /** Undefined: no `--history` is given. */
  readonly history: BackupHistory | undefined;
  readonly query: Query;
}

interface Restored {
  readonly dataDir: string;
  readonly history: BackupHistory;
  readonly entry: number;
  readonly point: Point;
}

const CAUSE = new RegExp(`${HARM.source}|not in the backup|is ambiguous|cannot tell`);
/** Time enough for a member to hear from both of its peers several times. */
const EXIT_MS = 15_000;
const REQUESTS_MAX = 4;

function chooseQuery({ chance }: World, history: BackupHistory): Query {
  const { points } = history.timeline;
  const by = chance.pick([
    'newest',
    'newest',
    'revision',
    'entry',
    'time',
    'time',
    'time',
  ] as const);
  switch (by) {
    case 'newest':
      return { by };
    case 'revision':
      return { by, value: revisionOf(chance.pick(points).state) + chance.below(2) };
    case 'entry':
      return { by, value: chance.between(1, history.newestEntry + 1) };
    case 'time': {
      // Just before a write, and just after it must be included, are the times at which a mistake shows.
      const atRisk = history.writesBeforeChanges();
      const { beganMs } = chance.pick(atRisk.length > 0 && chance.happens(0.6) ? atRisk : points);
      const afterMs = chance.pick([-1, 1001, 1001, chance.between(-1000, 5000)]);
      const errorMs = chance.happens(0.3) ? chance.pick(history.files).author.clockErrorMs : 0;
      return { by, value: Math.round(beganMs + afterMs + errorMs) };
    }
  }
}

function chooseRequest(world: World): Request {
  const { histories } = world.folder.model;
  if (histories.length === 0) return { history: undefined, query: { by: 'newest' } };
  const history = world.chance.pick(histories);
  const isNamed = world.chance.happens(histories.length > 1 ? 0.8 : 0.2);
  return { history: isNamed ? history : undefined, query: chooseQuery(world, history) };
}

function argumentsOf({ history, query }: Request): readonly string[] {
  const named = history === undefined ? [] : ['--history', history.id];
  if (query.by === 'newest') return named;
  const { by, value } = query;
  const at = {
    revision: String(value),
    entry: `entry:${value}`,
    time: new Date(value).toISOString(),
  };
  return [...named, '--at', at[by]];
}

/** Whether the files of the history leave no doubt that the point can be restored. */
function offers(history: BackupHistory, query: Query): boolean {
  switch (query.by) {
    case 'newest':
      return history.canRestoreNewest;
    case 'revision':
      return history.hasRevision(query.value);
    case 'entry':
      return history.restorableEntries().includes(query.value);
    case 'time':
      return history.mustRestoreTime(query.value);
  }
}

/** Whether `other` answers the query with different data. What it shares with `timeline` from before a fork is not ambiguous. */
function contradicts(
  other: BackupHistory,
  query: Query,
  timeline: Timeline,
  point: Point,
): boolean {
  if (!offers(other, query)) return false;
  switch (query.by) {
    case 'newest':
      return !timeline.points.includes(other.timeline.at(other.newestEntry));
    case 'revision':
      return other.timeline.newest.state.revisions[query.value - 1] !== keysOf(point.state);
    case 'entry':
      return other.timeline.at(query.value).state !== point.state;
    case 'time':
      return !other.timeline.isStateOf(point, query.value);
  }
}

/** Checks the line in which kvutl says what it chose against the request. */
function judgeChoice(
  { folder }: World,
  { history: named, query }: Request,
  { stderr }: CommandResult,
): Omit<Restored, 'dataDir'> {
  const fields = [...stderr.matchAll(/chose a restore point\t(.*)/g)].at(-1)?.[1];
  demand(fields !== undefined, 'output', 'restore does not say which point it chose');
  const claim = JSON.parse(fields) as { history: string; entry: number; revision: number };
  const { entry } = claim;
  const history = folder.model.histories.find(({ id }) => id === claim.history);
  demand(history !== undefined && (named ?? history) === history, 'restore-point', 'wrong history');
  demand(
    history.restorableEntries().includes(entry),
    'undetected-damage',
    `entry ${entry} is lost`,
  );
  const { timeline } = history;
  const point = timeline.at(entry);
  const revision = revisionOf(point.state);
  demand(claim.revision === revision, 'output', `entry ${entry} has revision ${revision}`);
  const isReused = folder.model.histories.some((other) =>
    other.restorableEntries().some((each) => revisionOf(other.timeline.at(each).state) > revision),
  );
  demand(
    !isReused || stderr.includes('later revisions'),
    'output',
    'restore does not warn that revisions will be handed out again',
  );
  if (query.by === 'time') {
    const isRight = history.meaningsOf(query.value).some((ms) => timeline.isStateOf(point, ms));
    demand(isRight, 'restore-time', `entry ${entry} is not the state of that time`);
  } else {
    const wanted = query.by === 'newest' ? history.newestEntry : query.value;
    const isRight = query.by === 'revision' ? revision === wanted : point === timeline.at(wanted);
    demand(isRight, 'restore-point', `asked for ${query.by} ${wanted}, and got entry ${entry}`);
  }
  if (named === undefined) {
    const rival = folder.model.histories.find(
      (other) => other !== history && contradicts(other, query, timeline, point),
    );
    demand(rival === undefined, 'restore-point', `history ${rival?.id ?? ''} has that point too`);
  }
  return { history, entry, point };
}

/** Returns undefined if kvutl refuses, as it is entitled to. */
async function restoreMember(
  world: World,
  request: Request,
  { name, peerUrls }: InitialMember,
  founders: readonly InitialMember[],
): Promise<Restored | undefined> {
  const { folder } = world;
  const dataDir = world.newPath(name);
  const flags = [
    ...argumentsOf(request),
    ...world.keys.flags,
    // The model compares every revision of the restored history, which a bump would compact.
    '--bump-revision=0',
    `--data-dir=${dataDir}`,
    `--name=${name}`,
    `--initial-advertise-peer-urls=${peerUrls.join()}`,
    `--initial-cluster=${founders.map((each) => `${each.name}=${each.peerUrls.join()}`).join()}`,
  ];
  const result = await leavingAlone([folder.path], () =>
    runOffline(world, {
      name: `restore ${request.query.by === 'newest' ? 'the newest' : `by ${request.query.by}`}`,
      changes: [dataDir],
      run: () => kvutl(world, 'snapshot', 'restore', folder.path, ...flags),
    }),
  );
  if (result.code === 0) return { dataDir, ...judgeChoice(world, request, result) };
  const [only, ...others] =
    request.history === undefined ? folder.model.histories : [request.history];
  const isPlain = only !== undefined && others.length === 0 && offers(only, request.query);
  demand(!isPlain, 'needless-refusal', 'restore refuses a point that is in the backup');
  demandCause(result, CAUSE);
  return undefined;
}

/** Restores a point, and looks at it through a member that does not back up. A refusal is cheap, so it is followed by another request. */
export const restore: Step = async ({ world }) => {
  for (let left = REQUESTS_MAX; left > 0; left--) {
    const restored = await restoreMember(world, chooseRequest(world), LONE_MEMBER, [LONE_MEMBER]);
    if (restored === undefined) continue;
    const timeline = Timeline.startingWith(restored.point.state, world.time.nowMs);
    const cluster = new Cluster(world, timeline, { founders: [LONE_MEMBER], backsUp: false });
    cluster.add(LONE_MEMBER.name, restored.dataDir);
    await cluster.startAll();
    await cluster.stop();
    return;
  }
};

const samePointAs = ({ history, entry }: Restored): Request => ({
  history,
  query: { by: 'entry', value: entry },
});

/** Replaces a cluster by a restored one, which backs up to the same folder. The last of three members is restored while two run. */
export const recoverCluster: Step = async (scene) => {
  const { world } = scene;
  const { founders } = world.settings;
  const [founder, second, third] = founders;
  if (founder === undefined) return;
  const first = await restoreMember(world, chooseRequest(world), founder, founders);
  if (first === undefined) return;
  const dataDirs = new Map([[founder.name, first.dataDir]]);
  if (second !== undefined) {
    const restored = await restoreMember(world, samePointAs(first), second, founders);
    demand(restored !== undefined, 'needless-refusal', 'a point can be restored only once');
    dataDirs.set(second.name, restored.dataDir);
  }
  const old = scene.anyCluster();
  await old.kill();
  await scene.passDowntime();
  const cluster = new Cluster(world, Timeline.startingWith(first.point.state, world.time.nowMs));
  for (const [name, dataDir] of dataDirs) cluster.add(name, dataDir);
  await cluster.startAll();
  scene.replace(old, cluster);
  await writeSome(world, cluster);
  await awaitBackup(world, cluster);
  world.counts.count('recover a cluster', 'succeeded');
  if (third !== undefined) await restoreLateMember(scene, cluster, first, third);
};

/** A member that is restored from another point than its peers must either serve what they serve, or exit. */
async function restoreLateMember(
  { world }: Scene,
  cluster: Cluster,
  first: Restored,
  member: InitialMember,
): Promise<void> {
  const { chance, counts, folder, settings, time } = world;
  const newest: Request = { history: folder.model.histories.at(-1), query: { by: 'newest' } };
  for (const request of [chance.happens(0.6) ? newest : chooseRequest(world), samePointAs(first)]) {
    const restored = await restoreMember(world, request, member, settings.founders);
    if (restored === undefined) continue;
    const machine = cluster.add(member.name, restored.dataDir);
    const process = await cluster.start(machine);
    await time.passUntil(() => process.isReady || process.failure !== undefined, EXIT_MS);
    const isSame = restored.history === first.history && restored.entry === first.entry;
    if (isSame || process.failure === undefined) {
      await cluster.check();
      counts.count('start a member restored later', 'succeeded');
      return;
    }
    const { message } = process.failure;
    demand(message.includes('another state'), 'output', `${member.name} exits with: ${message}`);
    counts.count('start a member restored later', 'refused');
    await cluster.kill([machine]);
    cluster.machines.pop();
  }
}
