/** What a search runs. Each variant is a list of arguments of `npm run sim`, so the line that repeats a failure runs exactly what failed. */
import { damageKinds, profileDefects } from '../../index.js';
import { SIMULATED_ENGINES } from '../engine-stores.js';
import { lifecycleDefects } from '../../lifecycle/defects.js';

export interface Campaign {
  readonly name: string;
  /** Campaigns of one simulator count the same events. An event was reached if any of them has reached it. */
  readonly simulator: string;
  /** The campaign's share of the search's time, relative to the others. */
  readonly weight: number;
  /** Each seed runs with each of these lists of arguments. */
  readonly variants: readonly (readonly string[])[];
}

const profiles = profileDefects.map(({ name }) => [`--profile=${name}`]);

const frequentFaults = [
  ['--fault=churn=500'],
  ['--fault=kill=700', '--fault=reject=700'],
  ['--fault=powerCutInWrite=500', '--fault=wallClock=300'],
  ...damageKinds.map((kind) => [`--fault=${kind}=1000`]),
];

const engines = SIMULATED_ENGINES.flatMap((engine) => [
  [`--engine=${engine}`],
  [`--engine=${engine}`, '--fault=powerCut=500'],
]);

const lifecycleProfiles = lifecycleDefects.map(({ name }) => ['--lifecycle', `--profile=${name}`]);

const alone = (name: string, weight = 1): Campaign => ({
  name,
  simulator: name,
  weight,
  variants: [[`--${name}`]],
});

export const campaigns: readonly Campaign[] = [
  alone('raft'),
  { name: 'clusters', simulator: 'clusters', weight: 3, variants: [[]] },
  { name: 'cluster profiles', simulator: 'clusters', weight: 4, variants: profiles },
  { name: 'frequent faults', simulator: 'clusters', weight: 2, variants: frequentFaults },
  { name: 'engines', simulator: 'clusters', weight: 1, variants: engines },
  { ...alone('autopilot', 3), simulator: 'clusters' },
  { ...alone('sickness'), simulator: 'clusters' },
  { ...alone('priorities'), simulator: 'clusters' },
  alone('retries'),
  alone('outcomes'),
  alone('quotas'),
  alone('following'),
  alone('founding'),
  alone('stalls'),
  alone('lifecycle', 2),
  { name: 'lifecycle profiles', simulator: 'lifecycle', weight: 1, variants: lifecycleProfiles },
];
