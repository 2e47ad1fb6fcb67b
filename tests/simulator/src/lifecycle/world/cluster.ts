/** A cluster of real members on a network of its own, together with the timeline that the model expects it to serve. */
import { errorOf } from '@kv/base';
import { defaultMemberConfig } from '@kv/member';
import type { InitialMember, Member, MemberConfig, Witness } from '@kv/member';
import { MachineClock, MemberNetwork } from '@kv/member/testing';
import { contentsOf, describeContents, exceedsQuota, type Write } from '../model/state.js';
import type { Point, Timeline } from '../model/timeline.js';
import { demand, Violation } from '../violation.js';
import { walDirOf } from './disk.js';
import { MemberProcess } from './member-process.js';
import { isCounting, readContents, requestFor } from './requests.js';
import { START_MS } from './time.js';
import type { World } from './world.js';

const COUNT_POLL_MS = 100;
const COUNT_MS_MAX = 10_000;

export interface Machine {
  readonly name: string;
  readonly clock: MachineClock;
  dataDir: string;
  process: MemberProcess | undefined;
}

/** A `deaf` member receives nothing from its peers, and a `mute` one cannot send to them. */
export type Break = 'alone' | 'deaf' | 'mute';

export interface ClusterOptions {
  /** Default: the founders that the seed has chosen. */
  readonly founders?: readonly InitialMember[];
  /** Default: true. */
  readonly backsUp?: boolean;
}

/** A write that was sent and may still be applied. */
export interface PendingWrite {
  readonly write: Write;
  readonly mark: Buffer;
  readonly beganMs: number;
  /** Entries up to this index were applied before the write was sent. */
  readonly afterEntry: number;
  /** Set when the first member applies it. */
  point?: Point;
}

export class Cluster {
  readonly timeline: Timeline;
  readonly machines: Machine[] = [];
  readonly #world: World;
  readonly #founders: readonly InitialMember[];
  readonly #backsUp: boolean;
  readonly #network: MemberNetwork<MemberProcess>;
  #pending: PendingWrite | undefined;
  #broken: { readonly process: MemberProcess; readonly kind: Break } | undefined;

