/**
 * Damages the disks of a minority of the members, and checks that each damage is found and that nothing else is reported.
 *
 * ```
 *   intact ──▶ damaged ──▶ the member exits ──▶ it must refuse to start again ──▶ its disk is lost, and the operator may replace it
 *                 └──▶ a snapshot or a compaction removes the damage first
 * ```
 *
 * With `--autopilot`, the member repairs itself instead of exiting, and `repairs.ts` follows that.
 *
 * Two kinds of damage can break promises until they are found, which `docs/guarantees.md` states. The simulation leaves that window out.
 * A member that runs Raft on a rolled-back or wiped disk reaches only the peers that have seen a later state of it, and no client. It counts as lost
 * if it restarts after a campaign of its own. A member with an altered store reaches no client, and counts as lost if it sends a snapshot or the count of a quota.
 */
import { bufferOver, type LogFields } from '@kv/base';
import { MvccError } from '@kv/mvcc';
import type { Message } from '@kv/raft';
import { WalError } from '@kv/wal';
import { MemberError, type MemberId } from '@kv/member';
import { COUNT_QUOTA, decodeCommand } from '@kv/member/internals';
import { Actor } from '@kv/member/testing';
import type { Chance } from './chance.js';
import type { LogChecker } from './checkers/log-checker.js';
import type { Churn } from './churn.js';
import {
  alterValue,
  flipInLog,
  flipInRecord,
  flipInRow,
  recoverablePosition,
  type Change,
  type LogPosition,
} from './damaged-files.js';
import { findingIn } from './findings.js';
import type { Fleet } from './fleet.js';
import type { Machine, MachineImage, Process } from './machine.js';
import type { Network, NetworkObserver } from './network.js';
import type { Repairs } from './repairs.js';
import type { Timeline } from './timeline.js';
import type { DamageKind } from './options.js';
import { Violation, type Check } from './violation.js';

export interface Damage extends Change {
  /**
   * `remounted` is an intact disk that was away, so a repair may have replaced its ID. `repairing` means that the damaged data are gone, but
   * the repair has not ended.
   */
  readonly kind: 'rollback' | 'remounted' | 'storeFlip' | 'logFlip' | 'alteration' | 'repairing';
  /** The id that the member had when it was damaged. */
  readonly memberId: MemberId | undefined;
  /** The last process that has joined the network with the damaged data. */
  process?: Process;
  /** For a rollback, the processes that have seen a later state than the disk holds. */
  readonly witnesses: readonly Process[];
  /** For a rollback, set once the member has raised its own term. After a restart, no witness has then seen a later state. */
  hasCampaigned?: boolean;
  /** When the running process logged its finding. */
  foundMs?: number | undefined;
  /** Set once the member has exited with its finding on disk. */
  isRecorded?: boolean;
}

/** The finding that each kind of damage justifies. A log that is refused at the start gives none. */
const FINDINGS: Readonly<Record<Damage['kind'], string | undefined>> = {
  rollback: 'rolled-back',
  remounted: undefined,
  storeFlip: 'damaged',
  logFlip: undefined,
  alteration: 'differs',
  repairing: undefined,
};

/** The errors of the WAL that other faults cause. */
const DISK_FAILURES: readonly string[] = ['io', 'no-space', 'sync-failed', 'dead'];

/** The time within which damage must be found once faults have stopped. */
const FIND_MS = 30_000;
/** A member that exits later than this after its finding has given up waiting for a slow disk. */
const RECORD_MS = 3000;

export interface DiskDamageParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly fleet: Fleet;
  readonly log: LogChecker;
  readonly network: Network;
  readonly churn: Pick<Churn, 'canLose'>;
  /** Absent without `--autopilot`. */
  readonly repairs: Repairs | undefined;
  readonly note: (text: string) => void;
}

export class DiskDamage implements NetworkObserver {
  readonly counts = { injected: 0, found: 0 };
  /** How often each kind of damage was injected. */
  readonly kinds: Map<DamageKind, number> = new Map<DamageKind, number>();
  /** How many members have stopped for the scrub's finding, which they may do only if the cluster can spare them. */
  stoppedAsSpare = 0;
  readonly #parts: DiskDamageParts;
  readonly #actor = new Actor('damage');
  /** The latest position that each process has seen each peer vouch for. */
  readonly #seen = new WeakMap<Process, Map<MemberId, LogPosition>>();
  /** The findings that are true, each as a member's id and the kind. */
  readonly #justified = new Set<string>();
  /** The members that have had an altered store. A snapshot from one that has stopped may still be in flight. */
  readonly #altered = new Set<MemberId | undefined>();
  #hasAltered = false;
  #isStopped = false;

