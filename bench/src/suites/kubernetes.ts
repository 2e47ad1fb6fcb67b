/** The traffic of a Kubernetes cluster. Every round has a new store, and only one side runs at a time. */
import type { Comparison } from '../comparison.js';
import { runRound } from '../kubernetes/round.js';
import type { Figures, Plan } from '../kubernetes/round.js';
import { rowsBesideBaseline, rowsBesideEtcd } from '../kubernetes/rows.js';
import { nodesFor } from '../kubernetes/write-mix.js';
import { loadAverage } from '../machine.js';
import type { Options } from '../options.js';
import { figure } from '../report.js';
import type { Side } from '../side.js';

export type Contender = 'ours' | 'etcd' | 'baseline';

export interface KubernetesSetting {
  readonly options: Options;
  readonly isTls: boolean;
  /** Returns a side with an empty store that has not been started. */
  readonly open: (contender: Contender) => Side;
  readonly say: (line: string) => void;
}

/** What one second of `--seconds` stands for. */
const SATURATION_WRITES = 20_000;
const STEADY_SECONDS = 4;

export async function compareKubernetes({
  options,
  isTls,
  open,
  say,
}: KubernetesSetting): Promise<{ readonly rows: Comparison[]; readonly note: string }> {
  const { pods, members, rounds, seconds, baseline } = options;
  const plan: Plan = {
    pods,
    saturationWrites: Math.ceil(seconds * SATURATION_WRITES),
    steadyPerSecond: options.rate,
    steadySeconds: seconds * STEADY_SECONDS,
  };
  const cluster = members === 1 ? 'one member' : 'three members';
  const section = `Kubernetes, ${figure(pods)} pods, ${cluster}${isTls ? ', TLS' : ''}`;
  const contenders: Contender[] = ['ours', 'etcd'];
  if (baseline !== undefined) contenders.push('baseline');
  const measured: Record<Contender, Figures[]> = { ours: [], etcd: [], baseline: [] };
  const total = { events: 0, expired: 0, listed: 0 };
  for (let round = 0; round < rounds; round += 1) {
    for (const contender of round % 2 === 0 ? contenders : contenders.toReversed()) {
      const load = loadAverage();
      await using side = open(contender);
      const own = { ...plan, skipsLargePages: contender === 'baseline' };
      const { figures, checked } = await runRound(side, own, round + 1).catch((cause: unknown) => {
        const message = cause instanceof Error ? cause.message : String(cause);
        throw new Error(`${contender}: ${message}`, { cause });
      });
      measured[contender].push(figures);
      for (const count of ['events', 'expired', 'listed'] as const) total[count] += checked[count];
      say(
        `${section}, round ${round + 1}, load average ${load}: ${contender} ${figure(figures.writesPerSecond)} writes/s, ${figure(figures.saturationMicros)} µs each`,
      );
    }
  }
  const { ours } = measured;
  const rows = rowsBesideEtcd({ section, members, ours, theirs: measured.etcd });
  if (baseline !== undefined) {
    const title = `${section}, beside the baseline`;
    rows.push(...rowsBesideBaseline({ section: title, members, ours, theirs: measured.baseline }));
  }
  const note =
    `${section}: ${figure(nodesFor(pods))} nodes, ours with --compression, ${figure(plan.saturationWrites)} writes at saturation, a steady rate of ${figure(plan.steadyPerSecond)} writes/s; ` +
    `checked ${figure(total.events)} watch events, ${figure(total.listed)} listed objects and the expiry of ${figure(total.expired)} keys`;
  return { rows, note };
}
