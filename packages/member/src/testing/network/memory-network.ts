/**
 * The network of a `MemoryCluster`. It delivers every message at once, except between members that the test has
 * partitioned.
 */
import type { MemberId } from '../../ports/ids.js';
import { PeerError } from '../../ports/peer-errors.js';
import type { PeerAnswer, PeerRequest, PeerTransport } from '../../ports/peer-transport.js';
import { eventsOf, processOn, type FakeClock } from '../time/fake-clock.js';
import type { ProcessClock } from '../time/process-clock.js';
import { MemberNetwork } from './member-network.js';
import type { Host } from './site.js';

interface MemoryHost extends Host {
  /** The ID of the member in this process. It is undefined until the transport has started. */
  memberId: MemberId | undefined;
}

/** Answers a peer HTTP request (not a Raft message) on behalf of the member `id`. */
export type MemoryAnswers = (id: MemberId, request: PeerRequest) => Promise<PeerAnswer | undefined>;

export class MemoryNetwork {
  /** The handler of peer HTTP requests. If it resolves with undefined, the request fails as unreachable. */
  answers: MemoryAnswers = () => Promise.resolve(undefined);
  readonly #clock: FakeClock;
  readonly #network: MemberNetwork<MemoryHost>;
  /** The members that are partitioned from all others. */
  readonly #isolated = new Set<MemberId>();
  /** The directions of links that are cut, as keys made by `pairOf`. */
  readonly #cut = new Set<string>();

  constructor(clock: FakeClock) {
    this.#clock = clock;
    this.#network = new MemberNetwork<MemoryHost>(eventsOf(clock), {
      passes: (from, to) => this.#passes(from.memberId, to.memberId),
      answer: ({ local }, request) => this.#answer(local.memberId, request),
    });
  }

  isolate(id: MemberId): void {
    this.#isolated.add(id);
  }

  heal(): void {
    this.#isolated.clear();
    this.#cut.clear();
  }

  /** Cuts the link between two members. All other members can still reach both. */
  cut(a: MemberId, b: MemberId): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Drops what `from` sends to `to`, but not the reverse. */
  cutOneWay(from: MemberId, to: MemberId): void {
    this.#cut.add(pairOf(from, to));
  }

  /** Notifies `from` that the peer `to` refuses connections. Tests may do this although the peer is alive. */
  refuse(from: MemberId, to: MemberId): void {
    const site = this.#network.siteOf(from);
    if (site !== undefined) this.#network.refuse(site, to);
  }

  /** Creates the peer transport for one start of one member. */
  transport(clock: ProcessClock = processOn(this.#clock, 'member')): PeerTransport {
    const host: MemoryHost = { actor: clock.actor, clock, member: undefined, memberId: undefined };
    const transport = this.#network.transport(host);
    return {
      ...transport,
      start: (local, receiver) => {
        host.memberId = local.memberId;
        transport.start(local, receiver);
      },
    };
  }

  async #answer(id: MemberId, request: PeerRequest): Promise<PeerAnswer> {
    const answer = await this.answers(id, request);
    if (answer === undefined) throw new PeerError('unreachable', `${request.path} is not there`);
    return answer;
  }

  #passes(from: MemberId | undefined, to: MemberId | undefined): boolean {
    if (from === undefined || to === undefined) return false;
    return !this.#isolated.has(from) && !this.#isolated.has(to) && !this.#cut.has(pairOf(from, to));
  }
}

function pairOf(a: MemberId, b: MemberId): string {
  return `${a} ${b}`;
}
