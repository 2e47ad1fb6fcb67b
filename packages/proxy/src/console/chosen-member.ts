/**
 * Chooses the member that `kvctl console` shows. The page's charts and its reads of a member's own copy make sense only if all requests
 * go to one member, so the choice changes only when that member fails and another can do better.
 */
import { KvError, type CallSettings, type RawClient } from '@kv/client/raw';
import { leaseService } from '@kv/proto/lease';
import { maintenanceService, StatusResponse } from '@kv/proto/maintenance';
import { RpcCode, RpcError } from '@kv/rpc';

/** Stands for a leader whose ID is not known. No member has this ID in practice. */
const SOME_LEADER = 2n ** 64n - 1n;

const MOVED = new RpcError(RpcCode.unavailable, 'kvctl console has moved to another member');

export type Caller = Pick<RawClient, 'call' | 'endpoints'>;

/** Opens a client for one endpoint. A member that has stepped aside accepts only such a client. */
export type ConnectAlone<Client> = (endpoint: string) => Promise<Client>;

export interface Patience {
  /** How long the chosen member may take before the others are asked too. */
  readonly suspectAfterMs: number;
  readonly timeoutMs: number;
}

interface Candidate<Client> {
  readonly client: Client;
  readonly endpoint: string;
  readonly status: StatusResponse;
}

const hasCode = (error: unknown, code: KvError['code']): boolean =>
  error instanceof KvError && error.code === code;

/**
 * Asks a member for its status. Some releases of etcd 3.6, such as 3.6.5, tell it only to root. For other users, the header of a request that needs no
 * permission gives the IDs and the revision, and the request's success shows that there is a leader.
 */
export async function readStatus(client: Caller, settings: CallSettings): Promise<StatusResponse> {
  try {
    return await client.call(maintenanceService.status, {}, settings);
  } catch (error) {
    if (!hasCode(error, 'permissionDenied')) throw error;
    const { header } = await client.call(
      leaseService.leaseTimeToLive,
      { ID: 0n, keys: false },
      settings,
    );
    return StatusResponse.create({ header, leader: SOME_LEADER });
  }
}

const canWrite = ({ leader, isLearner }: StatusResponse): boolean => leader !== 0n && !isLearner;

export class ChosenMember<Client extends Caller = RawClient> {
  readonly #client: Client;
  readonly #connectAlone: ConnectAlone<Client>;
  readonly #alone = new Map<string, Promise<Client>>();
  readonly #patience: Patience;
  #endpoint: string;
  #chosenClient: Client;
  #clusterId: bigint | undefined;
  #tenure = new AbortController();

  /** Rejects with the error of the first endpoint if none responds. */
  static async open<Client extends Caller>(
    client: Client,
    connectAlone: ConnectAlone<Client>,
    patience: Patience,
  ): Promise<ChosenMember<Client>> {
    const chosen = new ChosenMember(client, connectAlone, patience);
    await chosen.review();
    return chosen;
  }

  private constructor(client: Client, connectAlone: ConnectAlone<Client>, patience: Patience) {
    this.#client = client;
    this.#chosenClient = client;
    this.#connectAlone = connectAlone;
    this.#patience = patience;
    this.#endpoint = client.endpoints[0] ?? '';
  }

  get endpoint(): string {
    return this.#endpoint;
  }

  /** The client that reaches the chosen member. */
  get client(): Client {
    return this.#chosenClient;
  }

  /** Aborts when another member or client is chosen. A member that hangs would otherwise keep the page's calls and watches open. */
  get signal(): AbortSignal {
    return this.#tenure.signal;
  }

