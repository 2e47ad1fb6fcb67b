/**
 * With `--autopilot`, the leader raises the CORRUPT alarm while no majority of the voters has intact and equal stores, because no repair is
 * possible then. It clears its own alarms once there is such a majority again.
 */
import type { MemberId } from '../../../ports/ids.js';
import { RequestField } from '../../../requests/entry-codec.js';
import { encodeAlarmActivation, encodeAlarmDeactivation } from '../../../requests/state-codec.js';
import { automaticAlarmId } from '../../../state/alarms.js';
import type { MemberContext } from '../../../context/context.js';
import type { IntegrityParts } from '../../../tasks/integrity/assemble.js';

/** Operators replace the members that an alarm names. So it names the damaged ones, or none if it is unknown which are wrong. */
interface Cause {
  readonly reason: string;
  readonly ids: readonly MemberId[];
}

const WHOLE_CLUSTER = 0n as MemberId;

export class CorruptAlarm {
  readonly #context: MemberContext;
  readonly #integrity: Pick<IntegrityParts, 'findings' | 'monitor'>;
  #isProposing = false;
  /** The applied index at which this leader first saw the alarm. Only a later agreement shows that its cause is gone. */
  #seenAt: number | undefined;

  constructor(context: MemberContext, integrity: Pick<IntegrityParts, 'findings' | 'monitor'>) {
    this.#context = context;
    this.#integrity = integrity;
  }

  tick(): void {
    const { state, replica, ports } = this.#context;
    const named = state.alarms.automatic('corrupt');
    const [first] = named;
    if (first === undefined || !replica.leadership.isLeader) this.#seenAt = undefined;
    else this.#seenAt ??= replica.appliedIndex.index;
    if (!replica.leadership.isLeader || this.#isProposing) return;
    const { reason, ids = [] } = this.#findCause() ?? {};
    const id = ids.find((each) => !named.includes(each));
    if (reason !== undefined && id !== undefined && !state.alarms.hasManual('corrupt')) {
      this.#propose(encodeAlarmActivation(automaticAlarmId(id), 'corrupt'), () => {
        ports.logger.log('error', 'autopilot raised the CORRUPT alarm, and has discarded nothing', {
          'member-id': id,
          reason,
          hint: 'start the voters that are down, so that a majority can decide. Otherwise see "When half of the stores are damaged" in the manual',
        });
      });
    } else if (first !== undefined && reason === undefined && this.#hasAgreed()) {
      this.#propose(encodeAlarmDeactivation(automaticAlarmId(first), 'corrupt'), () => {
        ports.logger.log('info', 'autopilot cleared the CORRUPT alarm: a majority agrees again');
      });
    }
  }

  #findCause(): Cause | undefined {
    const { findings } = this.#integrity;
    if (findings.own?.kind === 'disputed') {
      const reason = `no majority agrees with the leader or against it: ${findings.own.evidence}`;
      return { reason, ids: [WHOLE_CLUSTER] };
    }
    const voters = this.#context.state.membership.members().filter(({ isLearner }) => !isLearner);
    const ids = voters.map(({ id }) => id).filter((id) => findings.of(id)?.kind === 'damaged');
    if (2 * ids.length < voters.length) return undefined;
    return { reason: `${ids.length} of ${voters.length} voters have a damaged store`, ids };
  }

  #hasAgreed(): boolean {
    return this.#integrity.monitor.agreedIndex >= (this.#seenAt ?? Infinity);
  }

  #propose(request: Uint8Array, applied: () => void): void {
    const { proposer, leaderTerm } = this.#context.replica;
    this.#isProposing = true;
    const ended = (): void => {
      this.#isProposing = false;
    };
    const waiter = {
      applied: () => {
        ended();
        applied();
      },
      failed: ended,
    };
    proposer.propose(proposer.draft(RequestField.alarm, request), waiter, leaderTerm);
  }
}