  constructor(parts: DiskDamageParts) {
    this.#parts = parts;
    parts.network.observer = this;
  }

  inject(fault: DamageKind, machine: Machine): void {
    const { chance } = this.#parts;
    if (!this.mayDamage(machine)) return;
    if (fault === 'rollback') this.#copyAndRollBack(machine);
    else if (fault === 'wipe') this.#wipeIfRecognized(machine);
    else if (fault === 'alteration') this.#whileDown(machine, 'alteration', alterValue);
    else if (chance.happens(0.25)) this.#whileDown(machine, 'logFlip', flipInLog);
    else if (chance.happens(0.2)) this.#whileDown(machine, 'storeFlip', flipInRow);
    else this.begin(machine, 'storeFlip', flipInRecord(machine, chance));
  }

  /** Records that a stopped or running machine has this damage from now on. It does nothing if no change was made. */
  begin(
    machine: Machine,
    kind: Damage['kind'],
    change: Change | undefined,
    witnesses: readonly Process[] = [],
  ): void {
    if (change === undefined) return;
    const { memberId } = machine;
    this.#parts.note(`${machine.name} is damaged: ${kind}`);
    this.counts.injected += 1;
    if (kind === 'logFlip' || kind === 'storeFlip') this.#count('bitFlip');
    else if (kind === 'alteration') this.#count(kind);
    this.#hasAltered ||= kind === 'alteration';
    if (kind === 'alteration') this.#altered.add(memberId);
    this.#justified.add(`${memberId ?? 0n} ${FINDINGS[kind] ?? 'none'}`);
    this.#parts.repairs?.damaged(machine);
    machine.damage = { ...change, kind, memberId, witnesses };
  }

  /** Empties the disk of a machine, which keeps its flags. To a peer, that is a rollback to the very beginning. */
  wipe(machine: Machine): void {
    const witnesses = this.#witnessesOf(machine, foundedAt(this.#parts.fleet));
    const { joins, isOlder } = machine;
    machine.kill('it is to be wiped');
    machine.wipe();
    this.#count('wipe');
    Object.assign(machine, { joins, isOlder });
    this.begin(machine, 'rollback', { isGone: () => !witnesses.some(isServing) }, witnesses);
  }

  /** Deletes the data directory under a running member. */
  deleteDirectory(machine: Machine): void {
    const witnesses = this.#witnessesOf(machine, foundedAt(this.#parts.fleet));
    const { process } = machine;
    machine.deleteDirectory();
    const isGone = (): boolean => machine.process !== process && !witnesses.some(isServing);
    this.begin(machine, 'rollback', { isGone }, witnesses);
  }

  /** Gives a stopped machine the disk back on which it has run as the member `id`. */
  remount(machine: Machine, volume: MachineImage, id: MemberId | undefined): void {
    const { membership, features } = this.#parts.log;
    machine.putBack(volume);
    const isGone = (): boolean =>
      id !== undefined && !membership.isRemoved(id) && !features.isRepairing;
    machine.damage = { kind: 'remounted', memberId: id, witnesses: [], isGone };
  }

  /** Call it when faults have stopped. Brings all members back, and waits until every damage is found or gone, or else repaired. */
  async settle(): Promise<void> {
    const { fleet, timeline, repairs } = this.#parts;
    this.#isStopped = true;
    if (repairs !== undefined) {
      await repairs.settle((machine) => {
        this.#discard(machine, 'no peer can recognize its rollback any more');
      });
      return;
    }
    if (fleet.damaged.length === 0) return;
    const endMs = timeline.nowMs + FIND_MS;
    while (fleet.damaged.length > 0 && timeline.nowMs < endMs) {
      fleet.revive();
      await timeline.run(timeline.nowMs + 1000);
      for (const machine of fleet.damaged) {
        const isWaiting = machine.member !== undefined && machine.damage?.isGone() === true;
        if (isWaiting) this.#discard(machine, 'its damage cannot be found any more');
      }
    }
    for (const machine of fleet.damaged) this.#judgeUnfound(machine);
  }

