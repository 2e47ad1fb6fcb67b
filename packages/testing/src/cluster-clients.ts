/** The clients of a test cluster. Each is a simulated process with its own clock, and is closed with the cluster. */
import { Client, type ClientOptions } from '@kv/client';
import { seededRandom } from '@kv/member/testing';
import type { VirtualClock } from './clock/virtual-clock.js';
import { TestClusterError } from './errors.js';
import type { MemberName } from './options.js';
import type { TestMember } from './test-member.js';
import { ClientSite } from './transport/client-site.js';

/** Options of `TestCluster.client`: those of `Client.open`, except for the ones that the cluster supplies. */
export interface TestClientOptions extends Omit<
  ClientOptions,
  'endpoints' | 'transport' | 'clock' | 'tls'
> {
  /** The members that the client uses as endpoints. Default: all. */
  readonly members?: readonly MemberName[];
}

/** The options that connect a `Client.open` of your own to a test cluster. See `TestCluster.connection`. */
export type Connection = Required<Pick<ClientOptions, 'transport' | 'clock'>> & {
  readonly endpoints: readonly string[];
};

export class ClusterClients {
  readonly #clock: VirtualClock;
  readonly #members: readonly TestMember[];
  /** Whether time advances automatically for pending calls. */
  readonly #drives: boolean;
  readonly #random: (bound: number) => number;
  readonly #sites = new Map<Client, ClientSite>();
  readonly #undrive = new Map<ClientSite, () => void>();
  #count = 0;

  constructor(clock: VirtualClock, members: readonly TestMember[], drives: boolean, seed: number) {
    this.#clock = clock;
    this.#members = members;
    this.#drives = drives;
    this.#random = seededRandom(seed);
  }

  connect(): { readonly site: ClientSite; readonly connection: Connection } {
    const inProcess = this.#members.map(({ inProcess }) => inProcess);
    const site = new ClientSite(`client-${++this.#count}`, this.#clock, inProcess);
    if (this.#drives)
      this.#undrive.set(
        site,
        this.#clock.drive(() => site.wantsTime()),
      );
    const endpoints = inProcess.map(({ endpoint }) => endpoint);
    return { site, connection: { endpoints, transport: site, clock: site.process } };
  }

  async open({ members, ...options }: TestClientOptions): Promise<Client> {
    this.#forgetClosed();
    const { site, connection } = this.connect();
    const endpoints =
      members === undefined
        ? connection.endpoints
        : members.flatMap((name) => this.#endpointsOf(name));
    const random = options.random ?? ((): number => this.#random(2 ** 32) / 2 ** 32);
    const client = await Client.open({ ...options, ...connection, endpoints, random });
    this.#sites.set(client, site);
    return client;
  }

  /**
   * Drops closed clients. Otherwise a suite with a thousand tests would ask a thousand clients at each step whether
   * time should advance.
   */
  #forgetClosed(): void {
    for (const [client, site] of this.#sites) {
      if (!client.raw.isClosed) continue;
      this.#sites.delete(client);
      this.#undrive.get(site)?.();
      this.#undrive.delete(site);
    }
  }

  #endpointsOf(name: MemberName): readonly string[] {
    return this.#members.filter((member) => member.name === name).map((m) => m.inProcess.endpoint);
  }

  /** Throws if the client does not belong to this cluster. */
  siteOf(client: Client): ClientSite {
    const site = this.#sites.get(client);
    if (site !== undefined) return site;
    throw new TestClusterError('unknown', 'this client is not one of this cluster', {
      remedy: 'open it by cluster.client()',
    });
  }

  async close(): Promise<void> {
    for (const client of this.#sites.keys()) await client.close();
    this.#sites.clear();
    for (const undrive of this.#undrive.values()) undrive();
    this.#undrive.clear();
  }
}
