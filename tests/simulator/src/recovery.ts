/**
 * Checks liveness once faults have stopped. First a majority of the voters must serve requests on its own. Then all
 * members return, and must converge on the same state.
 *
 * ```
 *   [regroup: all members return, and membership changes finish] ─▶ a random majority ─▶ all members ─▶ equal states
 * ```
 *
 * The regroup phase runs only if membership changes are in doubt, because until they finish it is unknown which
 * members form a majority.
 */
import { HashKVRequest, maintenanceService } from '@kv/proto';
import type { Chance } from './chance.js';
import type { Churn } from './churn.js';
import { findDifference, rowsOf, type HashChecker } from './checkers/hash-checker.js';
import type { LogChecker } from './checkers/log-checker.js';
import type { Client } from './client.js';
import type { Connections } from './connection.js';
import type { Fleet } from './fleet.js';
import type { Machine } from './machine.js';
import type { Network } from './network.js';
import { Actor } from '@kv/member/testing';
import type { Timeline } from './timeline.js';
import { Violation } from './violation.js';
import type { Watcher } from './watcher.js';

/**
 * The time within which a connected majority must serve requests. It allows for several election timeouts and a client
 * timeout.
 */
const RECOVERY_MS = 20_000;
/**
 * The time within which all voters must serve when some still have to join. A joining member may query peers that do
 * not respond, and have to start again.
 */
const REGROUP_MS = 60_000;
/**
 * How long to wait for membership changes in flight. It is longer than the time for which a member retries a request.
 */
const OPEN_MS = 8000;
/** The time within which all members must have caught up. */
const CONVERGENCE_MS = 30_000;
/**
 * The time within which all leases must expire: twice the longest TTL (a new leader may extend it once) on the slowest
 * clock, plus an election and 2 s.
 */
const LEASES_MS = 17_000;
const STEP_MS = 100;

export interface RecoveryParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly network: Network;
  readonly connections: Connections;
  readonly fleet: Fleet;
  readonly churn: Pick<Churn, 'isSettled' | 'settle'>;
  readonly clients: readonly Client[];
  readonly watchers: readonly Watcher[];
  readonly log: LogChecker;
  readonly hashes: HashChecker;
  readonly note: (text: string) => void;
}

/**
 * How the recovery ended. `quorumLost` is a known limit that etcd shares: a membership change takes effect on a member
 * when that member applies it. If all members that applied the last change are gone (removed by it, or without their
 * disks), the others still count them as voters and may be unable to elect a leader.
 */
export type RecoveryEnd = 'recovered' | 'quorumLost';

interface Probe {
  readonly isDone: () => boolean;
  readonly problem: () => string;
}

export class Recovery {
  readonly #parts: RecoveryParts;
  readonly #observer: Actor = new Actor('observer');

  constructor(parts: RecoveryParts) {
    this.#parts = parts;
  }

  /**
   * Runs the recovery phases. Call it once faults have stopped and the network is healed. Rejects with a Violation if
   * the cluster does not recover.
   */
  async run(): Promise<RecoveryEnd> {
    const { churn, fleet } = this.#parts;
    for (const machine of fleet.all) {
      machine.forgive();
      machine.syncMs = [1, 3];
    }
    try {
      if (!churn.isSettled) await this.#regroup();
      await this.#serveAsMajority();
      await this.#converge();
    } catch (error) {
      const isLost = error instanceof Violation && error.kind === 'liveness' && this.#lostQuorum();
      if (!isLost) throw error;
      return 'quorumLost';
    }
    return 'recovered';
  }

