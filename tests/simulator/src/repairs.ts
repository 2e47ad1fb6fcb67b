/**
 * Follows the repairs of a cluster with `--autopilot`. It checks that only damaged data are discarded, that no id outlives its log, and that
 * the cluster returns to full strength without an operator.
 *
 * ```
 *   damaged ──▶ the member fails ──▶ it asks the cluster ──▶ repairing ──▶ the log ends the repair ──▶ intact
 * ```
 */
import { isRepairable, MemberError, type MemberId } from '@kv/member';
import { clusterService } from '@kv/proto';
import { Actor } from '@kv/member/testing';
import type { LogChecker } from './checkers/log-checker.js';
import type { Connections } from './connection.js';
import type { Fleet } from './fleet.js';
import type { Machine, Process } from './machine.js';
import { ROOM_BYTES, type Lost } from './repair-host.js';
import type { Timeline } from './timeline.js';
import { Violation } from './violation.js';

/** A member is repaired three times a day at most, and one damage can take two repairs. */
const DAMAGES_MAX = 2;
/** The time within which the cluster must be whole once faults have stopped. */
const REPAIR_MS = 90_000;
/** Damage that a snapshot or a compaction has removed counts as gone once its member has not acted on it for this long. */
const UNNOTICED_MS = 12_000;
const STEP_MS = 1000;

export interface RepairsParts {
  readonly timeline: Timeline;
  readonly fleet: Fleet;
  readonly log: LogChecker;
  readonly connections: Connections;
  readonly note: (text: string) => void;
}

export class Repairs {
  readonly counts = { stores: 0, logs: 0, setAside: 0 };
  /** Returns what an operator still has to do before the cluster is whole. */
  findOperatorWork: () => string | undefined = () => undefined;
  readonly #parts: RepairsParts;
  readonly #actor = new Actor('repairs');
  readonly #damages = new Map<Machine, number>();
  /** The id with which each machine last joined the network. */
  readonly #ids = new Map<Machine, MemberId>();
  /** The ids whose log a repair has discarded. */
  readonly #retired = new Set<MemberId | undefined>();

  constructor(parts: RepairsParts) {
    this.#parts = parts;
  }

