/** Reports a member that runs but makes no progress. A member of this store judges that itself, and a failed read shows it for the others. */
import { hasWireText } from '@kv/proto/errors';
import type { Cluster, Responder } from './cluster.js';
import type { Health } from './facts.js';
import type { Notes } from './finding.js';
import { capitalized } from './text.js';

const DISK_ADVICE =
  'Look at the device under its data directory and its WAL, at the kernel log, and at other work on that disk. Do not delete its data: it catches up when the disk works again.';
const NETWORK_ADVICE =
  'Check that the other members run, and check the network and the firewall between the peer URLs, in both directions. Its /readyz says whether its links lose packets.';

const CAUSES: ReadonlyMap<string | undefined, string> = new Map([
  ['disk-slow', 'its disk is slow'],
  ['disk-stalled', 'its disk has stalled'],
  ['leader-unreachable', 'it cannot exchange messages with the leader'],
  ['isolated', 'it reaches no other member'],
  ['no-quorum', 'no member that it reaches has a working leader'],
]);

/** Returns the end of a sentence about the member, such as "is sick: its disk has stalled". A later release may have further causes. */
export function healthText({ state, cause }: Health): string {
  if (state === 'recovering' || cause === undefined) return `is ${state}`;
  return `is ${state}: ${CAUSES.get(cause) ?? cause}`;
}

/** Returns the member's own judgement as evidence for another finding, unless it is healthy. */
export function ownJudgement({ label, endpoint }: Responder): readonly string[] {
  const health = endpoint.now.metrics.value?.health;
  return health === undefined || health.state === 'healthy'
    ? []
    : [`${label} ${healthText(health)}`];
}

export function checkHealth(cluster: Cluster, responder: Responder, notes: Notes): void {
  const { label, state, endpoint } = responder;
  const { health, pendingSyncMs = 0, recentSyncMs = 0 } = endpoint.now.metrics.value ?? {};
  if (health === undefined || health.state === 'healthy') {
    checkRead(cluster, responder, notes);
    return;
  }
  const summary = `${capitalized(label)} ${healthText(health)}.`;
  const clients = health.isAside
    ? 'it sends its clients to the other members'
    : 'it keeps its clients';
  if (health.state === 'recovering') {
    const advice =
      'It counts as healthy once it has been well for a while. Its log says what was wrong.';
    notes.find({ id: 'member-recovering', summary, evidence: [clients], advice });
    return;
  }
  const isDisk = health.cause?.startsWith('disk-') === true;
  // The findings no-quorum and member-cut-off report such a member, with its judgement as evidence.
  if (!isDisk && !health.isAside && !(state.hasLeader && cluster.hasQuorum)) return;
  const waiting =
    pendingSyncMs > 0 ? `, and it has been waiting for its disk for ${pendingSyncMs} ms` : '';
  const hint =
    health.state === 'sick' && !health.isAside
      ? ' With --step-aside, such a member sends its clients to the others.'
      : '';
  notes.find({
    id: 'member-unhealthy',
    summary,
    evidence: [
      `it reports the cause ${health.cause ?? 'unknown'}`,
      ...(isDisk ? [`its recent WAL syncs took ${recentSyncMs} ms${waiting}`] : []),
      ...(health.state === 'degraded'
        ? ['it knows of no other member that does better (etcd gives no report)']
        : []),
      clients,
    ],
    advice: (isDisk ? DISK_ADVICE : NETWORK_ADVICE) + hint,
  });
}

function checkRead(
  { hasQuorum }: Cluster,
  { label, state, endpoint }: Responder,
  notes: Notes,
): void {
  const { failure } = endpoint.read;
  if (!hasQuorum || !state.hasLeader || failure === undefined) return;
  // A refusal, as by a learner or under an alarm, has a finding of its own.
  if (failure.kind !== 'unreachable' && !hasWireText(failure.reason, 'anyTimeout')) return;
  const unapplied = state.committedIndex - state.appliedIndex;
  notes.find({
    id: 'member-unhealthy',
    summary: `${capitalized(label)} knows a leader, but serves no linearizable read although another member does.`,
    evidence: [
      failure.reason,
      `it has not applied ${Math.max(0, unapplied)} of the entries that it knows to be committed`,
    ],
    advice:
      'It does not report a cause. Check whether its disk has stalled, whether it gets CPU time, and the network between it and the leader in both directions.',
  });
}
