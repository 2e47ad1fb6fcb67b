/**
 * An operator who makes the usual mistakes in a cluster with `--autopilot`, while repairs are in progress and between them. `actions.ts`
 * lists them, and `places.ts` brings back the members that they have cost.
 *
 * The operator is careless but lucky: a majority of the voters always keeps its data, so the cluster never needs a restore.
 */
import { isRepairable, MemberError, type MemberId } from '@kv/member';
import { Actor } from '@kv/member/testing';
import type { Machine, Process } from '../machine.js';
import { Violation } from '../violation.js';
import type { Mistake } from './actions.js';
import type { OperatorParts } from './parts.js';
import { Places } from './places.js';
import { Strangers } from './strangers.js';

/** The errors with which a member may refuse to run where or how the operator has started it. */
const REFUSALS: readonly string[] = [
  'removed',
  'bootstrap_failed',
  'config_mismatch',
  'damaged_data',
];
/** How long a mistake lasts until the operator notices it. A repair of a log takes about six seconds. */
const LASTS_MS: readonly number[] = [300, 2000, 5000, 9000];
const TEND_MS = 400;

export class CarelessOperator {
  readonly #parts: OperatorParts;
  readonly #actor = new Actor('careless operator');
  readonly #strangers: Strangers;
  readonly #places: Places;
  readonly #toStart = new Set<Machine>();
  /** The number of mistakes that the operator has yet to undo. */
  #pending = 0;
  #renames = 0;
  #phase: 'careless' | 'careful' | 'gone' = 'careless';

  constructor(parts: OperatorParts) {
    this.#parts = parts;
    this.#strangers = new Strangers(parts);
    this.#places = new Places(parts, this.#strangers);
    parts.log.features.granted = ({ ticket }) => {
      this.#strangers.checkGrant(ticket);
    };
  }

  /** Call it after the founders have been started. */
  start(): void {
    const { chance, fleet, cutPowerSoon, count, isStrict } = this.#parts;
    for (const machine of fleet.members) {
      if (!chance.happens(isStrict ? 0.5 : 0.15)) continue;
      count(isStrict ? 'crashStrictFounding' : 'crashFounding');
      cutPowerSoon(machine);
    }
    this.#plan();
    this.#tend();
  }

  /** From now on, the operator makes no new mistake, and only undoes the earlier ones. */
  calmDown(): void {
    this.#phase = 'careful';
    this.#places.calmDown();
  }

  /** Returns what the operator still has to do, or undefined if nothing is left. */
  findWork(): string | undefined {
    return this.#pending > 0 ? 'the operator has not finished' : this.#places.findWork();
  }

  leave(): void {
    this.#phase = 'gone';
  }

  /** Call it when a process joins the network as the member `id`. */
  started(process: Process, id: MemberId): void {
    const { foundings, timeline, log } = this.#parts;
    const { machine } = process;
    try {
      const origin = foundings.started(process, id);
      if (origin === 'gap') this.#stopSecondFounding(process);
      // A member that the operator has added anew owes nothing to the data that were here before.
      else if (origin === 'first' && !log.features.isGivenByRepair(id)) machine.damage = undefined;
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      timeline.fail(error);
    }
  }

