/** Tracks the machines of a simulation, and the role of each in the cluster according to the Raft log. */
import { invariant } from '@kv/wire';
import { defaultMemberConfig, foundingMemberId, type InitialMember } from '@kv/member';
import type { ModelRepair } from './checkers/feature-model.js';
import type { MembershipModel, MembershipStep, ModelMember } from './checkers/membership-model.js';
import { machineIndexOf, peerUrlOf, type Machine } from './machine.js';

/** The maximum number of machines, including those of the founding members. */
const MACHINES_MAX = 8;

export class Fleet {
  /** Returns the repair that is in progress. */
  repair: () => ModelRepair | undefined = () => undefined;
  readonly #machines: Machine[];
  readonly #model: MembershipModel;
  readonly #make: (index: number) => Machine;

  /** Creates the machines of the founding members. `make` creates the machine with a given index. */
  constructor(founders: number, model: MembershipModel, make: (index: number) => Machine) {
    this.#model = model;
    this.#make = make;
    this.#machines = Array.from({ length: founders }, (_, index) => make(index));
    for (const machine of this.#machines) {
      const { initialClusterToken } = defaultMemberConfig;
      machine.memberId = foundingMemberId([peerUrlOf(machine.index)], initialClusterToken);
    }
  }

  /** All machines that have been created, in order of their index. */
  get all(): readonly Machine[] {
    return this.#machines;
  }

  /** The machines that belong to the cluster and still have their disks. They are running, or will be restarted. */
  get members(): readonly Machine[] {
    return this.#machines.filter(({ standing }) => standing === 'member');
  }

  get voters(): readonly Machine[] {
    return this.members.filter((machine) => this.#memberOf(machine)?.isLearner === false);
  }

  get learners(): readonly Machine[] {
    return this.members.filter((machine) => this.#memberOf(machine)?.isLearner === true);
  }

  /** The machines that still belong to the cluster but have lost their disks, so they will never return. */
  get lost(): readonly Machine[] {
    return this.#machines.filter(({ standing }) => standing === 'lost');
  }

  /** The machines with damaged data that have not been given up yet. */
  get damaged(): readonly Machine[] {
    return this.members.filter(({ damage }) => damage !== undefined);
  }

  get removed(): readonly Machine[] {
    return this.#machines.filter(({ standing }) => standing === 'removed');
  }

  /**
   * Returns a machine with an empty disk that is not a member, creating one if needed. Returns undefined if the limit
   * on machines has been reached.
   */
  spare(): Machine | undefined {
    const idle = this.#machines.find(({ standing }) => standing === 'spare');
    return idle !== undefined || this.#machines.length >= MACHINES_MAX ? idle : this.extend();
  }

  /** Creates a machine with an empty disk that is not a member. */
  extend(): Machine {
    const made = this.#make(this.#machines.length);
    made.standing = 'spare';
    made.joins = true;
    this.#machines.push(made);
    return made;
  }

  /** Returns the machine that a peer URL refers to. */
  at(url: string): Machine | undefined {
    const index = machineIndexOf(url);
    return index === undefined ? undefined : this.#machines[index];
  }

  /** Returns the leader's machine according to the member on the machine `witness`. */
  leader(witness: Machine): Machine | undefined {
    const id = witness.member?.context().replica.leadership.leaderId;
    const leader = id === undefined ? undefined : this.find(id);
    return leader?.standing === 'member' ? leader : undefined;
  }

  find(id: bigint): Machine | undefined {
    return this.#machines.find(({ memberId }) => memberId === id);
  }

  /**
   * Updates the machines after the log has changed the membership. If the change added a member, returns its machine,
   * which the caller must start so that it joins. Its old data are erased, unless `keepsDisk` leaves that to the caller.
   */
  follow({ kind, member }: MembershipStep, keepsDisk: boolean): Machine | undefined {
    if (this.#followRepair({ kind, member })) return undefined;
    if (kind === 'removed') {
      const machine = this.find(member.id);
      if (machine?.standing === 'lost') this.clear(machine);
      else if (machine !== undefined) machine.standing = 'removed';
      return undefined;
    }
    const url = member.peerUrls[0];
    const machine = kind === 'added' && url !== undefined ? this.at(url) : undefined;
    // The first entries of the log add the founding members, whose machines are already set up.
    if (machine === undefined || machine.memberId === member.id) return undefined;
    // A repair may just have removed the machine's old ID.
    invariant(this.#memberOf(machine) === undefined, 'no machine is two members', {
      machine: machine.name,
    });
    // A long-delayed addition can take effect after the machine has been added and removed in the meantime.
    if (machine.standing === 'removed' && !keepsDisk) machine.wipe();
    machine.standing = 'member';
    machine.memberId = member.id;
    return machine;
  }

  /** Returns the `--initial-cluster` for a joining member: all current members, under the names of their machines. */
  initialCluster(): readonly InitialMember[] {
    return this.#model.members.map(({ id, peerUrls }) => ({
      name: this.find(id)?.memberName ?? `absent-${id.toString(16)}`,
      peerUrls,
    }));
  }

  /** Ends the faults of all members' machines, and starts those that are down. */
  revive(): void {
    for (const machine of this.members) {
      machine.forgive();
      machine.syncMs = [1, 3];
      machine.resume();
      machine.start();
    }
  }

  /** Destroys a machine's disk. Its member stays in the cluster, but can never return. */
  lose(machine: Machine): void {
    machine.wipe();
    machine.standing = 'lost';
  }

  /** Wipes the machine of a removed member, so that it can be used again. */
  clear(machine: Machine): void {
    machine.wipe();
    machine.standing = 'spare';
    machine.memberId = undefined;
  }

  /** Returns true if the step is part of a repair. The machine then remains a member, and asks for its new id by itself. */
  #followRepair({
    kind,
    member: {
      id,
      peerUrls: [url = ''],
    },
  }: MembershipStep): boolean {
    const machine = this.at(url);
    const repair = this.repair();
    if (kind === 'removed') return id === repair?.replacedId;
    if (kind !== 'added' || id !== repair?.memberId || machine === undefined) return false;
    machine.memberId = id;
    // The leader may have decided on the repair just before an operator removed the member.
    if (machine.standing === 'removed') machine.standing = 'member';
    else if (machine.standing === 'spare') machine.standing = 'lost';
    return true;
  }

  #memberOf({ memberId }: Machine): ModelMember | undefined {
    return memberId === undefined ? undefined : this.#model.find(memberId);
  }
}
