/**
 * The careless operator's changes of the membership. It removes members that are absent, and gives every machine a place as a voter again.
 *
 * ```
 *   member ──▶ removed ──▶ its process exits ──▶ added ──▶ started, perhaps wrongly ──▶ the error's advice ──▶ promoted
 * ```
 *
 * Once faults have stopped, the operator helps only the members whose trouble it has caused. All others must be repaired by the cluster.
 */
import type { MemberConfig } from '@kv/member';
import { Actor } from '@kv/member/testing';
import { peerUrlOf, type Machine } from '../machine.js';
import { Violation } from '../violation.js';
import { adviceIn, isOverLimit } from './advice.js';
import type { OperatorParts } from './parts.js';
import type { Strangers } from './strangers.js';

/** Without faults, a request that has had no effect after this long never has one. */
const DOUBT_MS = 8000;
/** Without faults, the time within which a process must notice that its member was removed. */
const EXIT_MS = 20_000;
/** The time after which the operator repeats a request for the same machine. */
const REPEAT_MS = 1500;
const START_MS: readonly number[] = [0, 200, 2000];

export class Places {
  readonly #parts: OperatorParts;
  readonly #strangers: Strangers;
  readonly #actor = new Actor('places');
  /** The machines that the operator has added, removed or renamed, so that their flags or their disks may not fit their places. */
  readonly #touched = new Set<Machine>();
  /** The machines whose members are to be removed, on the advice of an error. */
  readonly #toReplace = new Set<Machine>();
  /** The machines that are added on the advice of an error which says nothing about their data. */
  readonly #keepsDisk = new Set<Machine>();
  readonly #askedMs = new Map<Machine, number>();
  /** Without faults, when each process of a removed member was first seen running. */
  readonly #lingersMs = new WeakMap<object, number>();
  #calmMs: number | undefined;

  constructor(parts: OperatorParts, strangers: Strangers) {
    this.#parts = parts;
    this.#strangers = strangers;
    parts.churn.added = (machine) => {
      this.#added(machine);
    };
    while (parts.fleet.all.length < parts.machines) parts.fleet.extend();
  }

  calmDown(): void {
    this.#calmMs = this.#parts.timeline.nowMs;
  }

