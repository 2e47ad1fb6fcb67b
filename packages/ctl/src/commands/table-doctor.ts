/** The entry of `doctor` in the table of commands. */
import type { FlagSpec } from '@kv/cli';
import type { CommandEntry } from '../context.js';
import { CLUSTER_MAINTENANCE } from './table-parts.js';

function duration(name: string, seconds: bigint, usage: string): FlagSpec {
  return { name, type: 'duration', default: seconds * 1_000_000_000n, usage };
}

export const doctorCommand: CommandEntry = {
  use: 'doctor',
  short: 'Examines the cluster, and prints each problem with its remedy',
  long: 'Examines every member of the cluster, and prints each problem with its evidence and its remedy. It changes nothing.\n\nThe exit code is 0 without a warning, 6 after a warning, 7 after a critical finding, and 2 if no member could be examined.',
  group: CLUSTER_MAINTENANCE,
  flags: [
    {
      name: 'ignore',
      type: 'strings',
      default: [],
      usage: 'IDs of findings to leave out of the report and the exit code',
    },
    duration('max-backup-age', 600n, 'Warn if the newest restore point is older than this'),
    duration(
      'max-verification-age',
      172_800n,
      'Warn if the last restore verification is older than this',
    ),
    duration(
      'sample-interval',
      1n,
      'Time between the two samples that show lagging members and slow watchers',
    ),
  ],
  load: async () => (await import('../doctor/doctor.js')).doctor,
};
