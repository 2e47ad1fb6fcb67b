/**
 * Finds out which connections lead to a member that honours idempotency keys. etcd, older members and proxies ignore metadata that they do
 * not know, and would apply a retry again. The response that confirms support also has the `idempotency-since` for the next writes.
 */
import { IDEMPOTENCY_KEY, idempotencyService } from '@kv/proto/idempotency';
import type { Channel, Endpoint } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import type { Clock } from './clock.js';
import { CallScope } from './deadline.js';

/** After this time, a write still uses the last response, but asks again in the background. */
const FRESH_MS = 1_000;
/** After this time, a write waits for a new `since`. An old one shortens the time in which a lost write can be retried. */
const USABLE_MS = 5_000;
/** How often a writing client asks whether the feature has been turned on. */
const OFF_MS = 2_000;
/** Single calls can name any number of endpoints. Beyond this many, all are forgotten. */
const ENDPOINTS_MAX = 256;

const PROBE_KEY = 'probe';
const PROBE_METADATA = [[IDEMPOTENCY_KEY, PROBE_KEY]] as const;

/** What is at the other end of a connection. */
export interface Support {
  /** Whether it is a member that receives the metadata. Such a member never applies a retry twice, even if the feature is off. */
  readonly isConfirmed: boolean;
  /** Empty unless the member takes writes with a key now. */
  readonly since: string;
}

const NO_SUPPORT: Support = { isConfirmed: false, since: '' };

interface Connection {
  readonly channel: Channel;
  support: Support | undefined;
  askedAtMs: number;
  /** The server does not have the method, which cannot change while the connection lasts. */
  isFinal: boolean;
  asking: Promise<Support> | undefined;
}

export class IdempotencySupport {
  readonly #clock: Clock;
  readonly #connections = new Map<string, Connection>();
  #wasOn = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call this when the connection to an endpoint changes, because the next one may lead to another server. */
  forget({ text }: Endpoint): void {
    this.#connections.delete(text);
  }

  /**
   * Returns what is known of the channel's connection, or a promise if the server must be asked first. The promise rejects with a
   * `StatusError` that says that the write has not left. `timeoutMs` limits the question.
   */
  of(channel: Channel, isRetry: boolean, timeoutMs: number): Support | Promise<Support> {
    const connection = this.#connectionOf(channel);
    const { support, isFinal, askedAtMs } = connection;
    if (support === undefined) return this.#ask(connection, timeoutMs);
    const ageMs = this.#clock.monotonicMs() - askedAtMs;
    const isOn = support.since !== '';
    if (isFinal || ageMs < (isOn || isRetry ? FRESH_MS : OFF_MS)) return support;
    const asked = this.#ask(connection, timeoutMs);
    // A transport such as fetch cannot report every new connection, so a retry relies only on a fresh confirmation.
    return isRetry || (isOn && ageMs >= USABLE_MS) ? asked : support;
  }

  #connectionOf(channel: Channel): Connection {
    const { text } = channel.endpoint;
    const known = this.#connections.get(text);
    if (known?.channel === channel) return known;
    if (this.#connections.size >= ENDPOINTS_MAX) this.#connections.clear();
    const made = { channel, support: undefined, askedAtMs: 0, isFinal: false, asking: undefined };
    this.#connections.set(text, made);
    return made;
  }

  /** All writes on a connection share one question. */
  #ask(connection: Connection, timeoutMs: number): Promise<Support> {
    if (connection.asking !== undefined) return connection.asking;
    const asking = this.#probe(connection, timeoutMs);
    const ended = (): void => {
      connection.asking = undefined;
    };
    connection.asking = asking;
    asking.then(ended, ended);
    return asking;
  }

  async #probe(connection: Connection, timeoutMs: number): Promise<Support> {
    const { channel } = connection;
    const { path, request, response } = idempotencyService.since;
    const askedAtMs = this.#clock.monotonicMs();
    const scope = new CallScope(this.#clock, timeoutMs);
    let support = NO_SUPPORT;
    try {
      const options = { metadata: PROBE_METADATA, signal: scope.signal };
      const { receivedKey, since } = response.decode(
        await channel.unary(path, request.encode({}), options),
      );
      if (receivedKey === PROBE_KEY) support = { isConfirmed: true, since };
    } catch (error) {
      const code = error instanceof StatusError ? error.grpcCode : undefined;
      connection.isFinal = code === RpcCode.unimplemented;
      // A proxy may refuse an unknown method with any code, and that must not keep writes from leaving. But in a cluster that is known
      // to take keys, a member that is stopping or overloaded is no reason to send a write without one.
      const isTemporary = code === RpcCode.unavailable || code === RpcCode.resourceExhausted;
      if (scope.signal.aborted || !channel.isReady || (isTemporary && this.#wasOn)) {
        throw notSent(error instanceof Error ? error.message : String(error), error);
      }
    } finally {
      scope[Symbol.dispose]();
    }
    if (support.isConfirmed && this.#connections.get(channel.endpoint.text) !== connection) {
      throw notSent(`the connection to ${channel.endpoint.text} has changed`);
    }
    this.#wasOn ||= support.since !== '';
    connection.support = support;
    connection.askedAtMs = askedAtMs;
    return support;
  }
}

/** Returns the failure of an attempt that ended before the write left, and that may therefore be made again. */
export function notSent(message: string, cause?: unknown): StatusError {
  return new StatusError(RpcCode.unavailable, message, { cause, unprocessed: true });
}
