/**
 * Connects simulated clients to the real services of a member. The connection has latency, and breaks when the process
 * ends or the link is cut. A unary request ends with a response, an error, or the client's timeout, in which case its
 * outcome is unknown.
 */
import type { BidiMethod, MethodDescriptor, UnaryMethod } from '@kv/proto';
import { RpcCode, type Metadata, type Method, type Peer, type RpcError } from '@kv/rpc';
import type { StreamCall, UnaryCall } from '@kv/rpc';
import type { Sabotage } from './sabotage.js';
import type { Machine, Process } from './machine.js';
import type { Network } from './network.js';
import type { Actor } from '@kv/member/testing';
import type { Timeline } from './timeline.js';
import type { Trace } from './trace.js';

/**
 * The machine index that stands for all clients in the network, so that partitions can cut them off like any machine.
 */
export const CLIENT_SITE = 1000;

export type CallOutcome<Response> =
  | { readonly type: 'ok'; readonly response: Response }
  /** The request failed. If `definite` is true, it has had no effect and never will. */
  | { readonly type: 'error'; readonly message: string; readonly definite: boolean }
  /** The outcome is unknown: the request may have taken effect, or may still do so. */
  | { readonly type: 'unknown'; readonly message: string };

/** Provides the clients' auth tokens while access control is enabled. */
export interface Credentials {
  /** Returns the client's current token, or undefined if it has not logged in yet. */
  tokenOf(client: Actor): string | undefined;
  /** Reports that a member refused a client's request with this error message, so that the client can log in again. */
  refused(client: Actor, message: string): void;
}

const noMetadata: Metadata = { get: () => undefined, getBinary: () => undefined };
const PEER: Peer = { address: 'simulated' };

const DEFINITE_CODES: ReadonlySet<number> = new Set([
  RpcCode.invalidArgument,
  RpcCode.notFound,
  RpcCode.failedPrecondition,
  RpcCode.outOfRange,
  RpcCode.permissionDenied,
  RpcCode.unauthenticated,
  RpcCode.resourceExhausted,
  RpcCode.unimplemented,
]);

export class Connections {
  /** The source of auth tokens, or undefined in a simulation without users. */
  credentials: Credentials | undefined;
  readonly #timeline: Timeline;
  readonly #network: Network;
  readonly #trace: Trace;
  readonly #sabotage: Sabotage | undefined;

  constructor(timeline: Timeline, network: Network, trace: Trace, sabotage: Sabotage | undefined) {
    this.#timeline = timeline;
    this.#network = network;
    this.#trace = trace;
    this.#sabotage = sabotage;
  }

  /**
   * Sends a unary request. The promise resolves within `timeoutMs`, unless the client's actor has ended. `atTimeout`
   * selects whether the member is told that the client gave up, or keeps working on the request.
   */
  call<Request, Response>(
    client: Actor,
    machine: Machine,
    method: UnaryMethod<Request, Response>,
    request: Request,
    timeoutMs: number,
    atTimeout: 'cancels' | 'saysNothing' = 'saysNothing',
    extraMetadata?: Readonly<Record<string, string>>,
  ): Promise<CallOutcome<Response>> {
    return new Promise((resolve) => {
      let over = false;
      let server: UnaryEnd | undefined;
      const cancel = (): void => {
        const { process } = machine;
        if (process === undefined) return;
        this.#timeline.after(this.#network.delayMs(), process.actor, () => server?.cancel());
      };
      const end = (outcome: CallOutcome<Response>): void => {
        if (over) return;
        over = true;
        timeout.cancel();
        resolve(outcome);
      };
      const timeout = this.#timeline.after(timeoutMs, client, () => {
        end({ type: 'unknown', message: 'timeout' });
        if (atTimeout === 'cancels') cancel();
      });
      const answered = (answer: Uint8Array | RpcError): void => {
        if (this.#network.isCut(machine.index, CLIENT_SITE)) return;
        this.#timeline.after(this.#network.delayMs(), client, () => {
          this.#trace.number(this.#timeline.nowMs);
          if (answer instanceof Uint8Array) {
            this.#trace.bytes(answer);
            end({ type: 'ok', response: method.response.decode(answer) });
          } else {
            this.#trace.text(answer.message);
            this.credentials?.refused(client, answer.message);
            end(outcomeOf(answer));
          }
        });
      };
      const { process } = machine;
      const member = process?.member;
      if (process === undefined || member === undefined) {
        this.#timeline.after(this.#network.delayMs(), client, () => {
          end({ type: 'error', message: 'connection refused', definite: true });
        });
        return;
      }
      const bytes = method.request.encode(request);
      const own = this.#metadataOf(client);
      const metadata = { ...own, get: (key: string) => extraMetadata?.[key] ?? own.get(key) };
      this.#timeline.after(this.#network.delayMs(), process.actor, () => {
        if (this.#network.isCut(CLIENT_SITE, machine.index)) return;
        const handler = find(member.services, method);
        if (handler.type !== 'unary') throw new TypeError(`${method.path} is not unary`);
        const sent = this.#sabotage?.request?.(method.path, bytes) ?? bytes;
        server = new UnaryEnd(sent, metadata, process, answered, { address: client.name });
        handler.handler(server);
      });
    });
  }

  /**
   * Opens a bidirectional stream to a member. `listener.ended` is called once if the connection breaks or the server
   * ends the stream.
   */
  open<Request, Response>(
    client: Actor,
    machine: Machine,
    method: BidiMethod<Request, Response>,
    listener: StreamListener<Response>,
  ): ClientStream<Request> {
    const { process } = machine;
    const stream = new Stream(method, client, process, listener, {
      timeline: this.#timeline,
      network: this.#network,
      trace: this.#trace,
      sabotage: this.#sabotage,
      machine: machine.index,
      metadata: this.#metadataOf(client),
      refused: (message) => this.credentials?.refused(client, message),
    });
    stream.open();
    return stream;
  }

  #metadataOf(client: Actor): Metadata {
    const token = this.credentials?.tokenOf(client);
    if (token === undefined) return noMetadata;
    return { ...noMetadata, get: (key) => (key === 'token' ? token : undefined) };
  }
}

