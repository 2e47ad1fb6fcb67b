/**
 * Serves a member on a real loopback socket, for clients in other processes and languages. It does not keep the process
 * alive.
 */
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { Http2Transport, RpcCode, RpcError, UnaryCallWrapper, replyInParts } from '@kv/rpc';
import type { Method, PartialReply, Service, TransportLimits, UnaryCall } from '@kv/rpc';
import { Expectations } from './clock/expectations.js';
import type { VirtualClock } from './clock/virtual-clock.js';
import {
  findMethod,
  refusalOfSize,
  type InProcessEndpoint,
  type Inside,
} from './transport/in-process-endpoint.js';

const LIMITS: TransportLimits = Object.freeze({
  // The member's own limit is lower, and refuses requests that are too large.
  receiveMessageBytesMax: 64 * 1024 * 1024,
  concurrentStreamsMax: 1000,
  bufferedBytesPerCallMax: 64 * 1024,
  keepaliveIntervalMs: 0,
  keepaliveTimeoutMs: 20_000,
  keepaliveMinTimeMs: 0,
});

export class Loopback {
  readonly #inProcess: InProcessEndpoint;
  readonly #clock: VirtualClock;
  readonly #server: Server;
  readonly #transport: Http2Transport;
  readonly #sockets = new Set<Socket>();
  readonly #expectations: Expectations;
  #paused = false;

  /**
   * Listens on a free port of 127.0.0.1. `inside` is the running member, and supplies the list of services. The member
   * may be restarted later.
   */
  static async open(
    inProcess: InProcessEndpoint,
    inside: Inside,
    clock: VirtualClock,
  ): Promise<Loopback> {
    const loopback = new Loopback(inProcess, inside, clock);
    await new Promise<void>((resolve, reject) => {
      loopback.#server.once('error', reject);
      loopback.#server.listen(0, '127.0.0.1', resolve);
    });
    loopback.#server.unref();
    return loopback;
  }

  private constructor(inProcess: InProcessEndpoint, inside: Inside, clock: VirtualClock) {
    this.#inProcess = inProcess;
    this.#clock = clock;
    this.#expectations = new Expectations(clock);
    this.#transport = new Http2Transport({
      services: inside.services.map((service) => this.#delegate(service)),
      limits: LIMITS,
      // The caller has already received the error, so the test sees it.
      onHandlerError: () => undefined,
    });
    this.#server = createServer({ noDelay: true }, (socket) => {
      this.#accept(socket);
    });
  }

  /** The address, such as `127.0.0.1:41234`. */
  get address(): string {
    const { port } = this.#server.address() as AddressInfo;
    return `127.0.0.1:${port}`;
  }

  wantsTime(): boolean {
    return !this.#paused && this.#expectations.wantsTime();
  }

  /** Closes all connections, because the member has stopped. */
  cut(): void {
    this.#paused = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Stops reading from the connections. The operating system buffers what clients send meanwhile. */
  pause(): void {
    this.#paused = true;
    for (const socket of this.#sockets) socket.pause();
  }

  resume(): void {
    this.#paused = false;
    for (const socket of this.#sockets) socket.resume();
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    await this.#transport.stop(0);
    this.cut();
    await closed;
  }

  #accept(socket: Socket): void {
    socket.unref();
    if (this.#inProcess.inside === undefined) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    this.#transport.accept(socket);
    if (this.#paused) socket.pause();
  }

  /** Returns a service that forwards each call to the current incarnation of the member. */
  #delegate({ name, methods }: Service): Service {
    const delegates: Record<string, Method> = {};
    for (const [short, method] of Object.entries(methods)) {
      delegates[short] = this.#delegateMethod(`/${name}/${short}`, method);
    }
    return { name, methods: delegates };
  }

  #delegateMethod(path: string, method: Method): Method {
    if (method.type === 'unary') {
      return {
        type: 'unary',
        handler: (call) => {
          this.#clock.noteActivity();
          const found = this.#find(path, call.request.length);
          if (found instanceof RpcError) call.fail(found);
          else if (found.type === 'unary') {
            found.handler(new ExpectedCall(call, this.#expectations.expect()));
          }
        },
      };
    }
    return {
      type: 'stream',
      requestStream: method.requestStream,
      handler: (call) => {
        this.#clock.noteActivity();
        const found = this.#find(path, 0);
        if (found instanceof RpcError) call.fail(found);
        else if (found.type === 'stream') found.handler(call);
      },
    };
  }

  #find(path: string, requestBytes: number): Method | RpcError {
    const { inside } = this.#inProcess;
    if (inside === undefined)
      return new RpcError(RpcCode.unavailable, this.#inProcess.closedBecause);
    return refusalOfSize(inside, requestBytes) ?? findMethod(inside.services, path);
  }
}

/** A call whose response is expected, so that virtual time may advance for it. */
class ExpectedCall extends UnaryCallWrapper {
  readonly #answered: () => void;
  #onCancel: () => void = () => undefined;

  constructor(inner: UnaryCall, answered: () => void) {
    super(inner);
    this.#answered = answered;
    inner.onCancel(() => {
      answered();
      this.#onCancel();
    });
  }

  get request(): Uint8Array {
    return this.inner.request;
  }

  override reply(response: Uint8Array): void {
    this.#answered();
    this.inner.reply(response);
  }

  /** Collects the parts, so that virtual time does not pass while a real client reads them. */
  override replyInParts(byteLength: number): PartialReply {
    return replyInParts({ reply: this.reply.bind(this) }, byteLength);
  }

  override fail(error: RpcError): void {
    this.#answered();
    this.inner.fail(error);
  }

  override onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }
}
