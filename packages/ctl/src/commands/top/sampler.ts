/** Asks the members for their traffic, and one of them for the space and the quotas of prefixes. A slow call does not delay the results of the others. */
import { setTimeout as sleep } from 'node:timers/promises';
import { toText, type ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import { quotasService, type QuotaListResponse } from '@kv/proto/quotas';
import { topService } from '@kv/proto/top';
import type { KeyGrouping, SpaceResponse, TrafficResponse } from '@kv/proto/top';

/** How long a live view waits for a call beyond the time that it should take. */
const GRACE_MS = 500;
/** Space is measured again after this multiple of the time that it took, so that it costs the member at most 2 % of a core. */
const SPACE_PAUSE_FACTOR = 50;

export interface SamplerOptions {
  readonly client: RawClient;
  readonly endpoints: readonly ByteString[];
  readonly grouping: KeyGrouping;
  readonly intervalMs: number;
  /** The time limit of a call for traffic, in addition to the interval. */
  readonly timeoutMs: number;
  /** Undefined if space is not measured. */
  readonly spaceTimeoutMs: number | undefined;
  readonly signal: AbortSignal;
}

/** The outcome of the latest call. It has neither a response nor an error while the first call is in progress. */
export interface Result<Response> {
  readonly response?: Response;
  readonly error?: unknown;
}

export interface Sample {
  readonly members: readonly (Result<TrafficResponse> & { readonly endpoint: ByteString })[];
  readonly space: (Result<SpaceResponse> & { readonly ageMs: number }) | undefined;
  readonly quotas: Result<QuotaListResponse>;
}

/** Runs at most one call at a time, and keeps its outcome. */
class Poll<Response> {
  result: Result<Response> = {};
  startedMs = 0;
  endedMs = 0;
  #running: Promise<void> | undefined;

  /** Starts `call` unless one is in progress. The promise resolves when that call has ended, and never rejects. */
  run(call: () => Promise<Response>): Promise<void> {
    if (this.#running !== undefined) return this.#running;
    this.startedMs = performance.now();
    const end = (result: Result<Response>): void => {
      this.result = result;
      this.endedMs = performance.now();
      this.#running = undefined;
    };
    return (this.#running = call().then(
      (response) => {
        end({ response });
      },
      (error: unknown) => {
        end({ error });
      },
    ));
  }
}

export class Sampler {
  readonly #options: SamplerOptions;
  readonly #members: ReadonlyMap<ByteString, Poll<TrafficResponse>>;
  readonly #space = new Poll<SpaceResponse>();
  readonly #quotas = new Poll<QuotaListResponse>();

  constructor(options: SamplerOptions) {
    this.#options = options;
    this.#members = new Map(options.endpoints.map((endpoint) => [endpoint, new Poll()]));
  }

  /** Measures one interval. Unless `waitsForAll` is set, a call that is late continues in the background. */
  async next(waitsForAll: boolean): Promise<Sample> {
    const { intervalMs, spaceTimeoutMs } = this.#options;
    const calls = [...this.#members].map(([endpoint, poll]) => {
      // An old rate would look current. An old error stays until the member responds again.
      if (poll.result.response !== undefined) poll.result = {};
      return poll.run(() => this.#traffic(endpoint));
    });
    await this.#wait(Promise.all(calls), waitsForAll ? Infinity : intervalMs + GRACE_MS);
    const members = [...this.#members].map(([endpoint, { result }]) => ({ endpoint, ...result }));
    const endpoint = members.find(({ response }) => response !== undefined)?.endpoint;
    const shortWaitMs = waitsForAll ? Infinity : Math.min(intervalMs, GRACE_MS) / 2;
    if (endpoint !== undefined) {
      const call = this.#quotas.run(() => this.#listQuotas(endpoint));
      await this.#wait(call, shortWaitMs);
    }
    const quotas = this.#quotas.result;
    if (spaceTimeoutMs === undefined) return { members, quotas, space: undefined };
    const space = this.#space;
    const dueMs = space.endedMs + SPACE_PAUSE_FACTOR * (space.endedMs - space.startedMs);
    if (
      endpoint !== undefined &&
      (space.result.error !== undefined || performance.now() >= dueMs)
    ) {
      const call = space.run(() => this.#measureSpace(endpoint, spaceTimeoutMs));
      await this.#wait(call, shortWaitMs);
    }
    return {
      members,
      quotas,
      space: { ...space.result, ageMs: performance.now() - space.endedMs },
    };
  }

  #traffic(endpoint: ByteString): Promise<TrafficResponse> {
    const { client, grouping, intervalMs, timeoutMs, signal } = this.#options;
    const settings = { endpoint: toText(endpoint), timeoutMs: intervalMs + timeoutMs, signal };
    return client.call(topService.traffic, { grouping, durationMs: BigInt(intervalMs) }, settings);
  }

  #measureSpace(endpoint: ByteString, timeoutMs: number): Promise<SpaceResponse> {
    const { client, grouping, signal } = this.#options;
    const settings = { endpoint: toText(endpoint), timeoutMs, signal };
    return client.call(topService.space, { grouping }, settings);
  }

  #listQuotas(endpoint: ByteString): Promise<QuotaListResponse> {
    const { client, grouping, timeoutMs, signal } = this.#options;
    const request = { prefix: grouping.prefix, serializable: true, withHistory: false };
    return client.call(quotasService.list, request, {
      endpoint: toText(endpoint),
      timeoutMs,
      signal,
    });
  }

  async #wait(work: Promise<unknown>, limitMs: number): Promise<void> {
    if (limitMs === Infinity) await work;
    else await Promise.race([work, sleep(limitMs, undefined, { ref: false })]);
  }
}
