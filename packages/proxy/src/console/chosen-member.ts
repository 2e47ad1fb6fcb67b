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

export interface Patience {
  /** How long the chosen member may take before the others are asked too. */
  readonly suspectAfterMs: number;
  readonly timeoutMs: number;
}

interface Candidate {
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

export class ChosenMember {
  readonly #client: Caller;
  readonly #patience: Patience;
  #endpoint: string;
  #clusterId: bigint | undefined;
  #tenure = new AbortController();

  /** Rejects with the error of the first endpoint if none responds. */
  static async open(client: Caller, patience: Patience): Promise<ChosenMember> {
    const chosen = new ChosenMember(client, patience);
    await chosen.review();
    return chosen;
  }

  private constructor(client: Caller, patience: Patience) {
    this.#client = client;
    this.#patience = patience;
    this.#endpoint = client.endpoints[0] ?? '';
  }

  get endpoint(): string {
    return this.#endpoint;
  }

  /** Aborts when another member is chosen. A member that hangs would otherwise keep the page's calls and watches open. */
  get signal(): AbortSignal {
    return this.#tenure.signal;
  }

  /** Checks the chosen member, and moves to a better one if there is any. Rejects if no member responds. */
  async review(): Promise<void> {
    const settings = { timeoutMs: this.#patience.suspectAfterMs };
    const present = await this.#ask(this.#endpoint, settings).catch(() => undefined);
    const { endpoint, status } =
      present !== undefined && canWrite(present.status) ? present : await this.#findBest();
    this.#clusterId = status.header?.clusterId;
    if (endpoint === this.#endpoint) return;
    this.#endpoint = endpoint;
    const ended = this.#tenure;
    this.#tenure = new AbortController();
    ended.abort(MOVED);
  }

  /** Returns the first member to respond that can write. Failing that, it returns one that can be read, preferably the chosen one. */
  async #findBest(): Promise<Candidate> {
    const found = new AbortController();
    const settings = { timeoutMs: this.#patience.timeoutMs, signal: found.signal };
    const endpoints = new Set([this.#endpoint, ...this.#client.endpoints]);
    const asked = [...endpoints].map((endpoint) => this.#ask(endpoint, settings));
    const ifWritable = async (each: Promise<Candidate>): Promise<Candidate> => {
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

  async #ask(endpoint: string, settings: CallSettings): Promise<Candidate> {
    const status = await readStatus(this.#client, { ...settings, endpoint });
    // A mistake in the list of endpoints must not send an edit to another cluster. The chosen endpoint itself may have been restored.
    const isForeign =
      endpoint !== this.#endpoint &&
      this.#clusterId !== undefined &&
      status.header?.clusterId !== this.#clusterId;
    if (isForeign) throw new Error(`${endpoint} belongs to another cluster`);
    return { endpoint, status };
  }
}
