/**
 * Builds the cluster's side of a repair. These parts have no timers, and run on the member's
 * tick. Without `--autopilot`, a member only responds to requests.
 */
import { hexOf } from '@kv/base';
import type { MemberId } from '../../../ports/ids.js';
import type { Access } from '../../../pipeline/access/access.js';
import type { Reconfiguration } from '../../../tasks/membership/reconfiguration.js';
import type { MemberContext } from '../../../context/context.js';
import type { IntegrityParts } from '../../../tasks/integrity/assemble.js';
import { repairConditions } from '../cluster-machine/conditions.js';
import type { PartRequest, RepairAnswer, RepairRequest } from '../protocol.js';
import { ClusterFileKeeper } from './cluster-file-keeper.js';
import { CorruptAlarm } from './corrupt-alarm.js';
import { RepairLog } from './repair-log.js';
import { Repairer } from './repairer.js';
import { StoreOffer } from './store-offer.js';

export interface RepairApi {
  /** `isVerified` says that the request came with a trusted peer certificate. */
  answer(request: RepairRequest, isVerified: boolean): Promise<RepairAnswer>;
  /** Resolves with undefined if the part is not available. */
  part(request: PartRequest): Promise<Uint8Array | undefined>;
}

export interface RepairParts extends RepairApi {
  tick(nowMs: number): void;
  /** Whether a repair was in progress at the last tick, or something has happened since that may start one. */
  isBusy(): boolean;
  /**
   * Calls back when the member may report that it is ready. With `--autopilot`, a learner under repair first waits for its promotion, and
   * every member saves `cluster.json`. Without that file, a repair of a damaged store could not keep the member's log and id.
   */
  whenReady(then: () => void): void;
  close(): Promise<void> | undefined;
}

export function assembleRepair(
  context: MemberContext,
  integrity: IntegrityParts,
  reconfiguration: Reconfiguration,
  access: Access,
): RepairParts {
  const { config, ports, storage, state, replica } = context;
  const self = storage.identity.memberId;
  const isOn = config.autopilot === true;
  const log = new RepairLog(context, reconfiguration);
  const offer = new StoreOffer(context, {
    lacksAgreement: (index) =>
      repairConditions.lacksAgreement(integrity.monitor.agreedIndex, index),
  });
  const repairer = new Repairer(context, { log, integrity, offer, access });
  const alarm = new CorruptAlarm(context, integrity);
  const file = new ClusterFileKeeper(context);
  const inProgress = ports.metrics.gauge(
    'kv_repair_in_progress',
    'The value is 1 while --autopilot repairs this member.',
    ['server_id'],
  );
  let shown: readonly MemberId[] = [];
  let wasAsked = false;
  let promoted: (() => void) | undefined;
  const awaitsPromotion = (): boolean => {
    const { current } = log.state;
    return current?.memberId === self && current.promotes && state.membership.isLearner(self);
  };
  return {
    answer: (request, isVerified) => {
      // A repair waits until a majority has agreed with the leader's store.
      integrity.monitor.hurry();
      wasAsked = isOn;
      return repairer.answer(request, isVerified);
    },
    isBusy: () =>
      wasAsked || shown.length > 0 || promoted !== undefined || (isOn && integrity.findings.isAny),
    part: (request) => {
      repairer.notify('partRequested');
      return offer.part(request);
    },
    tick: (nowMs) => {
      if (!isOn) return;
      wasAsked = false;
      const { current } = log.state;
      const ids = [current?.memberId, current?.replacedId].filter((id) => id !== undefined);
      for (const id of shown) inProgress.set(0, hexOf(id));
      for (const id of ids) inProgress.set(1, hexOf(id));
      shown = ids;
      if (!replica.leadership.isLeader) log.forgetTerm();
      file.tick(nowMs);
      offer.tick(current?.ticket, nowMs);
      repairer.notify('tick');
      if (log.isEnabled) alarm.tick();
      if (promoted === undefined || awaitsPromotion()) return;
      promoted();
      promoted = undefined;
    },
    whenReady: (then) => {
      const saveFile = (): void => {
        void file.save().then((isOpen) => {
          if (isOpen) then();
        });
      };
      if (!isOn) then();
      else if (awaitsPromotion()) promoted = saveFile;
      else saveFile();
    },
    close: () =>
      isOn ? Promise.all([offer.close(), file.close()]).then(() => undefined) : undefined,
  };
}