  /** Checks the chosen member, and moves to a better one if there is any. Rejects if no member responds. */
  async review(): Promise<void> {
    const { client, endpoint, status } = (await this.#findQuickly()) ?? (await this.#findSlowly());
    this.#clusterId = status.header?.clusterId;
    if (endpoint === this.#endpoint && client === this.#chosenClient) return;
    this.#endpoint = endpoint;
    this.#chosenClient = client;
    const ended = this.#tenure;
    this.#tenure = new AbortController();
    ended.abort(MOVED);
  }

  /** Chooses among the members that respond promptly, so that those that are down do not delay the move to a survivor. */
  async #findQuickly(): Promise<Candidate<Client> | undefined> {
    const timeoutMs = this.#patience.suspectAfterMs;
    const present = await this.#ask(this.#client, this.#endpoint, { timeoutMs }).catch(
      () => undefined,
    );
    if (present !== undefined && canWrite(present.status)) return present;
    const best = await this.#findBest(timeoutMs).catch(() => undefined);
    if (best !== undefined) return best;
    // A member that has a leader may only have been slow. Changing its client would end the page's calls for nothing.
    const survivor = await this.#findSurvivor();
    return survivor?.status.leader === 0n ? survivor : undefined;
  }

  async #findSlowly(): Promise<Candidate<Client>> {
    try {
      return await this.#findBest(this.#patience.timeoutMs);
    } catch (error) {
      const survivor = await this.#findSurvivor();
      if (survivor === undefined) throw error;
      return survivor;
    }
  }

  /** The chosen one is the first. */
  get #endpoints(): readonly string[] {
    return [...new Set([this.#endpoint, ...this.#client.endpoints])];
  }

  /** Returns the first member to respond that can write. Failing that, it returns one that can be read, preferably the chosen one. */
  async #findBest(timeoutMs: number): Promise<Candidate<Client>> {
    const found = new AbortController();
    const settings = { timeoutMs, signal: found.signal };
    const asked = this.#endpoints.map((endpoint) => this.#ask(this.#client, endpoint, settings));
    const ifWritable = async (each: Promise<Candidate<Client>>): Promise<Candidate<Client>> => {
      const candidate = await each;
      if (!canWrite(candidate.status)) throw new Error(`${candidate.endpoint} cannot write`);
      return candidate;
    };
    try {
      return await Promise.any(asked.map(ifWritable));
    } catch (error) {
      const results = await Promise.allSettled(asked);
      const readable = results.find((result) => result.status === 'fulfilled');
      if (readable === undefined) throw (error as AggregateError).errors[0];
      return readable.value;
    } finally {
      found.abort();
    }
  }

  /**
   * With `--step-aside`, a member that reaches no peer turns away a client of several endpoints, although it may be the last survivor. Asking each
   * member alone is the last resort, because such a client would also stay with a sick member while the others are healthy.
   */
  async #findSurvivor(): Promise<Candidate<Client> | undefined> {
    const endpoints = this.#endpoints;
    if (endpoints.length === 1) return undefined;
    const settings = { timeoutMs: this.#patience.suspectAfterMs };
    const askAlone = async (endpoint: string): Promise<Candidate<Client>> => {
      const opened = this.#alone.get(endpoint) ?? this.#connectAlone(endpoint);
      this.#alone.set(endpoint, opened);
      opened.catch(() => this.#alone.delete(endpoint));
      return this.#ask(await opened, endpoint, settings);
    };
    // The chosen member is the first, so the console stays there without waiting for members that hang.
    for (const asked of endpoints.map((endpoint) => askAlone(endpoint).catch(() => undefined))) {
      const candidate = await asked;
      if (candidate !== undefined) return candidate;
    }
    return undefined;
  }

  async #ask(client: Client, endpoint: string, settings: CallSettings): Promise<Candidate<Client>> {
    const status = await readStatus(client, { ...settings, endpoint });
    // A mistake in the list of endpoints must not send an edit to another cluster. The chosen endpoint itself may have been restored.
    const isForeign =
      endpoint !== this.#endpoint &&
      this.#clusterId !== undefined &&
      status.header?.clusterId !== this.#clusterId;
    if (isForeign) throw new Error(`${endpoint} belongs to another cluster`);
    return { client, endpoint, status };
  }
}
