/** What a rolling restart costs the clients of three members, under Kubernetes' traffic. */
import type { Comparison } from '../comparison.js';
import { runContest, type Contender } from '../contenders.js';
import { runRestartRound, type RestartFigures } from '../kubernetes/restart-round.js';
import type { Options } from '../options.js';
import { figure } from '../report.js';
import type { Side } from '../side.js';
import { planOf } from './kubernetes.js';

export function compareRestarts(
  options: Options,
  open: (contender: Contender, flags: readonly string[]) => Side,
  say: (line: string) => void,
): Promise<Comparison[]> {
  const plan = planOf(options, options.values === 'both' ? 'real' : options.values);
  const first = `the first ${figure(plan.steadySeconds)} seconds after its return`;
  return runContest<keyof RestartFigures>({
    section: `One member of three restarts, ${figure(plan.pods)} ${plan.values} pods, ${figure(plan.steadyPerSecond)} writes/s, TLS`,
    rows: [
      ['warmP99Ms', 'before the restarts: p99 of writes', 'ms'],
      ['awayP99Ms', 'while a member stops and starts: p99 of writes', 'ms'],
      ['newP99Ms', `${first}: p99 of writes`, 'ms'],
      ['awaySeconds', 'a member stops and starts in', 's'],
      ['newFreeCores', `${first}: free`, 'cores', 'neither'],
    ],
    headline: 'newP99Ms',
    options,
    say,
    measure: async (contender, round) => {
      await using side = open(contender, contender === 'etcd' ? [] : ['--compression']);
      return await runRestartRound(side, plan, round + 1);
    },
  });
}
