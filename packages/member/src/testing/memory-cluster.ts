/**
 * A cluster of complete members in one process, which share a simulated clock and an in-memory network. The seed
 * determines its behaviour.
 */
import { silentLogger, type Logger } from '@kv/base';
import type { MemberConfig } from '../ports/member-config.js';
import type { MemberId } from '../ports/ids.js';
import type { LookupAnswer } from '../ports/bootstrap-network.js';
import { askMember, lookUpMember } from './ask-member.js';
import { FakeClock } from './time/fake-clock.js';
import { MemoryMember, type MemoryMemberOptions } from './memory-member.js';
import { MemoryNetwork } from './network/memory-network.js';

const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;

/**
 * The most times that `until` advances the clock before it gives up. An election takes fewer steps, unless the vote is
 * split many times in a row.
 */
const ELECTION_STEPS_MAX = 200;
const STEP_MS = 50;
/**
 * The most times that a joining member's GET request to a peer lets the simulated event loop run before it gives up. A
 * member that responds at all needs fewer.
 */
const LOOKUP_TURNS_MAX = 1000;

/** The injected dependencies that all members of the cluster share. */
type SharedPorts = Pick<
  MemoryMemberOptions,
  'signedTokens' | 'metrics' | 'memory' | 'highestRevision'
>;

/** A member that has failed has closed its store, and responds to nobody. */
function respondsAs(member: MemoryMember, id: MemberId): boolean {
  try {
    return MemoryCluster.idOf(member) === id;
  } catch {
    return false;
  }
}

export class MemoryCluster {
  readonly clock: FakeClock = new FakeClock();
  readonly network: MemoryNetwork = new MemoryNetwork(this.clock);
  readonly #members: MemoryMember[] = [];
  readonly #config: Partial<MemberConfig>;
  readonly #seed: number;
  readonly #logger: Logger;
  readonly #ports: SharedPorts;

  private constructor(
    size: number,
    config: Partial<MemberConfig>,
    seed: number,
    logger: Logger,
    ports: SharedPorts,
  ) {
    this.#ports = ports;
    this.#config = config;
    this.#seed = seed;
    this.#logger = logger;
    const names = NAMES.slice(0, size);
    for (const name of names) this.#make(name, names, 'new');
  }

  get members(): readonly MemoryMember[] {
    return this.#members;
  }

  /** Returns the peer URL of the member with this name, for use in a MemberAdd request. */
  static peerUrl(name: string): string {
    return `http://${name}:2380`;
  }

  /**
   * Creates a member that will join the existing cluster, without starting it. `others` are the names of the current
   * members.
   */
  joiner(name: string, others: readonly string[]): MemoryMember {
    return this.#make(name, [...others, name], 'existing');
  }

  #make(name: string, names: readonly string[], state: 'new' | 'existing'): MemoryMember {
    const member = MemoryMember.unopened({
      ...this.#ports,
      config: {
        ...this.#config,
        name,
        initialCluster: names.map((other) => ({
          name: other,
          peerUrls: [MemoryCluster.peerUrl(other)],
        })),
        initialAdvertisePeerUrls: [MemoryCluster.peerUrl(name)],
        initialClusterState: state,
      },
      seed: this.#seed + this.#members.length,
      clock: this.clock,
      logger: this.#logger,
      peers: (process) => this.network.transport(process),
      bootstrap: { get: (url) => this.#lookup(url), resolve: (host) => Promise.resolve(host) },
    });
    this.#members.push(member);
    return member;
  }

  /** Sends a GET request to the member that owns the URL, and returns its response. */
  async #lookup(url: string): Promise<LookupAnswer> {
    const { origin, pathname } = new URL(url);
    const asked = this.#members.find(({ config }) =>
      config.initialAdvertisePeerUrls.includes(origin),
    );
    if (asked?.isOpen !== true) throw new Error(`${url} is not reached`);
    let answer: LookupAnswer | undefined;
    void lookUpMember(asked.member, pathname).then((given) => {
      answer = given;
    });
    // The joining member does not drive the simulated clock, but the responding member may need event-loop iterations,
    // so run them here.
    for (let n = 0; n < LOOKUP_TURNS_MAX; n++) {
      await this.clock.settle();
      if (answer !== undefined) return answer;
    }
    throw new Error(`${url} does not answer`);
  }

  /** Bootstraps a new cluster and waits until it has a leader. */
  static async open(
    size: number,
    config: Partial<MemberConfig> = {},
    seed = 1,
    logger: Logger = silentLogger,
    ports: SharedPorts = {},
  ): Promise<MemoryCluster> {
    const cluster = new MemoryCluster(size, config, seed, logger, ports);
    cluster.network.answers = async (id, request) => {
      const asked = cluster.members.find((m) => m.isOpen && respondsAs(m, id));
      return asked === undefined ? undefined : await askMember(asked.member, request);
    };
    for (const member of cluster.members) await member.start();
    await cluster.leader();
    return cluster;
  }

  static idOf(member: MemoryMember): MemberId {
    return member.member.view().memberId as MemberId;
  }

  /** Advances the clock until `holds` returns true. Throws if that takes more than ten simulated seconds. */
  async until(holds: () => boolean, what: string): Promise<void> {
    for (let n = 0; n < ELECTION_STEPS_MAX; n++) {
      if (holds()) return;
      await this.clock.advance(STEP_MS);
    }
    throw new Error(`it never came to this: ${what}`);
  }

  /**
   * Waits until all members in `among` agree that one of them is the leader, and returns that member. The default is
   * all running members.
   */
  async leader(
    among: readonly MemoryMember[] = this.members.filter((member) => member.isOpen),
  ): Promise<MemoryMember> {
    const leaders = (): readonly bigint[] => among.map(({ member }) => member.view().leaderId);
    const agreed = (): MemoryMember | undefined =>
      among.find((m) => leaders().every((id) => id === MemoryCluster.idOf(m)));
    await this.until(() => agreed() !== undefined, 'a leader that all know');
    const found = agreed();
    if (found === undefined) throw new Error('they had agreed');
    return found;
  }

  /**
   * Simulates `kill -9`. Everything that the process has written survives, and the other members see that its port
   * refuses connections.
   */
  async kill(member: MemoryMember): Promise<void> {
    const id = MemoryCluster.idOf(member);
    await member.powerOff({ disk: 'all', commitsKept: Infinity });
    for (const other of this.others(member)) {
      if (other.isOpen) this.network.refuse(MemoryCluster.idOf(other), id);
    }
    await this.clock.settle();
  }

  others(member: MemoryMember): readonly MemoryMember[] {
    return this.members.filter((other) => other !== member);
  }

  async stop(): Promise<void> {
    for (const member of this.members) if (member.isOpen) await member.stop();
  }
}
