/** The commands for a follower (`etcd --follow`). See `table.ts`. */
import { BUMP_STEP } from '@kv/base/revision-bump';
import type { CommandEntry } from '../context.js';
import { bool, CLUSTER_MAINTENANCE } from './table-parts.js';

export const trialCommand: CommandEntry = {
  use: 'trial [options]',
  short: 'Reports how a follower compares with the cluster that it follows',
  long: 'Reports how the follower in --endpoints compares with the cluster that it follows, what a takeover would meet, and what a trial does not test.\n\nThe exit code is 0 if both store the same, 6 if the trial is incomplete, and 7 after a difference.',
  group: CLUSTER_MAINTENANCE,
  flags: [
    bool(
      'compare',
      'First compare the hashes at the present revision. One member of the source applies no writes while it scans its store',
    ),
  ],
  load: async () => (await import('./trial.js')).trial,
};

export const promoteCommand: CommandEntry = {
  use: 'promote [options]',
  short: 'Turns a follower into a cluster that accepts writes',
  long: 'Turns the follower in --endpoints into a cluster that accepts writes. Stop the clients first. The command says when to stop the members of the source, and completes when none of them answers. It is safe to interrupt it and to run it again.\n\nTo make a learner a voter, use "member promote" instead.',
  group: CLUSTER_MAINTENANCE,
  flags: [
    bool(
      'source-lost',
      'Promote after a disaster. Writes that the follower has not received are lost, and its history is compacted',
    ),
    {
      name: 'bump-revision',
      type: 'uint',
      default: BigInt(BUMP_STEP),
      usage:
        'With --source-lost, the number of revisions to skip. If the flag is not set, the default is added as often as it takes to pass the source',
    },
    bool('yes', 'With --source-lost, go on without asking', 'y'),
  ],
  load: async () => (await import('./promote.js')).promote,
};
