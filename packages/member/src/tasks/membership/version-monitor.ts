/**
 * On the leader, sets the cluster version to the lowest version among the members. The cluster version never falls
 * unless a downgrade was enabled. While it is below this member's, each check asks all other members for their versions, and
 * it does not rise while one of them fails to respond.
 */
import { PeriodicTask, type Clock, type Logger } from '@kv/base';
import { RequestField } from '../../requests/entry-codec.js';
import { encodeClusterVersionSet } from '../../requests/state-codec.js';
import type { MemberId } from '../../ports/ids.js';
import type { Proposer } from '../../replication/proposer.js';
import type { Membership } from '../../state/membership.js';
import { downgradeTargetOf, isBelow, shortVersion } from '../../startup/version-text.js';

const CHECK_INTERVAL_MS = 4000;

export interface VersionMonitorParts {
  readonly membership: Membership;
  readonly proposer: Proposer;
  readonly clock: Clock;
  readonly logger: Logger;
  /** This program's version with the patch level set to zero, such as `3.7.0`. */
  readonly ownVersion: string;
  readonly isLeader: () => boolean;
  /** Returns the ids of all members except this one. */
  readonly others: () => readonly MemberId[];
  /** Asks another member for its version. Resolves to undefined if the member does not respond, and never rejects. */
  readonly versionOf: (id: MemberId) => Promise<string | undefined>;
}

/**
 * The initial cluster version if not all members have reported their versions yet. It is the lowest possible version.
 */
const UNDECIDED = '3.0.0';

export class VersionMonitor {
  readonly #parts: VersionMonitorParts;
  readonly #task: PeriodicTask;
  #proposed = false;

  constructor(parts: VersionMonitorParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
  }

  start(): void {
    this.#task.every(CHECK_INTERVAL_MS, () => {
      this.check();
    });
  }

  /**
   * Proposes a new cluster version if one is due. Runs periodically, and right after this member has applied its first
   * entry as leader.
   */
  check(): void {
    const { isLeader, ownVersion, others, versionOf } = this.#parts;
    if (!isLeader() || this.#proposed || this.#task.isBusy) return;
    const ids = others();
    // No response could raise the cluster version above this member's own.
    if (ids.length === 0 || this.#parts.membership.clusterVersion === ownVersion) {
      this.#propose(ownVersion);
      return;
    }
    void this.#task.run(async () => {
      const versions = await Promise.all(ids.map(versionOf));
      if (!this.#task.isClosed && isLeader()) this.#propose(lowestOf([ownVersion, ...versions]));
    });
  }

  /**
   * Proposes the cluster version if it should change. `lowest` is the lowest version of all members, or undefined if
   * one of them is unknown.
   */
  #propose(lowest: string | undefined): void {
    const { membership, proposer } = this.#parts;
    const version = this.#decide(lowest);
    if (version === undefined || version === membership.clusterVersion) return;
    this.#proposed = true;
    this.#logProposal(version);
    const again = (): void => {
      this.#proposed = false;
    };
    proposer.propose(
      proposer.draft(RequestField.clusterVersionSet, encodeClusterVersionSet(version)),
      { applied: again, failed: again },
    );
  }

  #logProposal(version: string): void {
    const { membership, logger } = this.#parts;
    const before = membership.clusterVersion;
    if (before === undefined) {
      const fields = { 'cluster-version': shortVersion(version) };
      logger.log('info', 'setting up initial cluster version using v3 API', fields);
    } else {
      const fields = { from: shortVersion(before), to: shortVersion(version) };
      logger.log('info', 'updating cluster version using v3 API', fields);
    }
  }

  /** Returns the version that the cluster should have, or undefined to leave it unchanged. */
  #decide(lowest: string | undefined): string | undefined {
    const { clusterVersion, downgrade } = this.#parts.membership;
    if (clusterVersion === undefined) return lowest ?? UNDECIDED;
    if (downgrade.enabled) {
      return downgrade.targetVersion === downgradeTargetOf(clusterVersion)
        ? downgrade.targetVersion
        : undefined;
    }
    return lowest !== undefined && isBelow(clusterVersion, lowest) ? lowest : undefined;
  }

  close(): void {
    this.#task.close();
  }
}

/** Returns the lowest of the versions, or undefined if any of them is unknown. */
function lowestOf(versions: readonly (string | undefined)[]): string | undefined {
  let lowest: string | undefined;
  for (const version of versions) {
    if (version === undefined) return undefined;
    if (lowest === undefined || isBelow(version, lowest)) lowest = version;
  }
  return lowest;
}
