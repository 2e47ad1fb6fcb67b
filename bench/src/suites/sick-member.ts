/** What an unchanged etcd client loses while one member is sick, or during a planned change. */
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import type { FigureRow } from '../figures.js';
import { REACTION_ROWS } from '../member-metrics.js';
import { playScenario, type Figures } from '../sick-member/round.js';
import type { Scenario } from '../sick-member/scenarios.js';
import type { ControlPlaneSetting } from './control-plane.js';

/** What one second of `--seconds` stands for. By default a fault lasts 12 s. */
const FAULT_MS_PER_SECOND = 8000;

/** Most of these figures should be zero, so a ratio would say nothing. */
const ROWS: readonly FigureRow<keyof Figures>[] = [
  ['failedPercent', 'failed requests', '%', 'neither'],
  ['gapMs', 'longest time without a write', 'ms', 'neither'],
  ['writeP90Ms', 'p90 of writes', 'ms', 'neither'],
  ['settledP90Ms', 'p90 of writes from 2 to 4 s', 'ms', 'neither'],
  ['sessionsLost', 'lost', 'sessions', 'neither'],
  ['watchLagMs', 'longest lag of a watch', 'ms', 'neither'],
  ['elections', 'elections', 'terms', 'neither'],
  ...REACTION_ROWS,
];

export function compareSickMembers(
  [name, scenario]: readonly [string, Scenario],
  isSecure: boolean,
  { options, daemonOf, say }: ControlPlaneSetting,
): Promise<Comparison[]> {
  const plan = {
    members: options.voters,
    isSecure,
    faultMs: options.seconds * FAULT_MS_PER_SECOND,
  };
  return runContest({
    section: `${name}, ${plan.members} members${isSecure ? ', TLS and users' : ''}`,
    rows: ROWS,
    headline: 'failedPercent',
    options,
    withoutEtcd: options.withoutEtcd,
    say,
    measure: (contender) => playScenario(scenario, daemonOf(contender), plan),
  });
}
