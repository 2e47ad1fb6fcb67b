/** Sums up what the machines and the backup know of the old cluster, for a recovery and for a restore. */
import { parseSupersessions, withSuccessors } from '@kv/backup';
import type { Draft } from '../folder/draft.js';
import type { Remains } from '../folder/new-history.js';
import { withoutRestore } from '../folder/prepared-restore.js';
import type { OldCluster, Surroundings } from '../folder/restore.js';
import type { Description } from '../model/description.js';
import type { Operator } from '../model/operator.js';
import type { Site } from '../plan/recovery.js';
import { gather, type Findings, type Reach } from './gather.js';

/** An outdated copy of the folder lacks the IDs of later restores and recoveries. Their records lead from its cluster to them. */
export function clusterIdsOf({ observation, sites, ranking, ownIds, records }: Findings): string[] {
  const labelled = sites.flatMap(({ disk }) =>
    disk?.label?.startsWith(`${observation.clusterId}/`) === true && !disk.isSetAside
      ? [disk.etcdId]
      : [],
  );
  const ids = withSuccessors([...ownIds, ...labelled], parseSupersessions(records.join(' ')));
  return [...ids].filter(
    (id) => id !== '' && ranking.all.some(({ candidate }) => candidate.copy.etcdId === id),
  );
}

/** `source` names the copy from which the new cluster begins. It may be of a cluster that the folder does not know. */
export function remainsOf(findings: Findings, source?: string): Remains {
  const copies = findings.ranking.all.map(({ candidate }) => candidate);
  const backedUpRevision = Math.max(
    0,
    ...copies.map(({ kind, copy }) => (kind === 'history' ? copy.highestRevision : 0)),
  );
  const clusterIds = clusterIdsOf(findings);
  const related = [
    ...findings.ownIds,
    ...clusterIds,
    copies.find(({ id }) => id === source)?.copy.etcdId,
  ];
  const revoked = [
    ...findings.sites.flatMap(({ installed }) => installed?.revoked ?? []),
    ...findings.revocations.flatMap(({ clusterId, serials }) =>
      related.includes(clusterId) ? serials : [],
    ),
  ];
  return {
    clusterIds,
    backedUpRevision,
    highestRevision: Math.max(backedUpRevision, ...copies.map(({ copy }) => copy.last.revision)),
    revoked: [...new Set(revoked)],
  };
}

function oldClusterOf(findings: Findings, present: Description): OldCluster {
  const old = withoutRestore(present);
  const dataIds = [...old.members, ...present.members].map(({ dataId }) => dataId);
  // A machine at the right address may be that of a drill, with nothing on it or with an earlier drill.
  const isOwn = ({ installed }: Site): boolean => dataIds.includes(installed?.dataId ?? '');
  const reached = findings.sites.filter(isOwn);
  return {
    remainsFor: (history) => remainsOf(findings, history),
    historiesIn: (target) =>
      findings.ranking.all.flatMap(({ candidate }) =>
        candidate.kind === 'history' &&
        findings.readers.get(candidate)?.some((reader) => reader.target === target) === true
          ? [candidate.copy]
          : [],
      ),
    wasSeen: reached.length > 0 || clusterIdsOf(findings).length > 0,
    running: reached.flatMap(({ member, installed }) =>
      installed?.isRunning ? [member.name] : [],
    ),
    unreached: findings.sites
      .filter(({ role }) => role !== 'new')
      .filter(({ member }) => !reached.some((each) => each.member.name === member.name))
      .map(({ member, place, machine }) => {
        const reason = machine.state === 'failed' ? machine.reason : 'it does not have this member';
        return `${member.name} on ${place}: ${reason}`;
      }),
  };
}

/** Gives `restore` the view of the machines and of the backup that `recover` has. */
export const surroundingsOf = (draft: Draft, reach: Reach, operator: Operator): Surroundings => ({
  operator,
  async examine(present, next) {
    const members = withoutRestore(present).members.map(
      (member) => next.members.find(({ name }) => name === member.name) ?? member,
    );
    const wanted = { members, without: [], target: next.backup?.target };
    return oldClusterOf(await gather(draft, present, wanted, reach), present);
  },
});
