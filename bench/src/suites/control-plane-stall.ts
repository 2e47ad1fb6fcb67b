/** Whether the controllers of a real control plane keep their leaderships, with Kubernetes' lease times, while the leader's disk stalls. */
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import {
  checkAgreement,
  ControlPlane,
  deploy,
  portsFrom,
  type ControlPlaneOptions,
} from '@kv/harness/kubernetes';
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import { recipeFlags } from '../control-plane/recipe.js';
import { countReactions, REACTION_ROWS, type Reactions } from '../member-metrics.js';
import type { ControlPlaneSetting } from './control-plane.js';

/** What one second of `--seconds` stands for. By default the stall lasts a minute. */
const STALL_SECONDS_PER_SECOND = 40;
/** A controller gives up 10 s after the start of a renewal, which may have begun just before the stall ended. */
const AFTERMATH_MS = 12_000;
const NODES = 3;

type Figures = Reactions & Record<'lostLeaderships' | 'leaseErrors', number>;

async function stallLeader(
  side: Omit<ControlPlaneOptions, 'nodes'>,
  stallMs: number,
): Promise<Figures> {
  await using plane = await ControlPlane.start({
    ...side,
    recipe: recipeFlags,
    nodes: NODES,
    hasDiskFaults: true,
    hasDefaultLeases: true,
  });
  const { cluster, controllers } = plane;
  if (cluster === undefined) throw new Error('the control plane has no members of its own');
  const logs = (): string[] => controllers.map(({ logFile }) => readFileSync(logFile, 'utf8'));
  const leaseErrors = (): number =>
    logs()
      .join('\n')
      .match(/^E.* leaderelection\.go:/gm)?.length ?? 0;
  const errorsBefore = leaseErrors();
  const reactions = await countReactions(cluster.members);
  const { disk } = await cluster.leader();
  disk.stall();
  await delay(stallMs);
  disk.heal();
  await delay(AFTERMATH_MS);
  const lostLeaderships = logs().filter((log) =>
    /failed to renew lease|leaderelection lost/i.test(log),
  ).length;
  // A controller exits when it loses its lease, so this also fails if the search above has missed a loss.
  if (lostLeaderships === 0)
    await deploy(plane, { namespace: 'default', pods: 1, deployments: 1, version: 1 });
  await checkAgreement(cluster);
  return { ...(await reactions()), lostLeaderships, leaseErrors: leaseErrors() - errorsBefore };
}

export function compareStalledControlPlanes({
  options,
  daemonOf,
  say,
}: ControlPlaneSetting): Promise<Comparison[]> {
  const seconds = options.seconds * STALL_SECONDS_PER_SECOND;
  return runContest<keyof Figures>({
    section: `A real control plane while the leader's disk stalls for ${seconds} s`,
    rows: [
      ['lostLeaderships', 'lost their leadership', 'controllers of 2', 'neither'],
      ['leaseErrors', 'a request for their leases failed', 'times', 'neither'],
      ...REACTION_ROWS,
    ],
    headline: 'lostLeaderships',
    options,
    withoutEtcd: options.withoutEtcd,
    say,
    measure: (contender) => {
      const { executable, flags } = daemonOf(contender);
      return stallLeader(
        { ports: portsFrom(options.firstPort), program: executable, memberFlags: flags },
        seconds * 1000,
      );
    },
  });
}
