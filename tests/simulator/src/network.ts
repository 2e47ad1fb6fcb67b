/**
 * The simulated network between members, and between members and clients. Messages can be delayed, lost, duplicated and
 * reordered. A link is an ordered pair of machines, so the two directions can be cut separately.
 */
import type { Message } from '@kv/raft';
import { PowerLoss } from '@kv/wal/testing';
import type { BootstrapNetwork, MemberId, PeerTransport } from '@kv/member';
import { MemberNetwork, type Site as MemberSite } from '@kv/member/testing';
import type { Chance } from './chance.js';
import { SnapshotDamage } from './damage.js';
import { machineIndexOf, type Machine, type Process } from './machine.js';
import type { Sabotage } from './sabotage.js';
import type { Timeline } from './timeline.js';
import type { Trace } from './trace.js';
import { Violation } from './violation.js';

export interface NetworkConditions {
  /** The probability that a message is lost. */
  readonly loss: number;
  /** The probability that a message arrives twice. */
  readonly duplication: number;
  /** The range of a message's normal delay, with both ends inclusive. */
  readonly delayMs: readonly [number, number];
  /** The probability that a message is delayed much longer, by {@link STRAGGLING_MS} on average. */
  readonly straggling: number;
  /** Whether a message may overtake an earlier one on the same link. */
  readonly reordering: boolean;
  /** The probability that one bit of a snapshot is flipped in transit. */
  readonly damage: number;
}

const STRAGGLING_MS = 600;
/** The additional time that a snapshot takes to arrive, compared with an ordinary message. */
const SNAPSHOT_MS = 20;
/** How often a member tries to connect to its peers. This is how a removed member learns of its removal. */
const DIAL_MS = 700;

export const CALM_NETWORK: NetworkConditions = {
  loss: 0,
  duplication: 0,
  delayMs: [0.2, 1],
  straggling: 0,
  reordering: false,
  damage: 0,
};

/** Sees the Raft messages of each process, and can keep a machine from others. */
export interface NetworkObserver {
  /** Whether the link is cut, whatever the faults are. A machine is undefined for the clients. */
  blocks(from: Machine | undefined, to: Machine | undefined): boolean;
  /** Called when a process joins the network as the member `id`. */
  started(process: Process, id: MemberId): void;
  sent(process: Process, message: Message): void;
  /** Whether a message that a process has sent is lost, whatever the faults are. */
  withholds?(process: Process, message: Message): boolean;
  received(process: Process, message: Message): void;
  /** Whether a snapshot from this member may arrive intact. */
  passesSnapshot(from: MemberId): boolean;
}

type Site = MemberSite<Process>;

export class Network {
  readonly #timeline: Timeline;
  readonly #chance: Chance;
  readonly #damage: SnapshotDamage;
  readonly #members: MemberNetwork<Process>;
  /** The network endpoint of each running member, by machine index. */
  readonly #sites = new Map<number, Site>();
  /** The links that are currently cut, each in the form `from>to`. */
  readonly #cut = new Set<string>();
  /** The arrival time of the last message on each link, used to keep messages in order when reordering is off. */
  readonly #lastMs = new Map<string, number>();
  /** The simulated time at which each pair of machines was last reconnected. */
  readonly #joinedMs = new Map<string, number>();
  /** Every machine that has ever run a process, by index. */
  readonly #machines = new Map<number, Machine>();
  conditions: NetworkConditions;
  observer: NetworkObserver | undefined;
  /** Called when a process joins the network as the member `id`, before the observer is. */
  started: (process: Process, id: MemberId) => void = () => undefined;
  /** Called whenever a machine sends a granted vote. */
  voted: (machine: Machine) => void = () => undefined;