  constructor(world: World, timeline: Timeline, options: ClusterOptions = {}) {
    this.#world = world;
    this.timeline = timeline;
    this.#founders = options.founders ?? world.settings.founders;
    this.#backsUp = options.backsUp ?? true;
    this.#network = new MemberNetwork(world.time.events, {
      passes: (from, to) => !from.isKilled && !to.isKilled && !this.#isCut(from, to),
    });
  }

  /** The machines whose members run and are not broken. */
  get running(): readonly Machine[] {
    return this.machines.filter(
      ({ process }) => process !== undefined && process !== this.#broken?.process,
    );
  }

  /** Breaks the links of a member for good. It keeps running, and can still reach the backup folder. */
  breakLinks({ process }: Machine, kind: Break): void {
    this.#broken = process && { process, kind };
  }

  #isCut(from: MemberProcess, to: MemberProcess): boolean {
    if (this.#broken === undefined) return false;
    const { process, kind } = this.#broken;
    return (from === process && kind !== 'deaf') || (to === process && kind !== 'mute');
  }

  /** Adds a machine with a correct clock, and does not start it. */
  add(name: string, dataDir: string): Machine {
    const clock = new MachineClock(this.#world.time.events, { wallStartMs: START_MS });
    const machine = { name, clock, dataDir, process: undefined };
    this.machines.push(machine);
    return machine;
  }

  configOf({ name, dataDir }: Machine): MemberConfig {
    return {
      ...defaultMemberConfig,
      ...this.#world.settings.member,
      name,
      dataDir,
      walDir: walDirOf(dataDir),
      initialCluster: this.#founders,
      initialAdvertisePeerUrls: this.#founders.find((each) => each.name === name)?.peerUrls ?? [],
    };
  }

  async start(machine: Machine, forceNewCluster = false): Promise<MemberProcess> {
    const world = this.#world;
    const { name } = machine;
    const process = new MemberProcess({
      world,
      // The model compares every revision of the history, which a bump would compact.
      config: { ...this.configOf(machine), forceNewCluster, forceNewClusterBumpRevision: 0 },
      machineClock: machine.clock,
      network: this.#network,
      timeline: this.timeline,
      witness: this.#witness,
      backsUp: this.#backsUp,
    });
    try {
      await world.time.finish(process.start(), `${name} to start`);
    } catch (cause) {
      if (cause instanceof Violation) throw cause;
      const message = `${name} does not start: ${errorOf(cause).message}`;
      throw new Violation('member-exited', message, { cause });
    }
    machine.process = process;
    return process;
  }

  /** Starts every member that is down, and checks what all of them serve. */
  async startAll(): Promise<void> {
    for (const machine of this.machines)
      if (machine.process === undefined) await this.start(machine);
    await this.check();
  }

  async stop(machines: readonly Machine[] = this.running): Promise<void> {
    for (const machine of machines) {
      await machine.process?.stop();
      machine.process = undefined;
    }
  }

  async kill(machines: readonly Machine[] = this.running): Promise<void> {
    await MemberProcess.kill(machines.flatMap(({ process }) => process ?? []));
    for (const machine of machines) machine.process = undefined;
  }

  /** Waits until the running members are ready and agree on one of them as their leader. */
  async leader(): Promise<Machine> {
    const find = (): Machine | undefined => {
      for (const { name, process } of this.running) {
        const cause = process?.failure;
        if (cause === undefined) continue;
        throw new Violation('member-exited', `${name} exited: ${cause.message}`, { cause });
      }
      const leaderIds = new Set(this.running.map((each) => memberOn(each).view().leaderId));
      const isSettled = leaderIds.size === 1 && this.running.every((m) => m.process?.isReady);
      return isSettled ? this.running.find(({ process }) => process?.isLeader) : undefined;
    };
    for (;;) {
      const leader = find();
      if (leader !== undefined) return leader;
      await this.#world.time.until(() => find() !== undefined, 'a leader');
    }
  }

  /** Sends a write without waiting for it. It enters the timeline if and when a member applies it. */
  send(write: Write, through: Machine): Promise<void> {
    const { time } = this.#world;
    const request = requestFor(write);
    const applied = this.running.map((each) => memberOn(each).backupSource().position().index);
    const pending: PendingWrite = {
      write,
      mark: request.mark,
      beganMs: time.nowMs,
      afterEntry: Math.max(...applied),
    };
    this.#pending = pending;
    const { process } = through;
    const mustBeRefused = exceedsQuota(this.timeline.newest.state, write);
    const isRefused = request.send(memberOn(through)).then(
      () => false,
      (error: unknown) => {
        if (!errorOf(error).message.includes('prefix quota exceeded')) throw error;
        return true;
      },
    );
    return isRefused.then((wasRefused) => {
      if (process?.isKilled === true) return;
      const verdict = wasRefused ? 'refused, although it fits' : 'accepted, although it exceeds';
      demand(wasRefused === mustBeRefused, 'state', `a write was ${verdict} its quota`);
      demand(pending.point !== undefined, 'state', 'a write was acknowledged but not applied');
      pending.point.acknowledgedMs = time.nowMs;
    });
  }

  async write(write: Write): Promise<void> {
    await this.leader();
    const through = this.#world.chance.pick(this.running);
    await this.#world.time.finish(this.send(write, through), 'the response to a write');
    if (write.type === 'set-quota') await this.#awaitCounts();
  }

  /** The model takes a quota to be in effect from its first entry on, so no client writes or reads until the leader has counted it. */
  async #awaitCounts(): Promise<void> {
    if (this.timeline.newest.state.quotas.length === 0) return;
    const { time } = this.#world;
    for (let waitedMs = 0; ; waitedMs += COUNT_POLL_MS) {
      if (!(await time.finish(isCounting(memberOn(await this.leader())), 'a read'))) return;
      demand(waitedMs < COUNT_MS_MAX, 'progress', 'a quota is never counted');
      await time.pass(COUNT_POLL_MS);
    }
  }

  /** Checks that every running member serves exactly the newest state of the timeline. */
  async check(): Promise<void> {
    await this.leader();
    await this.#awaitCounts();
    for (const machine of this.running) {
      const reading = readContents(memberOn(machine));
      const found = describeContents(await this.#world.time.finish(reading, 'a read'));
      const expected = describeContents(contentsOf(this.timeline.newest.state));
      demand(
        found === expected,
        'state',
        `${machine.name} serves\n  ${found}\nand not\n  ${expected}`,
      );
    }
  }

  /** Tells the model only at which index a write was applied. What the write does is the model's own business. */
  readonly #witness: Witness = {
    applied: (entries) => {
      const pending = this.#pending;
      if (pending === undefined || pending.point !== undefined) return;
      const entry = entries.find(
        ({ index, data }) => index > pending.afterEntry && Buffer.from(data).includes(pending.mark),
      );
      if (entry === undefined) return;
      pending.point = this.timeline.append(pending.write, entry.index, pending.beganMs);
    },
  };
}

export function memberOn({ name, process }: Machine): Member {
  if (process?.member === undefined) throw new Error(`${name} is not running`);
  return process.member;
}
