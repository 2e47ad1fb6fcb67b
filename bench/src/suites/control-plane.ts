/** A real Kubernetes control plane on three members with production settings. Every round starts a new one, and only one runs at a time. */
import { portsFrom } from '@kv/harness/kubernetes';
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import type { Contender } from '../contenders.js';
import { etcdFlags, recipeFlags } from '../control-plane/recipe.js';
import { runRound } from '../control-plane/round.js';
import type { Figures, Plan } from '../control-plane/round.js';
import type { FigureRow } from '../figures.js';
import type { Options } from '../options.js';
import { figure } from '../report.js';

const PODS_PER_NODE = 6;
/** What one second of `--seconds` stands for. By default, the members idle for a minute, and two rollouts warm them up. */
const PER_SECOND = { idleSeconds: 40, tailSeconds: 2, warmUpRollouts: 4 / 3 };

const rowsFor = ({ idleSeconds }: Plan): readonly FigureRow<keyof Figures>[] => [
  ['startCpuSeconds', 'CPU until the control plane has started', 's'],
  ['deploymentCpuSeconds', 'CPU for the first deployment', 's'],
  ['newRolloutCpuSeconds', 'CPU for a rollout on new members', 's'],
  ['warmRolloutCpuSeconds', 'CPU for a rollout on warm members', 's'],
  ['idleCpuSeconds', `CPU in ${figure(idleSeconds)} idle seconds`, 's'],
  ['restartCpuSeconds', 'CPU for a restart of the API server', 's'],
  ['idleMiB', 'anonymous memory of a member after idling', 'MiB'],
  ['finalMiB', 'anonymous memory of a member at the end', 'MiB'],
  ['finalOwnMiB', 'the same without its child processes', 'MiB'],
  ['newRolloutSeconds', 'the rollout on new members takes', 's'],
  ['warmRolloutSeconds', 'the rollout on warm members takes', 's'],
  ['restartSeconds', 'the restart takes', 's'],
  ['newRolloutWrites', 'the rollout on new members makes', 'writes', 'neither'],
  ['warmRolloutWrites', 'the rollout on warm members makes', 'writes', 'neither'],
  ['idleWrites', 'the idle control plane makes', 'writes', 'neither'],
  ['failedStarts', 'the API server gave up starting', 'times', 'neither'],
];

export interface ControlPlaneSetting {
  readonly options: Options;
  readonly daemonOf: (contender: Contender) => {
    readonly executable: string;
    readonly flags: readonly string[];
  };
  readonly say: (line: string) => void;
}

export function compareControlPlanes({
  options,
  daemonOf,
  say,
}: ControlPlaneSetting): Promise<Comparison[]> {
  const { nodes, seconds } = options;
  const plan: Plan = {
    nodes,
    pods: nodes * PODS_PER_NODE,
    idleSeconds: seconds * PER_SECOND.idleSeconds,
    tailSeconds: seconds * PER_SECOND.tailSeconds,
    warmUpRollouts: Math.round(seconds * PER_SECOND.warmUpRollouts),
  };
  return runContest({
    section: `A real control plane, ${figure(nodes)} nodes, ${figure(plan.pods)} pods`,
    rows: rowsFor(plan),
    headline: 'idleCpuSeconds',
    options,
    withBare: true,
    say,
    measure: (contender) => {
      const { executable, flags } = daemonOf(contender);
      return runRound(plan, {
        ports: portsFrom(options.firstPort),
        program: executable,
        memberFlags: flags,
        recipe: contender === 'bare' ? etcdFlags : recipeFlags,
      });
    },
  });
}
