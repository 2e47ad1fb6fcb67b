/**
 * Tracks which member is the leader, as far as this member knows, and since when this member has been the leader. Only
 * the Raft loop updates it.
 */
import { hexOf, type Clock, type Logger } from '@kv/base';
import type { SoftState, Term } from '@kv/raft';
import type { MemberId } from '../ports/ids.js';
import type { ReplicaMetrics } from './replica-metrics.js';

const NO_LEADER = 0n as MemberId;

export interface LeadershipListener {
  /**
   * Called when this member learns of a new leader, including the first one. It is not called when the leader becomes
   * unknown.
   */
  readonly leaderChanged: () => void;
  /** Called when this member stops being the leader. */
  readonly deposed: () => void;
}

/** Describes a change of leader in etcd's exact wording, because log parsers match it. */
function changeText(before: MemberId, after: MemberId): string {
  if (before === NO_LEADER) return `elected leader ${hexOf(after)}`;
  if (after === NO_LEADER) return `lost leader ${hexOf(before)}`;
  return `changed leader from ${hexOf(before)} to ${hexOf(after)}`;
}

export class Leadership {
  readonly #self: MemberId;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #metrics: ReplicaMetrics;
  readonly #listener: LeadershipListener;
  #leader: MemberId = NO_LEADER;
  #sinceMs: number | undefined;

  constructor(
    self: MemberId,
    ports: { readonly clock: Clock; readonly logger: Logger; readonly metrics: ReplicaMetrics },
    listener: LeadershipListener,
  ) {
    this.#self = self;
    this.#clock = ports.clock;
    this.#logger = ports.logger;
    this.#metrics = ports.metrics;
    this.#listener = listener;
  }

  /** The id of the current leader, or 0n if no leader is known. */
  get leaderId(): MemberId {
    return this.#leader;
  }

  get isLeader(): boolean {
    return this.#sinceMs !== undefined;
  }

  /** The monotonic time at which this member became the leader, or undefined if it is not the leader. */
  get leaderSinceMs(): number | undefined {
    return this.#sinceMs;
  }

  update(state: SoftState, term: Term): void {
    const before = this.#leader;
    const led = this.isLeader;
    this.#leader = state.leader;
    const leads = state.role === 'leader';
    if (leads && !led) this.#sinceMs = this.#clock.monotonicMs();
    if (!leads) this.#sinceMs = undefined;

    const changed = state.leader !== NO_LEADER && state.leader !== before;
    this.#metrics.leadership(state.leader !== NO_LEADER, leads, changed);
    if (before !== state.leader) {
      const message = `raft.node: ${hexOf(this.#self)} ${changeText(before, state.leader)} at term ${term}`;
      this.#logger.log('info', message, { logger: 'raft' });
      this.#logger.log(
        'info',
        state.leader === NO_LEADER ? 'lost its leader' : 'follows a leader',
        {
          'local-member-id': this.#self,
          'leader-member-id': state.leader,
        },
      );
    }
    if (changed) this.#listener.leaderChanged();
    if (led && !leads) this.#listener.deposed();
  }
}