function outcomeOf<Response>({ code, message }: RpcError): CallOutcome<Response> {
  return DEFINITE_CODES.has(code)
    ? { type: 'error', message, definite: true }
    : { type: 'unknown', message };
}

function find(
  services: readonly {
    readonly name: string;
    readonly methods: Readonly<Record<string, Method>>;
  }[],
  method: Pick<MethodDescriptor, 'service' | 'name' | 'path'>,
): Method {
  const found = services.find(({ name }) => name === method.service)?.methods[method.name];
  if (found === undefined) throw new TypeError(`no method ${method.path}`);
  return found;
}

/** The server side of a unary request. */
export class UnaryEnd implements UnaryCall {
  readonly metadata: Metadata;
  readonly peer: Peer;
  readonly deadlineMs: undefined;
  cancelled = false;
  readonly request: Uint8Array;
  readonly #process: Process;
  readonly #answered: (answer: Uint8Array | RpcError) => void;
  #over = false;
  #onCancel: () => void = () => undefined;

  constructor(
    request: Uint8Array,
    metadata: Metadata,
    process: Process,
    answered: (answer: Uint8Array | RpcError) => void,
    peer: Peer = PEER,
  ) {
    this.peer = peer;
    this.request = request;
    this.metadata = metadata;
    this.#process = process;
    this.#answered = answered;
  }

  reply(response: Uint8Array): void {
    this.#end(response);
  }

  fail(error: RpcError): void {
    this.#end(error);
  }

  onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    this.cancelled = true;
    this.#onCancel();
  }

  #end(answer: Uint8Array | RpcError): void {
    if (this.#over || this.#process.actor.hasEnded) return;
    this.#over = true;
    this.#answered(answer);
  }
}

export interface StreamListener<Response> {
  readonly received: (response: Response) => void;
  /** Called when the connection has broken or the server has ended the stream. */
  readonly ended: (why: string) => void;
}

export interface ClientStream<Request> {
  send(request: Request): void;
  /** Cancels the stream from the client's side. */
  cancel(): void;
}

interface StreamParts {
  readonly timeline: Timeline;
  readonly network: Network;
  readonly trace: Trace;
  readonly sabotage: Sabotage | undefined;
  readonly machine: number;
  readonly metadata: Metadata;
  readonly refused: (message: string) => void;
}

/** How often a client checks whether its stream's connection is still intact. */
const PROBE_MS = 500;

