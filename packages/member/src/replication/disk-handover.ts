/**
 * Hands the leadership over when the leader waits for its disk, but only if the other voters can write.
 *
 * Earlier acknowledgements do not show that. When shared storage stalls, the followers may have finished their last sync just before the
 * leader, and an election would leave the cluster without a leader until the disks return. So the leader appends a probe, an entry without
 * effect, and sees who acknowledges it.
 */
import type { Clock, Logger } from '@kv/base';
import type { LogIndex, RawNode, Status, Term } from '@kv/raft';
import type { MemberId } from '../ports/ids.js';
import type { DiskWaits } from './loop-parts.js';

const DISK_HANDOVER = 'transferring leadership because the disk is slow or stalled';

/** The probe is appended when the leader has waited for this part of the election timeout. */
const PROBE_TIMEOUTS = 0.5;
/** The others must be ahead for this part of the election timeout, because disks that stalled together do not return at the same moment. */
const AHEAD_TIMEOUTS = 0.3;

export interface DiskHandoverParts {
  readonly node: Pick<RawNode, 'role' | 'term' | 'lastIndex' | 'status' | 'propose'>;
  readonly disk: Pick<DiskWaits, 'logSyncAgeMs' | 'storeWaitMs'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly makeProbe: () => Uint8Array;
  /** Runs a step outside of the Raft loop's iterations, and then wakes the loop. */
  readonly schedule: (step: () => void) => void;
  /** Returns those of the voters that should be tried first. */
  readonly preferred: (voters: readonly MemberId[]) => readonly MemberId[];
  readonly transfer: (target: MemberId) => void;
}

interface Probe {
  readonly term: Term;
  readonly index: LogIndex;
  readonly appendedMs: number;
  /** The time of each peer's last message since then. */
  readonly receivedMs: Map<MemberId, number>;
  aheadSinceMs: number | undefined;
}

export class DiskHandover {
  readonly #parts: DiskHandoverParts;
  #probe: Probe | undefined;
  #requestedUntilMs = -Infinity;
  #isScheduled = false;
  #triedInTerm: Term | undefined;
  /** The number of transfers that were begun. */
  attempts = 0;

  constructor(parts: DiskHandoverParts) {
    this.#parts = parts;
  }

  /** Hands over as soon as the others acknowledge a probe before this member's disk does. Repeat it at each tick while that is wanted. */
  request(): void {
    const { clock, heartbeatIntervalMs } = this.#parts;
    this.#requestedUntilMs = clock.monotonicMs() + 2 * heartbeatIntervalMs;
    this.tick();
  }

  tick(): void {
    if (!this.#isWanted()) this.#probe = undefined;
    else if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.#parts.schedule(() => {
        this.#isScheduled = false;
        if (this.#isWanted()) this.#step();
      });
    }
  }

  /** Call this for each Raft message, after the loop has got it. */
  received(from: MemberId): void {
    if (this.#probe === undefined) return;
    this.#probe.receivedMs.set(from, this.#parts.clock.monotonicMs());
    this.tick();
  }

  #waitedMs(): number {
    const { disk } = this.#parts;
    return Math.max(disk.logSyncAgeMs, disk.storeWaitMs);
  }

  #isWanted(): boolean {
    const { node, clock, electionTimeoutMs } = this.#parts;
    if (node.role !== 'leader') return false;
    if (clock.monotonicMs() < this.#requestedUntilMs) return true;
    return this.#waitedMs() >= PROBE_TIMEOUTS * electionTimeoutMs;
  }

  #step(): void {
    const { node, disk, clock, electionTimeoutMs } = this.#parts;
    const status = node.status();
    const nowMs = clock.monotonicMs();
    if (status.config.voters.length < 2 || status.transferee !== 0n) return;
    const probe = this.#probe;
    if (probe?.term !== status.term) {
      this.#appendProbe(nowMs);
      return;
    }
    if (disk.storeWaitMs === 0 && (status.progress.get(status.id)?.match ?? 0) >= probe.index) {
      this.#probe = undefined;
      return;
    }
    const target = this.#findTarget(status, probe, nowMs);
    if (target === undefined) {
      probe.aheadSinceMs = undefined;
      return;
    }
    probe.aheadSinceMs ??= nowMs;
    const isAhead = nowMs - probe.aheadSinceMs >= AHEAD_TIMEOUTS * electionTimeoutMs;
    const isDue =
      nowMs < this.#requestedUntilMs
        ? isAhead || nowMs - probe.appendedMs < AHEAD_TIMEOUTS * electionTimeoutMs
        : isAhead && this.#waitedMs() >= electionTimeoutMs;
    if (isDue) this.#transfer(status.id, target);
  }

  #appendProbe(nowMs: number): void {
    const { node, makeProbe } = this.#parts;
    if (node.propose([makeProbe()]).outcome === 'dropped') return;
    this.#probe = {
      term: node.term,
      index: node.lastIndex,
      appendedMs: nowMs,
      receivedMs: new Map(),
      aheadSinceMs: undefined,
    };
  }

  /**
   * Returns a voter that has acknowledged the probe, unless no quorum can write. A voter that is silent or waits for a snapshot may be able
   * to write under another leader: the cause may be its link to this member, or this member's disk.
   */
  #findTarget(
    { id: self, config, progress }: Status,
    probe: Probe,
    nowMs: number,
  ): MemberId | undefined {
    const silentMs = PROBE_TIMEOUTS * this.#parts.electionTimeoutMs;
    const targets: MemberId[] = [];
    let able = 0;
    for (const id of config.voters) {
      const peer = progress.get(id);
      const hasWritten = peer !== undefined && peer.match >= probe.index;
      const isSilent = nowMs - (probe.receivedMs.get(id) ?? probe.appendedMs) >= silentMs;
      if (id === self) continue;
      if (hasWritten && !isSilent) targets.push(id);
      if (hasWritten || isSilent || peer?.state === 'snapshot') able++;
    }
    if (2 * able <= config.voters.length) return undefined;
    // After a transfer that has failed, the next one goes to another member.
    const choice = this.#triedInTerm === probe.term ? targets : this.#parts.preferred(targets);
    return choice[this.attempts % choice.length];
  }

  #transfer(self: MemberId, target: MemberId): void {
    this.#parts.logger.log('warn', DISK_HANDOVER, {
      'local-member-id': self,
      'transferee-member-id': target,
      waited: `${Math.round(this.#waitedMs())}ms`,
    });
    this.#probe = undefined;
    this.#triedInTerm = this.#parts.node.term;
    this.attempts++;
    this.#parts.transfer(target);
  }
}
