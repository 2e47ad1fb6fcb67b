/** Probes the links to the peers for packet loss after a Raft message has arrived late, until each link has proved sound. */
import { PeriodicTask, type Clock } from '@kv/base';
import type { MemberId } from '../../ports/ids.js';
import { PROBES_MAX } from '../../ports/peer-transport.js';
import type { Facts, PeerFacts } from './facts.js';
import { LinkSamples, type Loss } from './link-samples.js';
import type { Thresholds } from './thresholds.js';

/** These times follow TCP's retransmission timeout, not the member's timeouts. */
const ROUND_MS = 100;
const PAUSE_MS = 50;
/** Each round sends this many probes at once, so that one can overtake another. */
const PROBES_PER_ROUND = 2;
/** An overloaded cluster has late messages all the time, so a sound link is left alone for a while. */
const COOL_DOWN_MS = 2000;
/** A link without any response for this long is broken, which the health machine finds by itself. */
const SILENCE_MS_MAX = 5000;

export interface LossExaminerParts {
  readonly self: MemberId;
  readonly clock: Clock;
  readonly limits: Thresholds;
  /** Resolves with whether the peer has responded. Never rejects. */
  readonly probe: (id: MemberId) => Promise<boolean>;
}

interface Examination {
  readonly samples: LinkSamples;
  inFlight: number;
  answeredMs: number;
}

export class LossExaminer {
  readonly #parts: LossExaminerParts;
  readonly #rounds: PeriodicTask;
  readonly #examinations = new Map<MemberId, Examination>();
  /** The peers whose next message is overdue, each with the time of its last one. */
  readonly #overdue = new Map<MemberId, number>();
  #startedMs = -Infinity;

  constructor(parts: LossExaminerParts) {
    this.#parts = parts;
    this.#rounds = new PeriodicTask(parts.clock);
  }

  /** Whether no message is overdue and no link is being probed. */
  get isIdle(): boolean {
    return this.#overdue.size === 0 && this.#examinations.size === 0;
  }

  lossTo(id: MemberId): Loss {
    return this.#examinations.get(id)?.samples.loss ?? 'none';
  }

  /** Call this at each step of the health machine. A peer that stays silent starts no examination, because it would answer no probe. */
  observe(facts: Facts): void {
    const { nowMs, peers } = facts;
    const wasLate = peers.some(
      ({ id, receivedMs }) => receivedMs > (this.#overdue.get(id) ?? Infinity),
    );
    this.#overdue.clear();
    for (const peer of peers)
      if (this.#isOverdue(peer, facts)) this.#overdue.set(peer.id, peer.receivedMs);
    if (!wasLate || nowMs - this.#startedMs < COOL_DOWN_MS) return;
    this.#startedMs = nowMs;
    const isRunning = this.#examinations.size > 0;
    for (const { id } of peers) {
      if (!this.#examinations.has(id))
        this.#examinations.set(id, { samples: new LinkSamples(), inFlight: 0, answeredMs: nowMs });
    }
    if (!isRunning) this.#round(nowMs);
  }

  close(): void {
    this.#rounds.close();
  }

  #isOverdue({ id, receivedMs, awaitedMs }: PeerFacts, facts: Facts): boolean {
    const { self, limits } = this.#parts;
    const { nowMs, leader, roundTripMs } = facts;
    if (receivedMs === -Infinity) return false;
    if (nowMs - awaitedMs >= ROUND_MS + 2 * roundTripMs) return true;
    if (id === leader) return nowMs - receivedMs >= limits.usualSilenceMs + limits.unitMs;
    return leader === self && nowMs - receivedMs >= limits.suspectMs + limits.unitMs;
  }

  #round(dueMs: number): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const [id, examination] of this.#examinations) {
      const { samples, answeredMs } = examination;
      samples.settle(nowMs, nowMs - dueMs >= PAUSE_MS);
      if (samples.isSound || nowMs - answeredMs >= SILENCE_MS_MAX) {
        this.#examinations.delete(id);
        continue;
      }
      for (let n = 0; n < PROBES_PER_ROUND && examination.inFlight < PROBES_MAX; n++)
        void this.#probe(id, examination, nowMs);
    }
    if (this.#examinations.size === 0) return;
    this.#rounds.after(ROUND_MS, () => {
      this.#round(nowMs + ROUND_MS);
    });
  }

  async #probe(id: MemberId, examination: Examination, sentMs: number): Promise<void> {
    const { samples } = examination;
    const probe = samples.sent(sentMs);
    examination.inFlight++;
    const isAnswered = await this.#parts.probe(id);
    examination.inFlight--;
    if (!isAnswered) {
      samples.failed(probe);
      return;
    }
    examination.answeredMs = this.#parts.clock.monotonicMs();
    samples.answered(probe, examination.answeredMs);
  }
}
