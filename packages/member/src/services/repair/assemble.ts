/**
 * Builds the cluster's side of a repair. The damaged member's side is in `self-repair/`. These parts have no timers, and run on the member's
 * tick. Without `--autopilot`, a member only responds to requests.
 */
import type { MemberId } from '../../ports/ids.js';
import { hexOf } from '../../ports/int64.js';
import type { Access } from '../auth/access.js';
import type { Reconfiguration } from '../cluster/reconfiguration.js';
import type { MemberContext } from '../context.js';
import type { IntegrityParts } from '../integrity/assemble.js';
import { ClusterFile } from './cluster-file.js';
import { RepairConditions } from './conditions.js';
import { CorruptAlarm } from './corrupt-alarm.js';
import { LogPresence } from './log-presence.js';
import type { PartRequest, RepairAnswer, RepairRequest } from './protocol.js';
import { RepairDriver } from './repair-driver.js';
import { RepairLog } from './repair-log.js';
import { RepairRequests } from './repair-requests.js';
import { StoreOffer } from './store-offer.js';

export interface RepairApi {
  /** `isVerified` says that the request came with a trusted peer certificate. */
  answer(request: RepairRequest, isVerified: boolean): Promise<RepairAnswer>;
  /** Resolves with undefined if the part is not available. */
  part(request: PartRequest): Promise<Uint8Array | undefined>;
}

export interface RepairParts extends RepairApi {
  tick(nowMs: number): void;
  /** Calls back at once, unless this member is a learner that a repair is about to promote. */
  whenPromoted(then: () => void): void;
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
  const conditions = new RepairConditions(context, integrity);
  const driver = new RepairDriver(context, log, conditions);
  const offer = new StoreOffer(context, conditions);
  const requests = new RepairRequests(context, { log, conditions, driver, offer, access });
  const alarm = new CorruptAlarm(context, integrity);
  const file = new ClusterFile(context);
  const presence = new LogPresence(context);
  const inProgress = ports.metrics.gauge(
    'kv_repair_in_progress',
    'The value is 1 while --autopilot repairs this member.',
    ['server_id'],
  );
  let shown: readonly MemberId[] = [];
  let promoted: (() => void) | undefined;
  const awaitsPromotion = (): boolean => {
    const { current } = log.state;
    return current?.memberId === self && current.promotes && state.membership.isLearner(self);
  };
  return {
    answer: (request, isVerified) => requests.answer(request, isVerified),
    part: (request) => {
      driver.heard();
      return offer.part(request);
    },
    tick: (nowMs) => {
      if (!isOn) return;
      const { current } = log.state;
      const ids = [current?.memberId, current?.replacedId].filter((id) => id !== undefined);
      for (const id of shown) inProgress.set(0, hexOf(id));
      for (const id of ids) inProgress.set(1, hexOf(id));
      shown = ids;
      if (!replica.leadership.isLeader) log.forgetTerm();
      file.tick(nowMs);
      if (log.isEnabled) presence.tick(nowMs);
      conditions.tick(nowMs);
      requests.tick();
      offer.tick(current?.ticket, nowMs);
      driver.tick(current, nowMs);
      if (log.isEnabled) alarm.tick();
      if (promoted === undefined || awaitsPromotion()) return;
      promoted();
      promoted = undefined;
    },
    whenPromoted: (then) => {
      if (isOn && awaitsPromotion()) promoted = then;
      else then();
    },
    close: () =>
      isOn ? Promise.all([offer.close(), file.close()]).then(() => undefined) : undefined,
  };
}
