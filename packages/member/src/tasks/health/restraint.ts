/**
 * Keeps early changes of leader from prolonging leases for ever. Each new leader restarts every TTL, so a hiccup that recurs within a
 * TTL, and that etcd would sit out, would keep an abandoned lease alive. After one needless change, the member therefore waits as long as
 * Raft does, until every lease has had time to expire. An abandoned lease is thus restarted at most once.
 */
import type { MemberId } from '../../ports/ids.js';
import type { Facts } from './facts.js';
import type { Thresholds } from './thresholds.js';

/** The leader's lease clock stops during its pauses, so a lease can take longer than its TTL to expire. */
const RESTRAINT_TTLS = 2;

/** An early attempt to change the leader, of which it is not known yet whether it was needed. */
interface Attempt {
  readonly leader: MemberId;
  readonly madeMs: number;
  /** If the leader works again by this time, Raft alone might have kept it. */
  readonly untilMs: number;
  hasRecovered: boolean;
}

export class Restraint {
  readonly #self: MemberId;
  readonly #limits: Thresholds;
  #attempt: Attempt | undefined;
  /** The time of the latest needless change that this member has seen, or that a peer has reported. */
  needlessMs: number = -Infinity;

  constructor(self: MemberId, limits: Thresholds) {
    this.#self = self;
    this.#limits = limits;
  }

  /** Whether it is still unknown if the last early change was needed. */
  get isJudging(): boolean {
    return this.#attempt !== undefined;
  }

  /** Whether trouble that has lasted for `troubleMs` must not lead to a change of leader yet. */
  forbids({ nowMs, longestTtlMs }: Facts, troubleMs: number): boolean {
    if (this.needlessMs === -Infinity || troubleMs >= this.#limits.electionMsMax) return false;
    return nowMs - this.needlessMs < RESTRAINT_TTLS * longestTtlMs();
  }

  /** Notes that this member gives up its leader, or as the leader begins to hand over. */
  attempted({ nowMs, leader }: Facts, troubleMs: number): void {
    const untilMs = nowMs - troubleMs + this.#limits.electionMsMax;
    this.#attempt = { leader, madeMs: nowMs, untilMs, hasRecovered: false };
  }

  update({ nowMs, leader, peers }: Facts, isSick: boolean): void {
    for (const { response } of peers) {
      // Counting from the request errs towards the past, so members that report to each other never prolong the restraint.
      if (response?.report?.needlessAgoMs !== undefined)
        this.needlessMs = Math.max(
          this.needlessMs,
          response.askedMs - response.report.needlessAgoMs,
        );
    }
    const attempt = this.#attempt;
    if (attempt === undefined) return;
    const former = peers.find(({ id }) => id === attempt.leader);
    const lastMs = Math.max(
      former?.receivedMs ?? -Infinity,
      former?.response?.receivedMs ?? -Infinity,
    );
    const works = attempt.leader === this.#self ? !isSick : lastMs > attempt.madeMs;
    attempt.hasRecovered ||= works && nowMs <= attempt.untilMs;
    const isNeedless = attempt.hasRecovered && leader !== 0n && leader !== attempt.leader;
    if (isNeedless) this.needlessMs = nowMs;
    if (isNeedless || nowMs > attempt.untilMs + this.#limits.electionMsMax)
      this.#attempt = undefined;
  }
}