  constructor(
    timeline: Timeline,
    chance: Chance,
    trace: Trace,
    conditions: NetworkConditions,
    sabotage: Sabotage | undefined,
  ) {
    this.#timeline = timeline;
    this.#chance = chance;
    this.conditions = conditions;
    this.#damage = new SnapshotDamage(chance, trace, sabotage);
    this.#members = new MemberNetwork<Process>(timeline, {
      passes: ({ machine: from }, { machine: to }) => !this.isCut(from.index, to.index),
      joinedMs: (a, b) => this.#joinedMs.get(pairName(a.machine.index, b.machine.index)) ?? 0,
      delayMs: () => this.delayMs(),
      arrivals: (from, to, message) => this.#arrivals(from, to, message),
      snapshotMs: SNAPSHOT_MS,
      received: (message, body) => {
        if (this.observer?.passesSnapshot(message.from) === false) return body.subarray(0, -1);
        return this.#damage.receive(message, body, this.conditions.damage);
      },
      knows: ({ host }, id) => host.links.urlsOf(id) !== undefined,
      find: ({ host }, id) => this.#siteAt(host.links.urlsOf(id) ?? []),
      setPeers: ({ host, receiver }, peers) => {
        host.links.set(peers, (id) => receiver.isRemoved(id));
      },
      tellsRemoved: true,
      heard: (to, from, bytes) => {
        trace.number(timeline.nowMs);
        trace.bytes(bytes);
        if (to.receiver.isRemoved(from.local.memberId)) return;
        to.host.links.introduce(from.local.memberId, from.local.peerUrls);
      },
      failed: (error) => {
        this.#failed(error);
      },
    });
  }

  /** The number of snapshots that arrived, and how many of them were corrupted in transit. */
  get snapshotCounts(): Pick<SnapshotDamage, 'arrived' | 'damaged'> {
    return this.#damage;
  }

  cut(from: number, to: number): void {
    this.#cut.add(linkName(from, to));
  }

  join(from: number, to: number): void {
    if (!this.#cut.delete(linkName(from, to))) return;
    this.#joinedMs.set(pairName(from, to), this.#timeline.nowMs);
  }

  isCut(from: number, to: number): boolean {
    if (this.#cut.has(linkName(from, to))) return true;
    return this.observer?.blocks(this.#machines.get(from), this.#machines.get(to)) === true;
  }

  /** Restores all links that are cut. */
  heal(): void {
    for (const link of [...this.#cut]) {
      const [from, to] = link.split('>').map(Number);
      this.join(from ?? 0, to ?? 0);
    }
  }

  /**
   * Reports that a machine's process has ended while the machine is still up. All peers that can reach the machine get
   * "connection refused".
   */
  processGone(index: number): void {
    for (const other of this.#sites.keys()) {
      if (!this.isCut(index, other) && !this.isCut(other, index)) this.refuse(other, index);
    }
  }

  /** Tells the process on machine `from` that machine `to` refuses connections, whether or not that is true. */
  refuse(from: number, to: number): void {
    const [site, other] = [this.#sites.get(from), this.#sites.get(to)];
    if (site === undefined || other === undefined || site === other) return;
    const { memberId } = other.local;
    if (site.host.links.urlsOf(memberId) !== undefined) this.#members.refuse(site, memberId);
  }

  /** Returns the index of the machine on which a member is running, or undefined if it is not running. */
  machineOf(id: bigint): number | undefined {
    const site = [...this.#sites.values()].find(({ local }) => local.memberId === id);
    return site?.host.machine.index;
  }

  /** Draws the delay of one message, in milliseconds. */
  delayMs(): number {
    const { delayMs, straggling } = this.conditions;
    const [low, high] = delayMs;
    const base = low + (high - low) * (this.#chance.below(1000) / 1000);
    if (straggling === 0 || !this.#chance.happens(straggling)) return base;
    return base + this.#chance.waitMs(STRAGGLING_MS);
  }

  /** Creates the peer transport for one process. */
  transport(process: Process): PeerTransport {
    const { index } = process.machine;
    const transport = this.#members.transport(process);
    this.#machines.set(index, process.machine);
    let site: Site | undefined;
    return {
      ...transport,
      send: (messages) => {
        if (!process.actor.hasEnded)
          for (const each of messages) this.observer?.sent(process, each);
        transport.send(
          messages.filter((each) => this.observer?.withholds?.(process, each) !== true),
        );
      },
      start: (local, receiver) => {
        if (!process.actor.hasEnded) this.started(process, local.memberId);
        if (!process.actor.hasEnded) this.observer?.started(process, local.memberId);
        transport.start(local, {
          ...receiver,
          receive: (message) => {
            this.observer?.received(process, message);
            receiver.receive(message);
          },
        });
        site = this.#members.siteOf(local.memberId);
        if (site === undefined) return;
        this.#sites.set(index, site);
        this.#dial(site);
      },
      close: () => {
        if (this.#sites.get(index) === site) this.#sites.delete(index);
        return transport.close();
      },
    };
  }

  /** Creates the network through which a process without a WAL queries the other members. */
  bootstrap(process: Process): BootstrapNetwork {
    this.#machines.set(process.machine.index, process.machine);
    return this.#members.bootstrap(process, (origin) => {
      const index = machineIndexOf(origin);
      return index === undefined ? undefined : this.#machines.get(index)?.process;
    });
  }

  /** Returns the endpoint of the first running process that one of these URLs refers to. */
  #siteAt(urls: readonly string[]): Site | undefined {
    for (const url of urls) {
      const index = machineIndexOf(url);
      const site = index === undefined ? undefined : this.#sites.get(index);
      if (site !== undefined) return site;
    }
    return undefined;
  }

  /** Periodically connects a member to its peers, even if it has no messages to send, as the real transport does. */
  #dial(site: Site): void {
    const { host, local } = site;
    this.#timeline.after(DIAL_MS, host.actor, () => {
      for (const urls of host.links.all) {
        this.#call(site, urls);
        const other = this.#siteAt(urls);
        if (other === undefined || other === site) continue;
        if (!this.#members.connect(site, other)) continue;
        if (other.receiver.isRemoved(local.memberId)) this.#members.tellRemoved(site);
      }
      this.#dial(site);
    });
  }

  /** Tells a process at one of these URLs that has no member yet who has tried to connect to it. */
  #call({ host, local }: Site, urls: readonly string[]): void {
    for (const index of urls.flatMap((url) => machineIndexOf(url) ?? [])) {
      const process = this.#machines.get(index)?.process;
      if (process === undefined || process.member !== undefined || process.actor.isPaused) continue;
      if (this.isCut(host.machine.index, index) || this.isCut(index, host.machine.index)) continue;
      for (const url of local.peerUrls) process.callers.add(url);
    }
  }

  /** Returns the times at which a message arrives: none if it is lost, and two if it is duplicated. */
  #arrivals(from: Site, to: Site, message: Message): readonly number[] {
    const { loss, duplication } = this.conditions;
    if (message.type === 'MsgVoteResp' && !message.reject) this.voted(from.host.machine);
    if (loss > 0 && this.#chance.happens(loss)) {
      // The sender notices half of the losses, as it would when a stream breaks.
      if (this.#chance.happens(0.5)) this.#members.unreachable(from, message.to);
      return [];
    }
    const arrivals = [this.#arrivalMs(from.host, to.host)];
    // Duplicate only messages that Raft can safely receive twice. A forwarded proposal is not one of them, and the real
    // transport delivers it at most once.
    const repeats = duplication > 0 && message.type !== 'MsgProp';
    if (repeats && this.#chance.happens(duplication)) {
      arrivals.push(this.#arrivalMs(from.host, to.host));
    }
    return arrivals;
  }

  #arrivalMs(from: Process, to: Process): number {
    const atMs = this.#timeline.nowMs + this.delayMs();
    if (this.conditions.reordering) return atMs;
    const link = linkName(from.machine.index, to.machine.index);
    const inOrderMs = Math.max(atMs, this.#lastMs.get(link) ?? 0);
    this.#lastMs.set(link, inOrderMs);
    return inOrderMs;
  }

  /**
   * Handles an error thrown while a member served a peer's request. A power failure is expected, and the requester then
   * times out. Any other error fails the simulation.
   */
  #failed(error: unknown): void {
    if (error instanceof PowerLoss) return;
    const text = `a question of another member fails: ${String(error)}`;
    this.#timeline.fail(new Violation('crash', 'member-ended', text, { cause: error }));
  }
}

function linkName(from: number, to: number): string {
  return `${from}>${to}`;
}

function pairName(a: number, b: number): string {
  return `${Math.min(a, b)}-${Math.max(a, b)}`;
}
