/**
 * Raises this member's NOSPACE alarm by proposing a log entry. Only one such proposal is in flight at a time, however
 * many requests find the store full.
 */
import type { Logger } from '@kv/base';
import { RequestField } from '../requests/entry-codec.js';
import { encodeAlarmActivation } from '../requests/state-codec.js';
import type { MemberId } from '../ports/ids.js';
import type { Proposer } from '../replication/proposer.js';
import { automaticAlarmId } from '../state/alarms.js';
import type { Quota } from '../state/quota.js';

export class SpaceAlarm {
  readonly #memberId: MemberId;
  readonly #hasEtcdPeer: () => boolean;
  readonly #proposer: Proposer;
  readonly #logger: Logger;
  readonly #quota: Pick<Quota, 'fullMemory'>;
  #waiting: (() => void)[] | undefined;

  constructor(
    memberId: MemberId,
    proposer: Proposer,
    logger: Logger,
    quota: Pick<Quota, 'fullMemory'>,
    hasEtcdPeer: () => boolean,
  ) {
    this.#hasEtcdPeer = hasEtcdPeer;
    this.#memberId = memberId;
    this.#proposer = proposer;
    this.#logger = logger;
    this.#quota = quota;
  }

  /**
   * Proposes the alarm unless a proposal is already in flight. `then` is called when that proposal has been applied or
   * has failed.
   */
  raise(then?: () => void): void {
    if (this.#waiting !== undefined) {
      if (then !== undefined) this.#waiting.push(then);
      return;
    }
    this.#waiting = then === undefined ? [] : [then];
    this.#log();
    const ended = (): void => {
      const waiting = this.#waiting ?? [];
      this.#waiting = undefined;
      for (const callback of waiting) callback();
    };
    // etcd would list an automatic alarm under an id that is no member's. It reports no room either, so an operator must clear the alarm anyway.
    const alarmId = this.#hasEtcdPeer() ? this.#memberId : automaticAlarmId(this.#memberId);
    const request = encodeAlarmActivation(alarmId, 'nospace');
    this.#proposer.propose(this.#proposer.draft(RequestField.alarm, request), {
      applied: ended,
      failed: ended,
    });
  }

  #log(): void {
    const member = { 'local-member-id': this.#memberId };
    const full = this.#quota.fullMemory;
    if (full === undefined) {
      this.#logger.log('warn', 'message exceeded backend quota; raising alarm', member);
      return;
    }
    this.#logger.log('warn', 'memory is nearly full; raising alarm', {
      ...member,
      memory: full.of,
      'used-bytes': full.usedBytes,
      'limit-bytes': full.limitBytes,
    });
  }
}
