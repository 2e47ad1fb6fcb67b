/** The traffic of a Kubernetes cluster. Every round has a new store, and only one side runs at a time. */
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import type { Contender } from '../contenders.js';
import { runRound } from '../kubernetes/round.js';
import type { Plan } from '../kubernetes/round.js';
import { kubernetesRows } from '../kubernetes/rows.js';
import { nodesFor } from '../kubernetes/write-mix.js';
import type { Values } from '../kubernetes/write-mix.js';
import type { Options } from '../options.js';
import { figure } from '../report.js';
import type { Side } from '../side.js';

export interface KubernetesSetting {
  readonly options: Options;
  readonly isTls: boolean;
  readonly values: Values;
  /** Returns a side with an empty store that has not been started. */
  readonly open: (contender: Contender, flags: readonly string[]) => Side;
  readonly say: (line: string) => void;
}

/** What one second of `--seconds` stands for. By default, a member is warm after a minute, and the history has five minutes. */
const SECONDS = { steady: 10, warmUp: 30, history: 200 };

/** Saturation makes the writes that the steady phases leave to be made until the history is complete. */
export function planOf(
  { pods, rate, seconds }: Pick<Options, 'pods' | 'rate' | 'seconds'>,
  values: Values,
): Plan {
  return {
    pods,
    values,
    steadyPerSecond: rate,
    steadySeconds: seconds * SECONDS.steady,
    warmUpSeconds: seconds * SECONDS.warmUp,
    saturationWrites: Math.ceil(
      rate * seconds * (SECONDS.history - 2 * SECONDS.steady - SECONDS.warmUp),
    ),
  };
}

export async function compareKubernetes({
  options,
  isTls,
  values,
  open,
  say,
}: KubernetesSetting): Promise<{ readonly rows: Comparison[]; readonly note: string }> {
  const { pods, members, seconds } = options;
  const plan = planOf(options, values);
  const cluster = members === 1 ? 'one member' : 'three members';
  const section = `Kubernetes, ${figure(pods)} ${values} pods, ${cluster}${isTls ? ', TLS' : ''}`;
  const total = { events: 0, expired: 0, listed: 0 };
  const rows = await runContest({
    section,
    rows: kubernetesRows(`${figure((seconds * SECONDS.history) / 60)} minutes`),
    headline: 'warmMicros',
    options,
    say,
    measure: async (contender, round) => {
      await using side = open(contender, contender === 'etcd' ? [] : ['--compression']);
      const own = { ...plan, hasMainThread: contender !== 'etcd' };
      const { figures, checked } = await runRound(side, own, round + 1);
      for (const count of ['events', 'expired', 'listed'] as const) total[count] += checked[count];
      return figures;
    },
  });
  const note =
    `${section}: ${figure(nodesFor(pods))} nodes, ours with --compression, a steady rate of ${figure(plan.steadyPerSecond)} writes/s, ${figure(plan.saturationWrites)} writes at saturation; ` +
    `checked ${figure(total.events)} watch events, ${figure(total.listed)} listed objects and the expiry of ${figure(total.expired)} keys`;
  return { rows, note };
}
