/**
 * The start of a daemon, in five stages: inspect, decide, prepare, open and serve. This file alone fixes the order of the steps.
 *
 * What the data directory holds counts for more than the flags. A follower is here the copy that `--follow` keeps, not Raft's role, and
 * an embedded member is one with `isStandalone`.
 *
 * | The directory | Neither flag       | `--join`                  | `--follow`         | Embedded           |
 * | ------------- | ------------------ | ------------------------- | ------------------ | ------------------ |
 * | empty         | founds (1)         | joins as a learner (2)    | copies the source  | founds             |
 * | a member's    | restarts           | restarts (2)              | is refused (3)     | restarts, if alone |
 * | etcd's        | converts, restarts | converts, restarts (2)    | is refused         | is refused         |
 * | a follower's  | is refused         | is refused                | goes on following  | is refused         |
 *
 * 1. With `--initial-cluster-state=existing`, it takes the place that `member add` has made for it.
 * 2. A learner has itself promoted, and serves clients only as a voter. With `--join`, a member founds a cluster only if it has
 *    `--autopilot` and is listed in `--initial-cluster`.
 * 3. A follower that `kvctl promote` has made a cluster restarts, and ignores the flag.
 */
import { holdsEtcd, warnIfConverted } from './adopt-etcd.js';
import { checkRecipients } from './backup.js';
import { DataDirClaim } from './data-dir-claim.js';
import type { DataDirState } from './data-dir.js';
import { decide, type Plan } from './stages/decide.js';
import { answerProbes, closeSockets, hostOf, openSockets, type Host } from './stages/host.js';
import type { StartOptions } from './stages/options.js';
import { refuseCluster } from './standalone.js';
import * as inspect from './stages/inspect.js';
import * as open from './stages/open.js';
import * as prepare from './stages/prepare.js';
import * as serve from './stages/serve.js';

/** Resolves once clients are served, with the result of `beforeReady`, which is called just before that. */
export async function runStart<T>(
  options: StartOptions,
  beforeReady: (running: open.Running) => T,
): Promise<T> {
  // Stage 1: inspect. A directory or a port that is in use is reported before the data are touched.
  await checkRecipients(options.daemon);
  // If an earlier daemon of this process still has the directory open, the sockets come first, so that probes are answered meanwhile.
  const early = options.previousClosed === undefined ? inspect.readDirectory(options) : undefined;
  using claim = new DataDirClaim(options.member.dataDir, options.isStandalone === true);
  if (early !== undefined) claim.take();
  const sockets = await openSockets(options);
  let running: open.Running | undefined;
  let heldEtcd = false;
  try {
    const probes = answerProbes(options, sockets);
    if (early === undefined) await options.previousClosed;
    const found = early ?? inspect.readDirectory(options);
    inspect.logStart(options, found);
    heldEtcd = holdsEtcd(options.member.dataDir);

    // Stage 2: decide.
    const plan = decide(options, found);

    options.beforeWriting?.();
    // This reads the key files of `--auth-token`, so that a mistake in them stops the start while etcd's directory is still unchanged.
    const host = hostOf(options, sockets, probes);
    const prepared = await prepareStage(host, claim, found, plan);
    running = await openStage(host, prepared);
    return await serveStage(running, prepared, beforeReady);
  } catch (error) {
    if (heldEtcd) warnIfConverted(options);
    try {
      if (running !== undefined) await open.closeMember(running);
    } finally {
      // The listeners close last, so that they answer probes for as long as the member takes to close.
      await closeSockets(sockets);
    }
    throw error;
  }
}

/** Stage 3: prepare. Afterwards the directory holds a member in our format, or has no WAL. */
async function prepareStage(
  host: Host,
  claim: DataDirClaim,
  found: DataDirState,
  firstPlan: Plan,
): Promise<prepare.Prepared> {
  const { follow } = firstPlan;
  // A mistake in a setting that only a later stage uses must stop the start before a takeover, a join or a founding.
  await prepare.checkLaterSettings(host);
  // Another member's data must be refused before anything converts them, and the label must precede this member's own.
  prepare.checkLabel(host, found);
  // Before it follows, a process without data must notice a cluster that takes it for a member.
  if (follow !== undefined) prepare.listenToPeers(host);
  // This fills an empty directory from a snapshot of the source, and refuses one that no follower has built.
  const following = follow && (await prepare.ensureFollowerStore(host, follow));
  claim.take();
  // This refuses the store of a second founding, and etcd's files if the member is embedded.
  prepare.refuseUnusableData(host, firstPlan);
  // etcd's files are converted, and the originals are kept beside the result. An interrupted takeover may have hidden the WAL from the
  // inspection, so the plan is computed again.
  const plan = decide(host.options, await prepare.takeOverEtcd(host, found));
  prepare.createDirectories(host);
  // A member that has data starts without its backup's mount. An empty one would misread the folder below it.
  await prepare.awaitBackup(host, plan);
  prepare.reportPhase(host, plan);
  const joiner = plan.join && (await prepare.loadJoiner(host, plan.join));
  const promoter = joiner ?? (await prepare.loadPromoter(host));
  if (follow === undefined) prepare.listenToPeers(host, promoter);
  const config = await prepare.discoverCluster(host, plan);
  // The peer port responds by now, so members that start together do not wait for each other here.
  const window = await prepare.refuseOldPeers(host, plan, config);
  const repair = await prepare.repairDamage(host, plan, config);
  return { plan, config, following, joiner, promoter, repair, window };
}

/** Stage 4: open. Afterwards the WAL holds the member's identity, but the member has sent no Raft message. */
async function openStage(host: Host, prepared: prepare.Prepared): Promise<open.Running> {
  const { plan, config } = prepared;
  // Without a WAL, the outcome also depends on the other members, so the state machine in `founding-and-repair` of `@kv/member` asks them.
  // It then founds the cluster (on a restored backup, if planned), has the joiner add a learner, asks for a repair, or refuses.
  const loaded = await open.loadMember(host, prepared);
  // Only the open store says who the other members are, and whether a follower has been promoted.
  if (plan.isStandalone) await refuseCluster(loaded.member, config.dataDir);
  if (plan.follow === undefined) await open.refuseFollower(loaded.member, config.dataDir);
  await open.refuseOldPeers(loaded.member, prepared);
  return open.connectMember(host, prepared, loaded);
}

/** Stage 5: serve. The member first takes part in its cluster, and then serves clients. */
async function serveStage<T>(
  running: open.Running,
  prepared: prepare.Prepared,
  beforeReady: (running: open.Running) => T,
): Promise<T> {
  const { plan } = prepared;
  serve.recordHolder(running, plan);
  // If the record of a join outlived the first acknowledgement, a member that lost its WAL could take the same ID again.
  await serve.removeJoinRecord(running);
  serve.removeInitialState(running);
  await serve.startMember(running, plan);
  const api = serve.buildClientApi(running, plan);
  serve.logListeners(running);
  // This needs a quorum. With `--join` or `--auto-promote`, it includes the promotion of a learner.
  const outcome = await serve.awaitReady(running, prepared);
  // A joining member has its store only now, and the store says whether access is restricted.
  await serve.protectCopy(running);
  const result = beforeReady(running);
  serve.admitClients(running, api, outcome);
  return result;
}