  mayDamage(machine: Machine): boolean {
    this.#noticeRepaired();
    const { features, membership } = this.#parts.log;
    const hasRun = membership.members.every(
      ({ id, isLearner, hasPublished }) => hasPublished || (isLearner && id !== machine.memberId),
    );
    return features.canRepair && hasRun && (this.#damages.get(machine) ?? 0) < DAMAGES_MAX;
  }

  damaged(machine: Machine): void {
    this.#damages.set(machine, (this.#damages.get(machine) ?? 0) + 1);
  }

  /** Handles the exit of a member, and returns true if it now repairs itself. */
  ended(machine: Machine, error: Error): boolean {
    const { damage, config, process } = machine;
    if (damage === undefined || error === process?.failure || !isRepairable(config, error))
      return false;
    const isRemoved = error instanceof MemberError && error.code === 'removed';
    if (machine.hasLostDirectory && !isRemoved && !this.#isGranted(process, 'log')) {
      this.#fail(`${machine.name} closes its deleted store without a grant`);
    }
    machine.kill(error.message);
    machine.start(error);
    return true;
  }

  /** Whether a damaged member may exit like this and be started again. A member that lags can refuse what the leader would allow. */
  mayExit({ damage }: Machine, error: Error): boolean {
    const codes = ['damaged_data', 'bootstrap_failed', 'removed'];
    return damage !== undefined && error instanceof MemberError && codes.includes(error.code);
  }

  setAside(machine: Machine, lost: Lost): void {
    this.#parts.note(`${machine.name} sets its ${lost} aside`);
    this.counts.setAside += 1;
    if (machine.damage === undefined) this.#fail(`${machine.name} discards its intact ${lost}`);
    this.#checkGrant(machine, lost);
    if (lost === 'log') this.#retired.add(this.#ids.get(machine));
    this.#beginRepairing(machine);
  }

  started(machine: Machine, id: MemberId): void {
    const { damage, memberId, name } = machine;
    if (damage?.kind === 'repairing' && this.#retired.has(id)) {
      this.#fail(`${name} runs with the id of a log that it has discarded`);
    }
    if (id === memberId && id !== damage?.memberId) this.#beginRepairing(machine);
    this.#ids.set(machine, id);
  }

  /** Waits until the cluster is whole. `wipe` is called for a member that runs on a rolled-back disk which no peer can recognize any more. */
  async settle(wipe: (machine: Machine) => void): Promise<void> {
    const { fleet, timeline } = this.#parts;
    const endMs = timeline.nowMs + REPAIR_MS;
    const goneSinceMs = new Map<Machine['process'], number>();
    for (let problem = this.#findProblem(); problem !== undefined; problem = this.#findProblem()) {
      if (timeline.nowMs >= endMs) throw new Violation('liveness', 'progress', problem);
      fleet.revive();
      this.#removeAbsentLearner();
      await timeline.run(timeline.nowMs + STEP_MS);
      this.#noticeRepaired();
      for (const machine of fleet.damaged) {
        const { member, damage, process } = machine;
        if (member === undefined || damage?.isGone() !== true) continue;
        const sinceMs = goneSinceMs.get(process) ?? timeline.nowMs;
        goneSinceMs.set(process, sinceMs);
        if (damage.kind === 'rollback') wipe(machine);
        else if (timeline.nowMs - sinceMs >= UNNOTICED_MS) machine.damage = undefined;
      }
    }
  }

  /** The log must have recorded a repair for this very process, and the process must have seen room to finish it. */
  #checkGrant({ process, name, disk }: Machine, lost: Lost): void {
    const asker = process?.predecessor ?? process;
    if (!this.#isGranted(asker, lost)) this.#fail(`${name} sets its ${lost} aside without a grant`);
    if (disk.freeBytes() < ROOM_BYTES && asker?.seen.room !== true) {
      this.#fail(`${name} sets its ${lost} aside without room to finish`);
    }
  }

  #isGranted(process: Process | undefined, lost: Lost): boolean {
    const tickets = [...(process?.earlyTexts.values() ?? [])];
    return this.#parts.log.features.grants.some(
      ({ ticket, replacedId }) =>
        tickets.includes(ticket) && (lost === 'store' || replacedId !== undefined),
    );
  }

  #findProblem(): string | undefined {
    const { fleet, log } = this.#parts;
    const [damaged] = fleet.damaged;
    if (damaged !== undefined)
      return `${damaged.name} is not repaired: ${damaged.damage?.kind ?? ''}`;
    if (log.features.isRepairing) return 'a repair does not end';
    if (log.model.isCorrupt) return 'the CORRUPT alarm stays';
    if (fleet.voters.length < fleet.all.length) return 'a member is no voter any more';
    return this.findOperatorWork();
  }

  /** The fault `membership` may have left a learner that never starts in the only place for one. Removing it ends that fault. */
  #removeAbsentLearner(): void {
    const { fleet, log, connections } = this.#parts;
    const absent = log.membership.members.find(({ peerUrls: [url = ''] }) => !fleet.at(url));
    if (absent === undefined) return;
    for (const machine of fleet.members) {
      void connections.call(
        this.#actor,
        machine,
        clusterService.memberRemove,
        { ID: absent.id },
        STEP_MS,
      );
    }
  }

  #beginRepairing(machine: Machine): void {
    const { damage } = machine;
    if (damage === undefined) return;
    machine.damage = {
      kind: 'repairing',
      memberId: damage.memberId,
      witnesses: [],
      isGone: () => false,
    };
  }

  #noticeRepaired(): void {
    const { fleet, log, note } = this.#parts;
    if (log.features.isRepairing) return;
    for (const machine of [...fleet.voters, ...fleet.learners]) {
      const { damage, member, memberId, name } = machine;
      if (damage?.kind !== 'repairing' || member === undefined) continue;
      note(`${name} is repaired`);
      this.counts[memberId === damage.memberId ? 'stores' : 'logs'] += 1;
      machine.damage = undefined;
    }
  }

  #fail(text: string): void {
    this.#parts.timeline.fail(new Violation('correctness', 'durability', text));
  }
}