  /**
   * Returns whether the quorum is legitimately lost: no remaining voter has ever applied the last membership change,
   * and none can reach a majority of the voters that it knows.
   */
  #lostQuorum(): boolean {
    const { fleet, log } = this.#parts;
    const { newestIndex } = log.membership;
    if (fleet.voters.some(({ appliedMax }) => appliedMax >= newestIndex)) return false;
    const up = new Set(fleet.members.filter(({ isUp }) => isUp).map(({ memberId }) => memberId));
    return fleet.voters.every(({ member }) => {
      const known = member?.peerApi.members().filter(({ isLearner }) => !isLearner) ?? [];
      return known.filter(({ id }) => up.has(id)).length * 2 <= known.length;
    });
  }

  async #regroup(): Promise<void> {
    const { timeline, fleet, churn, note } = this.#parts;
    note('all come back, as changes of membership are open');
    this.#bringAllBack();
    await this.#until(() => churn.isSettled, OPEN_MS);
    await timeline.run(timeline.nowMs + OPEN_MS);
    // The set of voters may have changed until now, and some of them may still have to join.
    await this.#serve(fleet.voters, 'progress', REGROUP_MS);
    churn.settle();
    await this.#until(() => churn.isSettled, REGROUP_MS);
    if (!churn.isSettled) throw new Violation('liveness', 'progress', 'a member does not join');
  }

  /**
   * Runs a random majority of the current voters while the other members stay down or isolated. Each member of the
   * majority must serve requests.
   */
  async #serveAsMajority(): Promise<void> {
    const { chance, fleet, log, note } = this.#parts;
    const order = chance.shuffled(fleet.members);
    const voters = order.filter((machine) => fleet.voters.includes(machine));
    const core = voters.slice(0, Math.floor(log.membership.voters.length / 2) + 1);
    for (const machine of order) {
      if (core.includes(machine)) this.#bringBack(machine);
      else this.#sendAway(machine);
    }
    note(`the core is ${core.map(({ name }) => name).join(' ')}`);
    await this.#serve(core, 'progress', RECOVERY_MS);
  }

  /**
   * Brings all members back, stops the clients and lets the leases expire. All members must then have the same state.
   */
  async #converge(): Promise<void> {
    const { timeline, network, fleet, clients, watchers, note } = this.#parts;
    note('all come back');
    network.heal();
    this.#bringAllBack();
    for (const client of clients) client.stop();
    await this.#serve(fleet.voters, 'convergence', CONVERGENCE_MS);
    for (const watcher of watchers) watcher.settle();
    await timeline.run(timeline.nowMs + LEASES_MS);
    // Write one more entry, so that every process applies something and thereby reports its applied index.
    const last = this.#probe(fleet.voters.slice(0, 1));
    await this.#until(() => last.isDone() && this.#laggards().length === 0, CONVERGENCE_MS);
    const laggards = this.#laggards();
    if (laggards.length > 0) {
      const { log } = this.#parts;
      const at = laggards.map(({ name, applied }) => `${name} at ${applied}`);
      const text = `members stay behind: ${at.join(', ')} of ${log.entries.length} entries`;
      throw new Violation('liveness', 'convergence', text);
    }
    this.#checkRemoved();
    await this.#compareHashes();
    await timeline.run(timeline.nowMs + 1000);
  }

  #bringAllBack(): void {
    const { fleet } = this.#parts;
    for (const machine of fleet.members) this.#bringBack(machine);
    // Restart removed members too. They must not disturb the cluster, and must learn of their removal.
    for (const machine of fleet.removed) this.#bringBack(machine);
  }

  #bringBack(machine: Machine): void {
    machine.resume();
    machine.start();
  }

  /** Kills or isolates a machine. The other members must cope with either. */
  #sendAway(machine: Machine): void {
    const { chance, network, fleet } = this.#parts;
    if (chance.happens(0.5)) {
      if (machine.isUp) machine.kill('sent away');
      return;
    }
    for (const { index } of fleet.all) {
      if (index === machine.index) continue;
      network.cut(index, machine.index);
      network.cut(machine.index, index);
    }
  }

  #laggards(): readonly Machine[] {
    const { fleet, log } = this.#parts;
    return fleet.members.filter(({ applied }) => applied !== log.entries.length);
  }

  /**
   * Checks that every removed member has exited, provided that it knows and reaches a current member that could tell it
   * of its removal.
   */
  #checkRemoved(): void {
    const { fleet, network } = this.#parts;
    for (const { name, member, index } of fleet.removed) {
      // A member that was rolled back stays cut off from the peers that could not notice it.
      const reachable = fleet.members.filter((other) => !network.isCut(index, other.index));
      const present = new Set(reachable.map(({ memberId }) => memberId));
      const knows = member?.peerApi.members().some(({ id }) => present.has(id)) === true;
      if (!knows) continue;
      throw new Violation('liveness', 'membership', `${name} was removed, and does not end`);
    }
  }

  async #compareHashes(): Promise<void> {
    const { fleet, connections, timeline, hashes } = this.#parts;
    const { members, voters } = fleet;
    let answers = 0;
    for (const machine of voters) {
      const request = HashKVRequest.create();
      void connections
        .call(this.#observer, machine, maintenanceService.hashKV, request, 5000)
        .then((outcome) => {
          answers += 1;
          if (outcome.type === 'ok') hashes.told(machine.name, outcome.response);
        });
    }
    await timeline.run(timeline.nowMs + 6000, () => answers === voters.length);
    const [first, ...others] = members.map(({ name, backend }) => ({
      name,
      rows: rowsOf(backend),
    }));
    for (const other of others) {
      const row = first === undefined ? undefined : findDifference(first.rows, other.rows);
      if (row === undefined) continue;
      const text = `${other.name} differs from ${first?.name ?? ''} in ${JSON.stringify(row)}`;
      throw new Violation('correctness', 'state-hash', text);
    }
  }

  async #serve(
    machines: readonly Machine[],
    check: 'progress' | 'convergence',
    ms: number,
  ): Promise<void> {
    const probe = this.#probe(machines);
    await this.#until(probe.isDone, ms);
    if (!probe.isDone()) throw new Violation('liveness', check, probe.problem());
  }

  #until(holds: () => boolean, ms: number): Promise<void> {
    const { timeline } = this.#parts;
    return timeline.run(timeline.nowMs + ms, holds);
  }

  /** Probes the machines one after another. Each must complete a put and a linearizable read. */
  #probe(machines: readonly Machine[]): Probe {
    const { clients, timeline } = this.#parts;
    const left = [...machines];
    const client = clients[0];
    const next = (): void => {
      const machine = left[0];
      if (machine === undefined || client === undefined) return;
      void client.serves(machine).then((serves) => {
        if (serves) left.shift();
        timeline.after(STEP_MS, this.#observer, next);
      });
    };
    next();
    return {
      isDone: () => left.length === 0,
      problem: () => `${left.map(({ name }) => name).join(' ')} did not serve in calm`,
    };
  }
}