  /** Checks a line of a member's log. Any finding that no injected damage explains is a false alarm. */
  logged(machine: Machine, message: string, fields: LogFields): void {
    const { damage } = machine;
    if (damage !== undefined && message === 'failed to record the finding')
      damage.foundMs = -Infinity;
    const finding = findingIn(message, fields);
    if (finding === undefined) return;
    const { id, kind } = finding;
    if (kind === 'disputed' && this.#hasAltered) return;
    if (!this.#justified.has(`${id} ${kind}`))
      this.#fail('member-ended', `false finding: ${finding.text}`);
    else if (damage !== undefined && id === machine.memberId) {
      damage.foundMs = this.#parts.timeline.nowMs;
    }
  }

  /** Handles the exit of a member, and returns true if its damage explains it. */
  ended(machine: Machine, error: Error): boolean {
    const { timeline } = this.#parts;
    const { damage } = machine;
    // A wiped founder whose peer URL has changed since the founding is refused for its flags, which still name the old URL.
    const isStranger =
      damage?.kind === 'rollback' &&
      !machine.joins &&
      error instanceof MemberError &&
      error.code === 'bootstrap_failed';
    if (damage === undefined || !(isAboutDamage(error) || isStranger)) return false;
    if (this.#parts.repairs !== undefined) return false;
    const hasFinding =
      damage.foundMs !== undefined && error instanceof MemberError && damage.isRecorded !== true;
    if (hasFinding && damage.kind === 'storeFlip') this.stoppedAsSpare += 1;
    if (!hasFinding || timeline.nowMs - (damage.foundMs ?? -Infinity) > RECORD_MS) {
      this.counts.found += 1;
      this.#discard(machine, error.message);
      return true;
    }
    damage.isRecorded = true;
    machine.cutPower('none', 0);
    machine.start();
    return true;
  }

  blocks(from: Machine | undefined, to: Machine | undefined): boolean {
    return isKeptFrom(from, to) || isKeptFrom(to, from);
  }

  started(process: Process, id: MemberId): void {
    const { machine } = process;
    this.#parts.repairs?.started(machine, id);
    const { damage, name } = machine;
    if (damage === undefined) return;
    damage.process = process;
    damage.foundMs = undefined;
    if (damage.isRecorded === true) this.#fail('state-hash', `${name} starts despite its finding`);
    // The bit was in a part of the file that holds no record.
    else if (damage.kind === 'logFlip') machine.damage = undefined;
    else if (damage.hasCampaigned === true)
      this.#discardSoon(machine, 'its own campaign has hidden its rollback');
  }

  sent(process: Process, message: Message): void {
    const { damage, name } = process.machine;
    // A process whose directory was deleted under it has forgotten nothing.
    if (damage?.process !== process) return;
    if (damage.kind === 'rollback' && message.type === 'MsgVote') damage.hasCampaigned = true;
    const vouches = message.type === 'MsgAppResp' || message.type === 'MsgVoteResp';
    if (damage.kind === 'rollback' && vouches && !message.reject) {
      this.#fail('state-hash', `${name} sends ${message.type} from a rolled-back disk`);
    }
  }

  withholds({ machine }: Process, message: Message): boolean {
    if (machine.damage?.kind !== 'alteration' || !carriesQuotaCount(message)) return false;
    this.#discardSoon(machine, 'it spreads a count of its altered store');
    return true;
  }

  received(process: Process, message: Message): void {
    if (message.to !== process.machine.memberId) return;
    let index: number | undefined;
    if (message.type === 'MsgAppResp' && !message.reject) index = message.index;
    else if (message.type === 'MsgHeartbeat') index = message.durableIndex;
    if (index === undefined || index === 0) return;
    const seen = this.#seen.get(process) ?? new Map<MemberId, LogPosition>();
    this.#seen.set(process, seen);
    const position = { term: message.term, index };
    if (isLater(position, seen.get(message.from))) seen.set(message.from, position);
  }

  passesSnapshot(from: MemberId): boolean {
    const machine = this.#parts.fleet.find(from);
    if (machine?.damage?.kind !== 'alteration')
      return machine?.member !== undefined || !this.#altered.has(from);
    this.#discardSoon(machine, 'it spreads its altered store');
    return false;
  }

  /** Whether the machine's member is running and intact, and the cluster keeps a quorum without it. */
  mayDamage(machine: Machine): boolean {
    const { memberId, member, damage, standing } = machine;
    if (this.#isStopped || memberId === undefined || member === undefined) return false;
    if (this.#parts.repairs?.mayDamage(machine) === false) return false;
    return standing === 'member' && damage === undefined && this.#parts.churn.canLose(memberId);
  }

  #whileDown(
    machine: Machine,
    kind: Damage['kind'],
    change: (machine: Machine, chance: Chance) => Change | undefined,
  ): void {
    machine.kill('it is to be damaged');
    this.begin(machine, kind, change(machine, this.#parts.chance));
    machine.start();
  }

  #copyAndRollBack(machine: Machine): void {
    const { timeline, chance } = this.#parts;
    const { memberId, member } = machine;
    // A member that is, or may soon be, its cluster's only voter needs no peer, so none can stop it.
    if ((member?.raftStatus().config.voters.length ?? 0) < 3) return;
    const image = machine.takeImage();
    const delayMs = chance.pick([20, 300, 3000]);
    void recoverablePosition(image).then((position) => {
      timeline.after(delayMs, this.#actor, () => {
        if (position === undefined || machine.memberId !== memberId) return;
        if (this.mayDamage(machine)) this.#rollBack(machine, image, position);
      });
    });
  }

  #witnessesOf(machine: Machine, position: LogPosition): readonly Process[] {
    return this.#parts.fleet.members
      .flatMap(({ process }) => process ?? [])
      .filter((process) => {
        const seen = machine.memberId && this.#seen.get(process)?.get(machine.memberId);
        return typeof seen === 'object' && isLater(seen, position);
      });
  }

  #wipeIfRecognized(machine: Machine): void {
    const { fleet, chance, repairs } = this.#parts;
    if (fleet.voters.length < 3 || this.#witnessesOf(machine, foundedAt(fleet)).length === 0)
      return;
    this.wipe(machine);
    // Some members are started with `--initial-cluster-state=existing`.
    if (repairs !== undefined) machine.joins = chance.happens(0.3);
    machine.start();
  }

  #rollBack(machine: Machine, image: MachineImage, position: LogPosition): void {
    const witnesses = this.#witnessesOf(machine, position);
    if (witnesses.length === 0) return;
    machine.kill('it is to be rolled back');
    machine.putBack(image);
    this.#count('rollback');
    // No peer can recognize the rollback once the witnesses are gone, unless they have saved what they saw.
    this.begin(machine, 'rollback', { isGone: () => !witnesses.some(isServing) }, witnesses);
    machine.start();
  }

  #count(kind: DamageKind): void {
    this.kinds.set(kind, (this.kinds.get(kind) ?? 0) + 1);
  }

  #judgeUnfound(machine: Machine): void {
    const { fleet } = this.#parts;
    const { damage, name } = machine;
    const following = fleet.voters.filter(
      (each) => each.damage === undefined && (each.member?.view().leaderId ?? 0n) !== 0n,
    );
    const voters = following[0]?.member?.raftStatus().config.voters.length ?? Infinity;
    // Without a working majority no member can be outvoted, and none with a damaged store may stop.
    if (damage?.kind !== 'rollback' && 2 * following.length <= voters) {
      this.#discard(machine, 'no majority is left');
      return;
    }
    const text = `${name} keeps running despite its ${damage?.kind ?? 'damage'}`;
    throw new Violation('correctness', 'state-hash', text);
  }

