/** The conditions under which the leader may repair a member. Each method returns the reason for waiting, or undefined if there is none. */
import { formatDuration } from '../../ports/go-duration.js';
import type { MemberId } from '../../ports/ids.js';
import { hexOf } from '../../ports/int64.js';
import type { MemberRecord } from '../../ports/member-record.js';
import type { MemberContext } from '../context.js';
import type { IntegrityParts } from '../integrity/assemble.js';

/** An id is given up only after it has shown no sign of life for this many election timeouts. */
const SILENT_ELECTIONS = 5;

export class RepairConditions {
  readonly #context: MemberContext;
  readonly #integrity: Pick<IntegrityParts, 'findings' | 'monitor'>;
  /** When each peer was last connected, or else when this member first looked. */
  #aliveMs = new Map<MemberId, number>();

  constructor(context: MemberContext, integrity: Pick<IntegrityParts, 'findings' | 'monitor'>) {
    this.#context = context;
    this.#integrity = integrity;
  }

  tick(nowMs: number): void {
    const others = this.#context.state.membership.others(this.#context.storage.identity.memberId);
    const aliveMs = (id: MemberId): number =>
      this.isConnected(id) ? nowMs : (this.#aliveMs.get(id) ?? nowMs);
    this.#aliveMs = new Map(others.map(({ id }) => [id, aliveMs(id)]));
  }

  isConnected(id: MemberId): boolean {
    const { storage, ports } = this.#context;
    return id === storage.identity.memberId || ports.peers.connectedSinceMs(id) !== undefined;
  }

  silentMs(id: MemberId): number {
    const nowMs = this.#context.ports.clock.monotonicMs();
    return this.isConnected(id) ? 0 : nowMs - (this.#aliveMs.get(id) ?? nowMs);
  }

  /** The other voters must be a healthy majority, counted as if the damaged member still had its vote. */
  lacksMajority(damagedId: MemberId): string | undefined {
    const voters = this.#context.state.membership.members().filter(({ isLearner }) => !isLearner);
    const unhealthy = voters.filter(
      ({ id }) =>
        id === damagedId || !this.isConnected(id) || this.#integrity.findings.of(id) !== undefined,
    );
    if (2 * unhealthy.length < voters.length) return undefined;
    const names = unhealthy.map(({ id }) => hexOf(id)).join(', ');
    return `the healthy voters are no majority: of ${voters.length}, these are down or damaged: ${names}`;
  }

  /** The leader's store is the source of a repair, so a majority must have had the same data at or after this log index. */
  lacksAgreement(index: number): string | undefined {
    return this.#integrity.monitor.agreedIndex >= index
      ? undefined
      : 'the leader is comparing its store with those of the other voters';
  }

  /** What must hold, beside a majority, before a member loses its id. */
  cannotReplace({ id }: MemberRecord): string | undefined {
    const neededMs = SILENT_ELECTIONS * this.#context.config.electionTimeoutMs;
    if (this.silentMs(id) >= neededMs) return this.lacksPlace(id);
    const needed = formatDuration(BigInt(neededMs) * 1_000_000n);
    return `the old ID ${hexOf(id)} must show no sign of life for ${needed}`;
  }

  lacksPlace(leavingId?: MemberId): string | undefined {
    const { state, config } = this.#context;
    const learners = state.membership
      .members()
      .filter(({ id, isLearner }) => isLearner && id !== leavingId);
    if (learners.length < config.maxLearners) return undefined;
    const names = learners.map(({ id }) => hexOf(id)).join(', ');
    return `the member returns as a learner, but --max-learners is ${config.maxLearners}, and the learners are [${names}]`;
  }
}
