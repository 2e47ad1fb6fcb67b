/** The advice for a cluster that `kvutl cluster init` has made. A change of its members by hand would leave its folder out of date. */
import type { Cluster } from './cluster.js';
import type { Finding } from './finding.js';

const INSTALL = 'run `kvutl cluster apply DIR`';
const REPLACE =
  "run `kvutl cluster replace DIR NAME=HOST` with the cluster's folder, and then run `kvutl cluster apply DIR --set-aside-data`";
const IF_HUNG = 'If its process hangs, run `kvutl cluster restart DIR NAME`';
const START = 'Start it with `kvutl cluster start DIR NAME`';

const ADVICE = {
  repairable: `${START}, even if its data are lost: autopilot then repairs it. ${IF_HUNG}. If its machine is lost, ${REPLACE}.`,
  down: `${START}. ${IF_HUNG}. Only if its data or its machine are lost, ${REPLACE}.`,
  failing: `Check its disk, which is probably failing. Then stop the member, ${REPLACE}.`,
  notStarted: `To start it, ${INSTALL} with the cluster's folder. If it was added by mistake, run \`kvutl cluster remove DIR NAME\` with the cluster's folder.`,
  unlisted: `The cluster does not list this member, as after a forced recovery, so do not start it on its old data. To bring it back, ${REPLACE}.`,
  unverified:
    "Run `kvutl snapshot verify DIR` with the cluster's folder every day, on a machine that can reach the backup.",
  noBackup: `Run \`kvutl cluster set DIR backup-dir=URL\` with the cluster's folder. Then ${INSTALL}.`,
};

export const GROW_IN_FOLDER: string = `run \`kvutl cluster add DIR NAME=HOST\` with the cluster's folder, and then ${INSTALL}`;

/** Returns the fields that replace the usual remedy of a finding, or none for a cluster without a folder. */
export function remedyInFolder(
  { facts }: Cluster,
  problem:
    'repairable' | 'down' | 'failing' | 'notStarted' | 'unlisted' | 'unverified' | 'noBackup',
): Pick<Finding, 'advice' | 'steps'> | undefined {
  return facts.hasClusterFolder === true ? { advice: ADVICE[problem], steps: [] } : undefined;
}
