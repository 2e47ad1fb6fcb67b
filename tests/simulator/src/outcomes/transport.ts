/**
 * Connects the client library to simulated members. A request can stall on its way for seconds, as it does in a socket that retransmits, so
 * it may reach the member long after the client has reported an error. A cancellation never overtakes its request.
 */
import type { Actor } from '@kv/member/testing';
import { IDEMPOTENCY_KEY, idempotencyService } from '@kv/proto/idempotency';
import { RpcCode, type Metadata, type RpcError } from '@kv/rpc';
import { StatusError, type CallOptions, type Transport } from '@kv/rpc/client';
import type { Chance } from '../chance.js';
import { UnaryEnd } from '../connection.js';
import type { Machine, Process } from '../machine.js';
import type { Network } from '../network.js';
import type { Timeline } from '../timeline.js';

export const STALL_MS_MAX = 3_000;
/** The probability that a request stalls, and separately that its response does. */
const STALLING = 0.04;
/** How often a waiting call checks whether the member's process still exists. */
const PROBE_MS = 200;

export interface TransportParts {
  readonly timeline: Timeline;
  readonly network: Network;
  readonly chance: Chance;
  readonly machines: readonly Machine[];
  readonly client: Actor;
  /** Whether the faults have stopped. */
  readonly isCalm: () => boolean;
}

export const endpointOf = ({ name }: Machine): string => `${name}:2379`;

export class SimulatedTransport implements Transport {
  readonly #parts: TransportParts;
  readonly #keys = new Map<string, string>();

  constructor(parts: TransportParts) {
    this.#parts = parts;
  }

  readonly channel: Transport['channel'] = (endpoint) => {
    const machine = this.#parts.machines.find((each) => endpointOf(each) === endpoint.text);
    return {
      endpoint,
      isReady: true,
      lastError: undefined,
      whenReady: () => Promise.resolve(),
      unary: (path, request, options) => this.#unary(machine?.process, path, request, options),
      stream: (path) => {
        throw new TypeError(`the outcome simulation has no streams, but ${path} was opened`);
      },
      close: () => undefined,
    };
  };

  #unary(
    process: Process | undefined,
    path: string,
    request: Uint8Array,
    options: CallOptions,
  ): Promise<Uint8Array> {
    const { timeline, client } = this.#parts;
    const { signal } = options;
    const [, service, name = ''] = path.split('/');
    const method = process?.member?.services.find((each) => each.name === service)?.methods[name];
    if (process === undefined || method?.type !== 'unary') {
      const refused = { unprocessed: true };
      return Promise.reject(new StatusError(RpcCode.unavailable, 'connection refused', refused));
    }
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      let isOver = false;
      const end = (result: Uint8Array | Error): void => {
        isOver = true;
        signal.removeEventListener('abort', cancel);
        if (result instanceof Error) reject(result);
        else resolve(result);
      };
      const respond = (response: Uint8Array | RpcError): void => {
        timeline.after(this.#delayMs(), client, () => {
          end(
            response instanceof Error ? new StatusError(response.code, response.message) : response,
          );
        });
      };
      const server = new UnaryEnd(request, this.#metadataOf(path, options), process, respond);
      const arrivalMs = timeline.nowMs + this.#delayMs();
      const cancel = (): void => {
        const atMs = Math.max(arrivalMs, timeline.nowMs) + this.#delayMs();
        timeline.at(atMs, process.actor, () => {
          server.cancel();
        });
        end(signal.reason as Error);
      };
      const probe = (): void => {
        if (isOver) return;
        if (process.actor.hasEnded) end(new StatusError(RpcCode.unavailable, 'connection lost'));
        else timeline.after(PROBE_MS, client, probe);
      };
      signal.addEventListener('abort', cancel);
      timeline.at(arrivalMs, process.actor, () => {
        method.handler(server);
      });
      probe();
    });
  }

  #delayMs(): number {
    const { network, chance, isCalm } = this.#parts;
    const stalls = !isCalm() && chance.happens(STALLING);
    return network.delayMs() + (stalls ? chance.below(STALL_MS_MAX) : 0);
  }

  /** The library draws its idempotency keys from the system's randomness. They are renamed, so that the seed determines the log. */
  #metadataOf(path: string, { metadata }: CallOptions): Metadata {
    const values = new Map(metadata);
    const key = values.get(IDEMPOTENCY_KEY);
    if (key !== undefined && path !== idempotencyService.since.path) {
      const renamed = this.#keys.get(key) ?? `${this.#parts.client.name}-${this.#keys.size}`;
      this.#keys.set(key, renamed);
      values.set(IDEMPOTENCY_KEY, renamed);
    }
    return { get: (name) => values.get(name), getBinary: () => undefined };
  }
}