  /** Handles the exit of a member, and returns true if an action of the operator explains it. */
  ended(machine: Machine, error: Error): boolean {
    const { chance } = this.#parts;
    const isRefusal = error instanceof MemberError && REFUSALS.includes(error.code);
    if (!isRefusal || !this.#places.mayRefuse(machine)) return false;
    const repairs = isRepairable(machine.config, error) && error !== machine.process?.failure;
    machine.kill(error.message);
    // Only the cluster can tell a removal from a repair, so the daemon asks it before it exits.
    if (repairs && error.code === 'removed') machine.start(error);
    else {
      if (this.#phase !== 'gone') this.#places.exited(machine, error);
      this.#startAfter(chance.waitMs(500), machine);
    }
    return true;
  }

  #plan(): void {
    const { timeline, chance, options } = this.#parts;
    timeline.after(chance.waitMs(options.everyMs), this.#actor, () => {
      if (this.#phase !== 'careless') return;
      this.#plan();
      this.#act();
    });
  }

  #tend(): void {
    this.#parts.timeline.after(TEND_MS, this.#actor, () => {
      if (this.#phase === 'gone') return;
      // Looking at a member can touch its store, and a power failure there ends this event.
      this.#tend();
      this.#places.tend();
    });
  }

  #act(): void {
    const { chance, fleet, log, options } = this.#parts;
    if (!log.features.canRepair) return;
    // The member that is already in trouble gets most of the attention.
    const troubled = [...fleet.damaged, ...fleet.lost, ...fleet.removed];
    // A founder that lists only itself may lose its disk only once the cluster has grown and is healthy, which is too rare to leave to chance.
    const loneFounder = fleet.members.find(
      (each) =>
        each.config.initialClusterState === 'new' &&
        each.config.initialCluster.length === 1 &&
        each.damage === undefined &&
        this.#places.mayLoseDisk(each),
    );
    const machine =
      loneFounder ??
      chance.pick(troubled.length > 0 && chance.happens(0.7) ? troubled : fleet.members);
    const make: Readonly<Record<Mistake, () => void>> = {
      wipe: this.#wipe.bind(this, machine),
      remove: this.#places.removeAbsent.bind(this.#places, machine),
      stranger: this.#startStranger.bind(this, machine),
      mountLate: this.#mountLate.bind(this, machine),
      deleteDirectory: this.#deleteDirectory.bind(this, machine),
      fillDisk: this.#fillDisk.bind(this, machine),
      rename: this.#rename.bind(this, machine),
      recreateAll: this.#recreateAll.bind(this),
      grow: this.#places.grow.bind(this.#places),
    };
    make[chance.pick(options.mistakes)]();
    this.#strangers.restart();
  }

  #wipe(machine: Machine): void {
    const { count, isStrict } = this.#parts;
    if (!this.#places.mayLoseDisk(machine)) return;
    const { initialClusterState, initialCluster } = machine.config;
    if (machine.standing === 'removed') count('restartRemoved');
    else if (initialClusterState === 'existing') count('wipeJoiner');
    else if (initialCluster.length === 1) count('wipeLoneFounder');
    else count(isStrict ? 'wipeStrictFounder' : 'wipeFounder');
    this.#parts.damage.wipe(machine);
    machine.start();
  }

  #mountLate(machine: Machine): void {
    const { damage, count, note } = this.#parts;
    if (machine.damage !== undefined || !this.#places.mayLoseDisk(machine)) return;
    note(`the volume of ${machine.name} is not mounted`);
    machine.kill('its machine reboots');
    const { memberId } = machine;
    const volume = machine.takeImage();
    damage.wipe(machine);
    machine.start();
    this.#undoLater(() => {
      if (!this.#places.mayLoseDisk(machine)) return;
      count('mountLate');
      machine.kill('its volume is mounted');
      damage.remount(machine, volume, memberId);
      machine.start();
    });
  }

  #deleteDirectory(machine: Machine): void {
    const { damage, count } = this.#parts;
    const isServing = machine.member !== undefined && machine.damage === undefined;
    if (!isServing || !this.#places.mayLoseDisk(machine)) return;
    count('deleteDirectory');
    damage.deleteDirectory(machine);
  }

  #fillDisk(machine: Machine): void {
    const { chance, count, note } = this.#parts;
    count('fillDisk');
    // With a few megabytes the member runs, but has no room for a repair.
    const freeBytes = chance.pick([0, 20_000, 4_000_000, 4_000_000]);
    note(`${machine.name} has ${freeBytes} bytes free`);
    const { disk } = machine;
    machine.diskIsFaulty = true;
    disk.limitSpace(freeBytes);
    this.#undoLater(() => {
      disk.limitSpace(Infinity);
    });
  }

  #rename(machine: Machine): void {
    const { chance, count } = this.#parts;
    if (machine.standing !== 'member') return;
    count('rename');
    const name = `${machine.name}-renamed${++this.#renames}`;
    machine.kill(`it is to be called ${name}`);
    this.#places.rename(machine, name);
    this.#startAfter(chance.between(1, 500), machine);
  }

  #recreateAll(): void {
    const { chance, fleet, count } = this.#parts;
    count('recreateAll');
    for (const machine of fleet.members) {
      machine.kill('all are recreated');
      this.#startAfter(chance.pick([1, 100, 1000, 2500]), machine);
    }
  }

  #startStranger(machine: Machine): void {
    const { fleet, damage, count } = this.#parts;
    if (machine.standing !== 'member' || !this.#places.mayLoseDisk(machine)) return;
    count('startStranger');
    machine.kill('its machine is reused');
    fleet.lose(machine);
    this.#strangers.arrive(machine);
    this.#undoLater(() => {
      this.#strangers.leave(machine);
      if (machine.standing !== 'lost') return;
      machine.standing = 'member';
      damage.wipe(machine);
      machine.start();
    });
  }

  /**
   * Ends a second founding within the documented gap. A founder that lists other members has no quorum, and `DiskDamage` lets it run until a
   * peer recognizes it. Any other one would break the promises at once, so its disk is emptied again.
   */
  #stopSecondFounding({ machine, actor }: Process): void {
    const { timeline, chance, damage, note } = this.#parts;
    note(`${machine.name} founds its cluster again, within the documented gap`);
    const { name, initialCluster } = machine.config;
    // The first entries of a log contain the founders' names.
    const hasSameEntries = initialCluster.length > 1 && name === machine.name;
    if (hasSameEntries && machine.damage?.kind === 'rollback') return;
    const { disk } = machine;
    actor.end();
    timeline.after(0, this.#actor, () => {
      if (machine.disk !== disk) return;
      damage.wipe(machine);
      this.#startAfter(chance.between(500, 3000), machine);
    });
  }

  #startAfter(ms: number, machine: Machine): void {
    if (this.#toStart.has(machine)) return;
    this.#toStart.add(machine);
    this.#parts.timeline.after(ms, this.#actor, () => {
      this.#toStart.delete(machine);
      if (machine.standing === 'member') machine.start();
    });
  }

  #undoLater(undo: () => void): void {
    const { timeline, chance } = this.#parts;
    this.#pending += 1;
    timeline.after(chance.pick(LASTS_MS), this.#actor, () => {
      this.#pending -= 1;
      undo();
    });
  }
}
