/** Reports members that have applied the same log with different results, as etcd and this store can during a takeover. */
import { everyMetrics, memberStep, stateOf, type Cluster, type Responder } from './cluster.js';
import type { Facts, Sample } from './facts.js';
import type { Notes } from './finding.js';

const ADVICE =
  'Do not remove a member or delete a data directory, and take over no further member: each side may hold acknowledged writes that the other lacks. Save a snapshot from each member, and follow "If members differ" in the guide "Migrate from etcd and back".';

/** The metrics show which program runs. Without them, only a version that this store never reports does. */
export function isEtcd({ endpoint, state }: Responder): boolean {
  return endpoint.now.metrics.value?.isEtcd ?? /^3\.[0-6]\./.test(state.version);
}

export function findDivergence(cluster: Cluster, notes: Notes): void {
  const { responders, facts } = cluster;
  const ours = responders.filter((each) => !isEtcd(each));
  const evidence = [
    ...responders
      .filter(isEtcd)
      .flatMap((etcd) => ours.flatMap((own) => differenceOf(etcd, own, facts, notes) ?? [])),
    ...everyMetrics(cluster, notes)
      .filter(({ metrics }) => metrics.hasDiverged === true)
      .map(({ label }) => `${label} reports it, and has the details in its log`),
  ];
  if (evidence.length === 0) return;
  notes.find({
    id: 'members-diverged',
    summary: 'Members have applied the same log with different results, so their data differ.',
    evidence,
    advice: ADVICE,
    steps: responders
      .filter(({ state }) => !state.isLearner)
      .map((member) =>
        memberStep(member, [
          'snapshot',
          'save',
          '--consistency=s',
          `diverged-${member.state.id}.db`,
        ]),
      ),
  });
}

function differenceOf(
  etcd: Responder,
  own: Responder,
  facts: Facts,
  notes: Notes,
): string | undefined {
  return (
    differenceAtRest(etcd, own, 'revision', (sample) => stateOf(sample)?.revision) ??
    differenceAtRest(etcd, own, 'auth revision', ({ metrics }) => metrics.value?.authRevision) ??
    hashDifference(etcd, own, facts, notes)
  );
}

/**
 * A member does not read a counter and its applied index at the same instant. So the counter must be the same in both samples, and the
 * member must have served a read, which shows that it is not stuck in the middle of an entry.
 */
function differenceAtRest(
  a: Responder,
  b: Responder,
  name: string,
  counterOf: (sample: Sample) => number | undefined,
): string | undefined {
  const [ofA, ofB] = [a, b].map(({ endpoint: { before, now, read } }) =>
    read.value === true && counterOf(before) === counterOf(now) ? counterOf(now) : undefined,
  );
  const index = a.state.appliedIndex;
  if (index !== b.state.appliedIndex || ofA === undefined || ofB === undefined) return undefined;
  if (ofA === ofB) return undefined;
  return `at log index ${index}, ${a.label} has the ${name} ${ofA}, and ${b.label} has ${ofB}`;
}

function hashDifference(
  a: Responder,
  b: Responder,
  { hashes = [] }: Facts,
  notes: Notes,
): string | undefined {
  const [ofA, ofB] = [a, b].map(({ label, state }) => {
    const hash = hashes.find(({ memberId }) => memberId === state.id)?.hash;
    if (hash?.failure !== undefined) notes.gap(`${label} gave no hash: ${hash.failure.reason}`);
    return hash?.value;
  });
  if (ofA === undefined || ofB === undefined || ofA.hash === ofB.hash) return undefined;
  if (ofA.compactRevision === ofB.compactRevision) {
    return `at revision ${ofA.revision}, ${a.label} has the hash ${ofA.hash}, and ${b.label} has ${ofB.hash}`;
  }
  notes.gap('a compaction has kept the hashes of the members from being compared');
  return undefined;
}
