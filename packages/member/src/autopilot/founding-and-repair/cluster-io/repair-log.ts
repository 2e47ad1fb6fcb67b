/** Reads the replicated state of repairs, and lets the leader change it and the membership, one step at a time. */
import type { ConfChange, Term } from '@kv/raft';
import { isReadyFor } from '../../../requests/features.js';
import {
  encodeRepairState,
  NO_REPAIRS,
  repair,
  REPAIR_TABLE,
  repairStateIn,
  SET_REPAIR_STATE,
  type RepairState,
} from '../../../requests/features/repair.js';
import type { Reconfiguration } from '../../../tasks/membership/reconfiguration.js';
import type { MemberContext } from '../../../context/context.js';

/** Raft ignores a membership change while another is in progress, and then there is no outcome to wait for. */
const CHANGE_MS_MAX = 3000;

/** What the store held at an applied index. */
interface StoredRepairs {
  readonly index: number;
  readonly isEnabled: boolean;
  readonly state: RepairState;
}

export class RepairLog {
  readonly #context: MemberContext;
  readonly #reconfiguration: Pick<Reconfiguration, 'propose'>;
  #stored: StoredRepairs | undefined;
  #isProposing = false;
  /** The end of the log when the last step ended. A step without an outcome is at or before it, or is in no log at all. */
  #lastIndex = 0;

  constructor(context: MemberContext, reconfiguration: Pick<Reconfiguration, 'propose'>) {
    this.#context = context;
    this.#reconfiguration = reconfiguration;
  }

  get isEnabled(): boolean {
    return this.#read().isEnabled;
  }

  get state(): RepairState {
    return this.#read().state;
  }

  /** Each tick asks several times, and only an applied entry or a snapshot changes the result. */
  #read(): StoredRepairs {
    const { store } = this.#context.storage;
    const { index } = this.#context.replica.appliedIndex;
    if (this.#stored?.index === index) return this.#stored;
    const isEnabled = isReadyFor(store, repair);
    const state = isEnabled ? repairStateIn(store.table(REPAIR_TABLE)) : NO_REPAIRS;
    return (this.#stored = { index, isEnabled, state });
  }

  /**
   * The current term, if this member is the leader and has applied every step that it or an earlier leader has proposed. Only then may it
   * decide on the next step.
   */
  get decidingTerm(): Term | undefined {
    const { leaderTerm, appliedIndex } = this.#context.replica;
    const isCurrent = appliedIndex.term === leaderTerm && appliedIndex.index >= this.#lastIndex;
    return isCurrent && !this.#isProposing ? leaderTerm : undefined;
  }

  /** Proposes the next state. `applied` is called if this member has applied it. */
  write(next: Omit<RepairState, 'version'>, term: Term, applied: () => void): void {
    const { proposer } = this.#context.replica;
    const bytes = encodeRepairState({ ...next, version: this.state.version + 1 });
    const ended = this.#begin();
    const waiter = {
      applied: () => {
        ended();
        applied();
      },
      failed: ended,
    };
    proposer.propose(proposer.draft(SET_REPAIR_STATE.field, bytes), waiter, term);
  }

  /** Proposes a membership change. `applied` is called if it has taken effect. */
  change(change: Omit<ConfChange, 'id'>, term: Term, applied: () => void): void {
    const ended = this.#begin();
    const timer = this.#context.ports.clock.after(CHANGE_MS_MAX, () => {
      cancel();
      ended();
    });
    const failed = (): void => {
      timer.cancel();
      ended();
    };
    const waiter = {
      applied: () => {
        failed();
        applied();
      },
      failed,
    };
    const cancel = this.#reconfiguration.propose(change, waiter, term);
  }

  /** Called while this member is not the leader. The next leader may shorten the log, so that its former end is not reached. */
  forgetTerm(): void {
    this.#lastIndex = 0;
  }

  /** Returns the function to call when the step has ended. */
  #begin(): () => void {
    this.#isProposing = true;
    return () => {
      this.#isProposing = false;
      this.#lastIndex = this.#context.replica.status().lastIndex;
    };
  }
}
