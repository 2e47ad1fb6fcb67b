/**
 * Checks that one sick member costs the clients nothing. In a cluster without other faults, a member gets one ailment. Soon afterwards, every
 * member that accepts clients must serve them quickly. Once it is cured, all members must accept clients again.
 */
import { Actor } from '@kv/member/testing';
import type { Client } from '../client.js';
import { hasHighestPriority } from '../leadership-rest.js';
import type { Machine } from '../machine.js';
import { Violation } from '../violation.js';
import { afflict, ailments, type Ailment } from './ailments.js';
import type { OutbreakParts } from './outbreaks.js';

export interface AvailabilityParts extends OutbreakParts {
  readonly client: Pick<Client, 'serves'>;
  readonly stepsAside: boolean;
  readonly hasPreVote: boolean;
}

/** Each member gets a request this often. A member notices a one-way link by its requests. */
const PROBE_EVERY_MS = 300;
/** A put and a read must end within this time, which is less than one sync of a slow disk. */
const SERVED_WITHIN_MS = 250;
const WATCHED_MS = 1000;
const RETURN_MS = 30_000;
/** The time that the cluster has to get around a sick member: with `--step-aside`, for a disk that is only slow, and by election timeouts. */
const REACTION_MS = { early: 1500, slowDisk: 2000, byTimeout: 8000 };

const acceptsClients = ({ member }: Machine): boolean => member?.health().isAside === false;

export class AvailabilityTrial {
  readonly #parts: AvailabilityParts;
  readonly #actor: Actor = new Actor('availability');

  constructor(parts: AvailabilityParts) {
    this.#parts = parts;
  }

  /** Rejects with a Violation. */
  async run(): Promise<void> {
    const { chance, fleet, stepsAside, hasPreVote } = this.#parts;
    const leader = await this.#awaitHealth('after the start');
    const ailment = chance.pick(ailments);
    // A broken link between the leader and a follower makes the follower the sick one.
    const isLink = ailment === 'cutLink' || ailment === 'oneWayLink';
    // Without pre-vote, a follower that cannot hear its leader deposes it again and again, as in etcd.
    if (isLink && !hasPreVote) return;
    const followers = fleet.members.filter((machine) => machine !== leader);
    const sick = !isLink && chance.happens(0.5) ? leader : chance.pick(followers);
    const healthy = fleet.members.filter((machine) => machine !== sick);
    const when = `while ${sick.name} has ${ailment}`;
    const term = this.#termOf(healthy);

    const cure = afflict(ailment, sick, this.#parts);
    const slowestRate = Math.min(...fleet.members.map(({ clock }) => clock.rate));
    await this.#probe(this.#reactionMs(ailment, sick === leader) / slowestRate, () =>
      fleet.members.filter(acceptsClients),
    );
    const isShared = ailment === 'allDisksStalled';
    // No server can send the clients of a frozen process away.
    const judged = stepsAside && ailment !== 'frozen' ? fleet.members : healthy;
    const mayBeSlow = !stepsAside && ailment === 'slowDisk' && sick === leader;
    if (!isShared && !mayBeSlow)
      await this.#expectService(() => judged.filter(acceptsClients), when);
    const aside = (isShared ? fleet.members : healthy).find((each) => !acceptsClients(each));
    if (aside !== undefined) throw unavailable(`${aside.name} sends its clients away ${when}`);
    if ((isShared || sick !== leader) && this.#termOf(healthy) !== term)
      throw unavailable(`there is an election ${when}`);
    cure();
    await this.#awaitHealth(`after ${ailment} of ${sick.name}`);
  }

  #reactionMs(ailment: Ailment, isLeader: boolean): number {
    const { stepsAside, hasPreVote } = this.#parts;
    if (isLeader && !(stepsAside && hasPreVote)) return REACTION_MS.byTimeout;
    if (ailment === 'allDisksStalled') return REACTION_MS.byTimeout;
    return ailment === 'slowDisk' ? REACTION_MS.slowDisk : REACTION_MS.early;
  }

  #termOf(machines: readonly Machine[]): number {
    return Math.max(...machines.map(({ member }) => member?.raftStatus().term ?? 0));
  }

  /** Waits until all members accept clients and serve them, and returns the leader. */
  async #awaitHealth(when: string): Promise<Machine> {
    const { timeline, fleet } = this.#parts;
    const endMs = timeline.nowMs + RETURN_MS;
    while (timeline.nowMs < endMs) {
      await timeline.run(endMs, () => fleet.members.every(acceptsClients));
      const late = await this.#probe(WATCHED_MS, () => fleet.members);
      const leader = fleet.members.find((machine) => fleet.leader(machine) === machine);
      // The trial must not take a handover to a higher priority for a needless election.
      const isResting = leader !== undefined && hasHighestPriority(leader, fleet);
      if (late === undefined && isResting && fleet.members.every(acceptsClients)) return leader;
    }
    throw unavailable(`not all members serve clients ${when}`);
  }

  async #expectService(among: () => readonly Machine[], when: string): Promise<void> {
    const late = await this.#probe(WATCHED_MS, among);
    if (late !== undefined)
      throw unavailable(`${late.name} holds the requests of its clients ${when}`);
  }

  /** Sends requests round robin for a while, as etcd's client does. Returns a machine that has failed one or has been late. */
  async #probe(forMs: number, among: () => readonly Machine[]): Promise<Machine | undefined> {
    const { timeline, client, fleet } = this.#parts;
    let late: Machine | undefined;
    const stepMs = PROBE_EVERY_MS / fleet.members.length;
    for (let n = 0; n < forMs / stepMs; n++) {
      const machines = among();
      const machine = machines[n % machines.length];
      if (machine === undefined) throw unavailable('no member accepts clients');
      const deadline = timeline.after(SERVED_WITHIN_MS, this.#actor, () => {
        late ??= machine;
      });
      void client.serves(machine).then((serves) => {
        if (serves) deadline.cancel();
      });
      await timeline.run(timeline.nowMs + stepMs);
    }
    return late;
  }
}

const unavailable = (text: string): Violation => new Violation('liveness', 'progress', text);
