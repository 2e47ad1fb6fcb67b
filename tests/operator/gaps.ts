/**
 * Decides whether a seed has entered one of the known gaps in docs/guarantees.md. Nothing else excuses a loss, apart from a restore or a
 * forced new cluster that the operator has made.
 */
import type { Machine } from './machine.js';
import type { Site } from './site.js';

/** Call this when a member starts, and after each fault. */
export function noteGaps(site: Site): void {
  for (const machine of site.fleet) {
    const { isRunning, data, startedEmpty } = machine;
    if (!isRunning || data === 'intact' || (data !== 'old' && !startedEmpty)) continue;
    if (data !== 'old' && mayFound(machine)) {
      if (preventionOfFounding(site, machine) !== undefined) continue;
      site.enterGap(machine, 'a founder without data meets nothing that shows its cluster');
      site.ledger.allowFounding();
      site.ledger.excuse(safeRevision(site));
    } else if (mayTakePartUnnoticed(site, machine)) {
      site.enterGap(machine, 'a member on old data may meet no peer that has seen more');
      site.ledger.excuse(safeRevision(site));
    }
  }
}

/** Call this when a snapshot has failed. RocksDB and LevelDB open their files only when they need them, so deleted ones may be unreadable. */
export function noteFailedSnapshot(site: Site, machine: Machine): void {
  if (!machine.isWithdrawn || !(site.has('rocksdb') || site.has('leveldb'))) return;
  machine.isUnreadable = true;
  site.enterGap(machine, 'the deleted files of this engine cannot be read');
}

/** Whether the flags let a member without data found a cluster. */
export function mayFound({ clusterFlags }: Machine): boolean {
  return !clusterFlags.some((flag) => /^--join=|^--initial-cluster-state=existing$/.test(flag));
}

/** Returns what keeps a founder without data from founding its cluster again, or undefined if the documentation promises nothing. */
function preventionOfFounding(site: Site, machine: Machine): string | undefined {
  const isOurs = machine.program !== 'etcd';
  const hasAutopilot = isOurs && site.has('autopilot');
  const isStrict =
    machine.program === 'current' || machine.clusterFlags.includes('--strict-founding');
  const listed = site.fleet.filter(
    (other) => other !== machine && machine.clusterFlags.join().includes(other.member.peerUrl),
  );
  if (machine.linesSinceChange.some(({ msg }) => msg.startsWith('autopilot asks'))) {
    return 'a peer has shown the cluster before';
  }
  if ((hasAutopilot || isStrict) && site.hasBackupFiles) return 'the backup';
  if (isStrict && listed.length > 0)
    return listed.some(({ hasLog }) => hasLog) ? 'a listed member has data' : undefined;
  if (listed.some((other) => isWitness(machine, other))) return 'a listed member responds';
  const isDialled =
    site.memberOf(machine) !== undefined && site.fleet.some((other) => isWitness(machine, other));
  return hasAutopilot && listed.length === 0 && isDialled ? 'a peer connects' : undefined;
}

/**
 * An empty directory counts as an old copy if the member takes its former ID, which it does with `--initial-cluster-state=existing`. Only the
 * leader knows how far a follower was, so one missing peer is enough.
 */
function mayTakePartUnnoticed(site: Site, machine: Machine): boolean {
  const takesFormerId =
    machine.data === 'old' || machine.clusterFlags.includes('--initial-cluster-state=existing');
  return (
    takesFormerId &&
    site.voters.some((other) => other !== machine && hasServed(other) && !isWitness(machine, other))
  );
}

const hasServed = ({ heldRevision, data }: Machine): boolean =>
  heldRevision > 0 || data !== 'intact';

/** Whether `other` runs on production's data, and `machine` can talk to it. */
function isWitness(machine: Machine, other: Machine): boolean {
  const isConnected = !machine.isCutOff && !other.isCutOff && !other.isPaused;
  return other !== machine && other.data === 'intact' && other.isReady && isConnected;
}

/** Every majority of the voters has a member that holds the writes up to this revision, so no election can lose them. */
function safeRevision({ voters }: Site): number {
  const held = voters.map(({ heldRevision }) => heldRevision).toSorted((a, b) => a - b);
  return held[Math.floor(held.length / 2)] ?? 0;
}
