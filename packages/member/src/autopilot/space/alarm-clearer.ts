/**
 * The leader clears the NOSPACE alarms that members have raised, once every member has room again. It keeps no
 * state: the alarms themselves say who raised them (see `state/alarms.ts`), so a new leader simply continues.
 */
import { hexOf } from '@kv/base';
import type { MemberId } from '../../ports/ids.js';
import { RequestField } from '../../requests/entry-codec.js';
import { encodeAlarmDeactivation } from '../../requests/state-codec.js';
import { automaticAlarmId } from '../../state/alarms.js';
import type { MemberContext } from '../../context/context.js';
import { LOWER_MARK } from './compaction-policy.js';
import { askSpaceReport, spaceReport, type SpaceReport } from './space-report.js';

const CHECK_MS = 1000;
const LOG_MS = 60_000;

export class AlarmClearer {
  readonly #context: MemberContext;
  /** The earliest time for the next check. It is Infinity while the members are being asked. */
  #checkFromMs = -Infinity;
  #loggedAtMs = -Infinity;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  tick(nowMs: number): void {
    const { state, replica, fail } = this.#context;
    if (!state.alarms.isAny || !replica.leadership.isLeader || nowMs < this.#checkFromMs) return;
    const raisers = state.alarms.automatic('nospace');
    if (raisers.length === 0) return;
    this.#checkFromMs = Infinity;
    this.#check(raisers).catch(fail);
  }

  /** If a member fills up between its report and the clearing, its next refused write raises the alarm again. */
  async #check(raisers: readonly MemberId[]): Promise<void> {
    const { config, state, replica, ports, quota, storage, signal } = this.#context;
    const { clock, logger, peers } = ports;
    const obstacles = await Promise.all(
      state.membership.members().map(async ({ id }) => {
        const isSelf = id === storage.identity.memberId;
        const obstacle = obstacleIn(isSelf ? spaceReport(quota) : await askSpaceReport(peers, id));
        return obstacle === undefined ? [] : [`${hexOf(id)} ${obstacle}`];
      }),
    );
    const nowMs = clock.monotonicMs();
    this.#checkFromMs = nowMs + CHECK_MS;
    if (signal.aborted || !replica.leadership.isLeader) return;
    if (obstacles.flat().length === 0) {
      for (const id of raisers) this.#clear(id);
      this.#loggedAtMs = -Infinity;
    } else if (nowMs - this.#loggedAtMs >= LOG_MS) {
      this.#loggedAtMs = nowMs;
      logger.log('warn', 'the NOSPACE alarm stays', {
        members: obstacles.flat(),
        ...(config.keepHistory === true && { 'keep-history': true }),
      });
    }
  }

  #clear(id: MemberId): void {
    const { proposer } = this.#context.replica;
    const { logger } = this.#context.ports;
    const request = encodeAlarmDeactivation(automaticAlarmId(id), 'nospace');
    const fields = { 'alarm-member-id': id };
    proposer.propose(proposer.draft(RequestField.alarm, request), {
      applied: () => {
        logger.log('info', 'cleared the NOSPACE alarm: all members have room', fields);
      },
      failed: (error) => {
        logger.log('warn', 'failed to clear the NOSPACE alarm', { ...fields, error });
      },
    });
  }
}

function obstacleIn(report: SpaceReport | undefined): string | undefined {
  if (report === undefined) return 'is unreachable, or runs etcd or an older release';
  const percent = (part: number): string => `${Math.floor(100 * part)} %`;
  const wanted = `and must be below ${percent(LOWER_MARK)}`;
  if (report.diskPart >= LOWER_MARK)
    return `uses ${percent(report.diskPart)} of its quota, ${wanted}`;
  if (report.memoryPart < LOWER_MARK) return undefined;
  return `uses ${percent(report.memoryPart)} of the memory for data, ${wanted}`;
}