/** Both the client side and the server side of one stream. Messages keep their order in each direction. */
class Stream<Request, Response> implements ClientStream<Request>, StreamCall {
  readonly metadata: Metadata;
  readonly peer: Peer = PEER;
  readonly deadlineMs: undefined;
  readonly bufferedBytes: number = 0;
  /**
   * True once the client has cancelled the stream or the server has ended it. No server callback is called after that.
   */
  cancelled = false;
  readonly #method: MethodDescriptor<Request, Response>;
  readonly #client: Actor;
  readonly #process: Process | undefined;
  readonly #listener: StreamListener<Response>;
  readonly #parts: StreamParts;
  readonly #lastMs = { toServer: 0, toClient: 0 };
  #over = false;
  #lost = false;
  #onMessage: (message: Uint8Array) => void = () => undefined;
  #onCancel: () => void = () => undefined;

  constructor(
    method: MethodDescriptor<Request, Response>,
    client: Actor,
    process: Process | undefined,
    listener: StreamListener<Response>,
    parts: StreamParts,
  ) {
    this.#method = method;
    this.#client = client;
    this.#process = process;
    this.#listener = listener;
    this.#parts = parts;
    this.metadata = parts.metadata;
  }

  open(): void {
    this.#toServer(() => {
      const handler = find(this.#process?.member?.services ?? [], this.#method);
      if (handler.type === 'stream') handler.handler(this);
    });
    this.#probe();
  }

  // The methods of the client side.

  send(request: Request): void {
    const bytes = this.#method.request.encode(request);
    this.#toServer(() => {
      if (!this.cancelled) this.#onMessage(bytes);
    });
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    this.#leave();
  }

  // The methods of the server side.

  write(message: Uint8Array): boolean {
    for (const bytes of this.#parts.sabotage?.written?.(this.#method.path, message) ?? [message]) {
      this.#toClient(() => {
        this.#parts.trace.bytes(bytes);
        this.#listener.received(this.#method.response.decode(bytes));
      });
    }
    return true;
  }

  end(): void {
    this.cancelled = true;
    this.#toClient(() => {
      this.#break('the server ended it');
    });
  }

  fail(error: RpcError): void {
    this.cancelled = true;
    this.#toClient(() => {
      this.#parts.refused(error.message);
      this.#break(error.message);
    });
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#onMessage = callback;
  }

  onHalfClose(): void {
    return undefined;
  }

  onDrain(): void {
    return undefined;
  }

  onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }

  pause(): void {
    return undefined;
  }

  resume(): void {
    return undefined;
  }

  // The simulated connection between the two sides.

  #isBroken(): boolean {
    const { network, machine } = this.#parts;
    if (this.#lost || this.#process?.member === undefined) return true;
    if (this.#process.actor.hasEnded) return true;
    return network.isCut(CLIENT_SITE, machine) || network.isCut(machine, CLIENT_SITE);
  }

  #probe(): void {
    this.#parts.timeline.after(PROBE_MS, this.#client, () => {
      if (this.#over) return;
      if (this.#isBroken()) this.#break('connection lost');
      else this.#probe();
    });
  }

  #break(why: string): void {
    if (this.#over) return;
    this.#over = true;
    this.#leave();
    this.#listener.ended(why);
  }

  /** Tells the server, after a network delay, that the client has gone. */
  #leave(): void {
    const { timeline, network } = this.#parts;
    if (this.#process === undefined) return;
    timeline.after(network.delayMs(), this.#process.actor, () => {
      if (this.cancelled) return;
      this.cancelled = true;
      this.#onCancel();
    });
  }

  #toServer(run: () => void): void {
    const { timeline } = this.#parts;
    if (this.#process === undefined) return;
    timeline.at(this.#arrivalMs('toServer'), this.#process.actor, () => {
      // A lost message breaks the whole connection, which the client notices at its next check.
      if (this.#isBroken()) this.#lost = true;
      else run();
    });
  }

  #toClient(run: () => void): void {
    if (this.#over || this.#process?.actor.hasEnded === true) return;
    this.#parts.timeline.at(this.#arrivalMs('toClient'), this.#client, () => {
      if (this.#over) return;
      // If the link is cut, this message and all later ones are lost.
      if (this.#parts.network.isCut(this.#parts.machine, CLIENT_SITE)) {
        this.#break('connection lost');
      } else run();
    });
  }

  #arrivalMs(direction: 'toServer' | 'toClient'): number {
    const { timeline, network } = this.#parts;
    const atMs = Math.max(timeline.nowMs + network.delayMs(), this.#lastMs[direction]);
    this.#lastMs[direction] = atMs;
    return atMs;
  }
}