  findWork(): string | undefined {
    const { churn, timeline } = this.#parts;
    const lastMs = Math.max(this.#calmMs ?? Infinity, ...this.#askedMs.values());
    if (timeline.nowMs - lastMs >= DOUBT_MS) churn.settle();
    return churn.isSettled ? undefined : 'a member that the operator has added does not join';
  }

  /** Whether the member on this machine has a reason to refuse to run. */
  mayRefuse(machine: Machine): boolean {
    return machine.damage !== undefined || this.#touched.has(machine);
  }

  /** Whether the machine may lose what is on its disk now, without costing the cluster its quorum. */
  mayLoseDisk(machine: Machine): boolean {
    const { churn, damage, foundings, log } = this.#parts;
    const { standing, memberId } = machine;
    if (standing !== 'member' || memberId === undefined) return standing === 'removed';
    if (machine.damage === undefined) return damage.mayDamage(machine);
    // A repair makes its member a voter again before it ends, and the quorum may then depend on that member.
    if (machine.damage.kind === 'repairing' && !churn.canLose(memberId)) return false;
    // No peer can tell that a member has run until it has published its name.
    const isUnknown =
      log.membership.find(memberId)?.hasPublished === false &&
      !log.features.isGivenByRepair(memberId);
    return !isUnknown || !foundings.hasHadLog(memberId);
  }

  /** Removes a member that is down or waits for its repair. One that was removed already is started again. */
  removeAbsent(machine: Machine): void {
    const { count } = this.#parts;
    if (machine.standing === 'removed' && !machine.isUp) {
      count('restartRemoved');
      machine.start();
    } else if (machine.member === undefined && this.#remove(machine)) {
      count(machine.isUp ? 'removeWaiting' : 'removeDown');
    }
  }

  /** Provides one more machine than the cluster was meant to have. */
  grow(): void {
    const { fleet, machines } = this.#parts;
    if (fleet.all.length === machines) fleet.extend();
  }

  rename(machine: Machine, name: string): void {
    const { name: before, initialCluster, initialClusterState } = machine.config;
    this.#touched.add(machine);
    machine.flags = {
      name,
      initialClusterState,
      initialCluster: initialCluster.map((each) =>
        each.name === before ? { ...each, name } : each,
      ),
    };
  }

  /** Follows the advice of the error with which a member has exited. While faults go on, the operator often just restarts it. */
  exited(machine: Machine, error: Error): void {
    const { chance, count, note, damage, foundings } = this.#parts;
    const advice = adviceIn(error);
    const isOwnFault = this.#touched.has(machine) || isOverLimit(error);
    const follows = this.#calmMs === undefined ? chance.happens(0.6) : isOwnFault;
    if (advice === undefined || !follows) return;
    count('followAdvice');
    note(`the operator follows the advice for ${machine.name}: ${advice.type}`);
    this.#touched.add(machine);
    if (advice.type === 'useName') this.rename(machine, advice.name);
    else if (machine.standing === 'removed') {
      if (advice.type === 'add') this.#keepsDisk.add(machine);
      this.#add(machine);
    } else if (advice.type !== 'replace') machine.flags = this.#flagsToJoin(machine);
    else if (this.#isUnused(machine) && !foundings.hasHadLog(machine.memberId)) {
      // The member has been removed and added already, so only the last step is left.
      damage.wipe(machine);
      machine.flags = this.#flagsToJoin(machine);
    } else this.#toReplace.add(machine);
  }

  /** Takes the next step towards a cluster in which every machine is a voter. */
  tend(): void {
    const { fleet, log, churn, count, timeline, chance } = this.#parts;
    if (!log.membership.hasVersion) return;
    for (const machine of fleet.all) {
      const { standing, memberId, member } = machine;
      if (timeline.nowMs - (this.#askedMs.get(machine) ?? -Infinity) < REPEAT_MS) continue;
      if (standing === 'spare') this.#add(machine);
      else if (standing === 'removed') {
        if (this.#calmMs === undefined ? chance.happens(0.1) : this.#hasExited(machine))
          this.#add(machine);
      } else if (this.#toReplace.has(machine)) this.#remove(machine);
      else if (memberId !== undefined && member !== undefined && this.#awaitsPromotion(machine)) {
        count('promote');
        this.#askedMs.set(machine, timeline.nowMs);
        churn.promote(memberId);
      }
    }
  }

  #awaitsPromotion(machine: Machine): boolean {
    const { fleet, log } = this.#parts;
    const isRepaired = log.features.repair?.memberId === machine.memberId;
    return this.#touched.has(machine) && fleet.learners.includes(machine) && !isRepaired;
  }

  /** Whether the operator has added the machine's member, and it has never published its name. */
  #isUnused({ memberId }: Machine): boolean {
    const { membership, features } = this.#parts.log;
    if (memberId === undefined || features.isGivenByRepair(memberId)) return false;
    return membership.find(memberId)?.hasPublished === false;
  }

  /** Fails the simulation if the process of a removed member keeps running, although it knows a voter that would tell it. */
  #hasExited({ process, config, name, damage }: Machine): boolean {
    const { timeline, fleet } = this.#parts;
    // `DiskDamage` keeps a member on a rolled-back disk from the peers that would tell it.
    if (process === undefined || (damage?.kind === 'rollback' && damage.process === process))
      return true;
    // A member that runs takes its peers from its log, which is empty if it has just joined.
    const urls = (process.member?.peerApi.members() ?? config.initialCluster).flatMap(
      ({ peerUrls }) => peerUrls,
    );
    const isListed = ({ index, member }: Machine): boolean =>
      member !== undefined && urls.includes(peerUrlOf(index));
    if (!fleet.voters.some(isListed)) return true;
    const sinceMs = this.#lingersMs.get(process) ?? timeline.nowMs;
    this.#lingersMs.set(process, sinceMs);
    if (timeline.nowMs - sinceMs < EXIT_MS) return false;
    throw new Violation('liveness', 'membership', `${name} was removed, and does not exit`);
  }

  /** Returns false if the cluster cannot spare the member. */
  #remove(machine: Machine): boolean {
    const { churn, timeline, log } = this.#parts;
    const { memberId } = machine;
    if (memberId === undefined || log.membership.find(memberId) === undefined) return false;
    if (!churn.canSpare(memberId)) return false;
    this.#touched.add(machine);
    this.#askedMs.set(machine, timeline.nowMs);
    churn.remove(memberId);
    return true;
  }

  #add(machine: Machine): void {
    const { chance, churn, count, timeline } = this.#parts;
    if (this.#strangers.isAt(machine)) return;
    const isLearner = chance.happens(0.6);
    count(isLearner ? 'addLearner' : 'addVoter');
    this.#touched.add(machine);
    this.#askedMs.set(machine, timeline.nowMs);
    churn.add(machine, isLearner);
  }

  /** Starts the member that the log has added at the address of this machine. */
  #added(machine: Machine): void {
    const { chance, count, timeline, damage, fleet } = this.#parts;
    this.#toReplace.delete(machine);
    if (this.#strangers.isAt(machine)) {
      machine.standing = 'lost';
      return;
    }
    const keepsDisk = this.#keepsDisk.delete(machine);
    const hasRun = machine.hasRun && this.#calmMs === undefined;
    const mistake = hasRun ? chance.pick(['none', 'none', 'oldFlags', 'oldDisk']) : 'none';
    if (mistake !== 'none') count('startAddedWrongly');
    // This may be an event of the machine's own process, which must not be ended from within.
    const { memberId } = machine;
    timeline.after(0, this.#actor, () => {
      if (machine.memberId !== memberId || !fleet.members.includes(machine)) return;
      if (mistake !== 'oldDisk' && !keepsDisk) damage.wipe(machine);
      if (mistake !== 'oldFlags') machine.flags = this.#flagsToJoin(machine);
      timeline.after(chance.pick(START_MS), this.#actor, () => {
        if (machine.standing === 'member') machine.start();
      });
    });
  }

  /** The flags that `member add` prints. The machine keeps them, however the membership changes afterwards. */
  #flagsToJoin({ config }: Machine): Partial<MemberConfig> {
    const initialCluster = this.#parts.fleet.initialCluster();
    return { name: config.name, initialClusterState: 'existing', initialCluster };
  }
}