  /** For callers that run inside the member's process, which must not be killed under them. */
  #discardSoon(machine: Machine, why: string): void {
    const { damage } = machine;
    this.#parts.timeline.after(0, this.#actor, () => {
      if (machine.damage === damage) this.#discard(machine, why);
    });
  }

  #discard(machine: Machine, why: string): void {
    const { fleet, repairs } = this.#parts;
    machine.kill(why);
    if (repairs !== undefined) {
      this.wipe(machine);
      machine.joins = true;
      machine.start();
    } else if (machine.standing === 'removed') fleet.clear(machine);
    else fleet.lose(machine);
  }

  #fail(check: Check, text: string): void {
    this.#parts.timeline.fail(new Violation('correctness', check, text));
  }
}

/** The log of a founder begins with one entry for each member. */
function foundedAt({ all }: Fleet): LogPosition {
  return { term: 1, index: all.length };
}

function isLater(a: LogPosition, b: LogPosition | undefined): boolean {
  return b === undefined || a.term > b.term || (a.term === b.term && a.index > b.index);
}

function carriesQuotaCount(message: Message): boolean {
  if (message.type !== 'MsgApp') return false;
  return message.entries.some(({ type, data }) => {
    if (type !== 'normal' || data.length === 0) return false;
    const command = decodeCommand(bufferOver(data));
    return command.type === 'featureEntry' && command.entry === COUNT_QUOTA;
  });
}

function isServing(process: Process): boolean {
  return !process.actor.hasEnded && process.machine.standing === 'member';
}

/** `other` is undefined for the clients. */
function isKeptFrom(machine: Machine | undefined, other: Machine | undefined): boolean {
  const damage = machine?.damage;
  if (damage?.kind === 'alteration') return other === undefined;
  if (damage?.kind !== 'rollback' || damage.isRecorded === true) return false;
  // A process that has not opened its member yet only asks questions.
  if (damage.process === undefined || damage.process !== machine?.process) return false;
  return !damage.witnesses.some((process) => process === other?.process);
}

function isAboutDamage(error: unknown): boolean {
  if (error instanceof MemberError)
    return error.code === 'damaged_data' || /already been bootstrapped/.test(error.message);
  if (error instanceof MvccError && error.code === 'corrupt') return true;
  if (error instanceof WalError && !DISK_FAILURES.includes(error.code)) return true;
  return error instanceof Error && isAboutDamage(error.cause);
}
