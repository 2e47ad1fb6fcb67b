/** Gives the writes of the model of disasters keys, and checks the plan that `kvctl salvage` makes of an old disk. */
import { findLostWrites, type History, type Version } from '@kv/ctl/lost-writes';
import { check } from './disaster-operator.js';
import { positionOf, writesOf, type Log, type Site } from './disaster-site.js';

/** Few keys, so that both histories often change the same. */
const keyOf = (write: number): string => `k${write % 7}`;

const lastOfEach = (versions: readonly Version[]): Map<string, Version> =>
  new Map(versions.map((version) => [version.key, version]));

/** A restore and a forced start compact the history up to their skip. */
function historyOf({ revisions }: Site, log: Log): History {
  const skipped = log.entries.findLastIndex(({ skip = 0 }) => skip > 0) + 1;
  const oldest = BigInt(positionOf(log, skipped).revision);
  const all = writesOf(log).map((write) => ({
    key: keyOf(write),
    revision: BigInt(revisions.get(write) ?? 0),
    content: { value: String(write), lease: 0n },
  }));
  return {
    oldest,
    revision: BigInt(positionOf(log).revision),
    beginsAtSkip: oldest > 1n,
    versions: [
      ...lastOfEach(all.filter(({ revision }) => revision <= oldest)).values(),
      ...all.filter(({ revision }) => revision > oldest),
    ],
  };
}

/** Returns what has become of each key whose last write on the `old` disk was acknowledged, and is one that the cluster lacks. */
export function checkSalvage(
  site: Site,
  old: Log,
  cluster: Log,
  recordedFork: number | undefined,
): ('written back' | 'conflict')[] {
  const [ofOld, ofCluster] = [writesOf(old), writesOf(cluster)];
  const evidence = { recordedFork: recordedFork === undefined ? undefined : BigInt(recordedFork) };
  const { steps } = findLostWrites(historyOf(site, old), historyOf(site, cluster), evidence);
  const changed = ofCluster.filter((write) => !ofOld.includes(write)).map(keyOf);
  check(
    steps.every(({ key, conflict }) => conflict !== undefined || !changed.includes(key)),
    'a key that the new history has changed is not overwritten without a choice',
  );
  const last = new Map(ofOld.map((write) => [keyOf(write), write]));
  return [...last]
    .filter(([, write]) => site.ledger.has(write) && !ofCluster.includes(write))
    .map(([key, write]) => {
      const step = steps.find((each) => each.key === key);
      check(
        step?.after?.value === String(write),
        'a lost key gets its last value, or is listed as a conflict',
      );
      return step.conflict === undefined ? 'written back' : 'conflict';
    });
}
