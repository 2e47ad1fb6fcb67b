/**
 * A simulated client that acquires locks, campaigns in elections and queries the leader. It uses leases that other
 * clients have granted, so a lease can expire while it waits for or holds a lock, and can be shared with other lockers.
 */
import { electionService, lockService, type LeaderKey, type UnaryMethod } from '@kv/proto';
import { Actor } from '@kv/member/testing';
import type { Chance } from './chance.js';
import type { CallOutcome, Connections } from './connection.js';
import type { Fleet } from './fleet.js';
import type { LockAnswer } from './history.js';
import type { Machine } from './machine.js';
import type { Timeline } from './timeline.js';
import { LINE, type Workload } from './workload.js';

export interface LockerParts {
  readonly name: string;
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly workload: Workload;
  readonly connections: Connections;
  readonly fleet: Pick<Fleet, 'members'>;
  readonly answers: LockAnswer[];
}

const NAME: Uint8Array = Buffer.from(LINE.slice(0, -1));

const THINK_MS = 50;
const HOLD_MS = 200;
/**
 * The range of the time for which a locker waits, with both ends inclusive. A locker that gives up cancels its request.
 */
const PATIENCE_MS: readonly [number, number] = [100, 6000];
const RELEASE_MS = 2000;

export class Locker {
  readonly #parts: LockerParts;
  readonly #actor: Actor;
  #stopped = false;

  constructor(parts: LockerParts) {
    this.#parts = parts;
    this.#actor = new Actor(parts.name);
  }

  /** Runs until `stop` is called. */
  async run(): Promise<void> {
    const { timeline, chance, workload, fleet } = this.#parts;
    for (;;) {
      await timeline.wait(chance.waitMs(THINK_MS), this.#actor);
      if (this.#stopped) return;
      const machine = chance.pick(fleet.members);
      const lease = workload.lease();
      const dice = chance.below(100);
      if (dice < 30 || lease === undefined) await this.#look(machine);
      else if (dice < 70) await this.#lock(machine, lease);
      else await this.#lead(machine, lease);
    }
  }

  /** Lets the current action finish, and starts no more. */
  stop(): void {
    this.#stopped = true;
  }

  async #look(machine: Machine): Promise<void> {
    const answer = await this.#ask(machine, electionService.leader, { name: NAME });
    if (answer?.kv === undefined) return;
    this.#told(answer.kv.key, answer.header?.revision, false);
  }

  async #lock(machine: Machine, lease: bigint): Promise<void> {
    const answer = await this.#ask(machine, lockService.lock, { name: NAME, lease });
    if (answer === undefined) return;
    this.#told(answer.key, answer.header?.revision, false);
    if (await this.#holds()) {
      await this.#release(lockService.unlock, { key: answer.key });
    }
  }

  async #lead(machine: Machine, lease: bigint): Promise<void> {
    const request = { name: NAME, lease, value: Buffer.from(this.#actor.name) };
    const answer = await this.#ask(machine, electionService.campaign, request);
    const leader: LeaderKey | undefined = answer?.leader;
    if (leader === undefined) return;
    this.#told(leader.key, leader.rev, true);
    if (await this.#holds()) await this.#release(electionService.resign, { leader });
  }

  /**
   * Holds the lock for a random time. Resolves to true if the locker then releases it, and to false if it leaves that
   * to the lease's expiry.
   */
  async #holds(): Promise<boolean> {
    const { timeline, chance } = this.#parts;
    await timeline.wait(chance.waitMs(HOLD_MS), this.#actor);
    return chance.happens(0.7);
  }

  #told(key: Uint8Array, revision: bigint | undefined, orLater: boolean): void {
    const { answers, timeline, name } = this.#parts;
    answers.push({
      who: name,
      orLater,
      returnedMs: timeline.nowMs,
      key: Buffer.from(key).toString('latin1'),
      revision: Number(revision ?? 0n),
    });
  }

  async #ask<Request, Response>(
    machine: Machine,
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    const outcome = await this.#call(
      machine,
      method,
      request,
      this.#parts.chance.between(...PATIENCE_MS),
    );
    return outcome.type === 'ok' ? outcome.response : undefined;
  }

  async #release<Request>(method: UnaryMethod<Request, unknown>, request: Request): Promise<void> {
    const { chance, fleet } = this.#parts;
    await this.#call(chance.pick(fleet.members), method, request, RELEASE_MS);
  }

  #call<Request, Response>(
    machine: Machine,
    method: UnaryMethod<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<CallOutcome<Response>> {
    const { connections } = this.#parts;
    return connections.call(this.#actor, machine, method, request, timeoutMs, 'cancels');
  }
}
