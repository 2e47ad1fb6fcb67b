/**
 * The network between the application and the members. Requests take time, a link can be slow, a member can be cut off from its clients, and one name can lead to all
 * members. Connections behave as those of the real transport, except that no ping ever finds a dead one.
 */
import type { ClientOptions } from '@kv/client';
import { parseEndpoint } from '@kv/client/raw';
import {
  PulledStream,
  StatusError,
  type CallOptions,
  type Channel,
  type ChannelOptions,
  type Endpoint,
  type StreamCall,
  type Transport,
} from '@kv/client/transport';
import type { ClusterParts } from '../../../dist/cluster-parts.js';
import type { MemberName, TestCluster } from '../../../dist/index.js';

type Clock = NonNullable<ClientOptions['clock']>;

/** A `silent` member drops the packets of clients, and a `refused` one resets their connections. */
export type Reach = 'open' | 'silent' | 'refused';

const UNAVAILABLE = 14;
const ONE_NAME = 'store:2379';
/** How long an attempt to connect takes if the member does not respond, and otherwise. */
const HANDSHAKE_TIMEOUT_MS = 1_000;
const HANDSHAKE_MS = 50;
/** What HTTP/2 adds to a message, and the interval at which a slow link delivers what has passed. */
const FRAME_BYTES = 30;
const PACKET_MS = 10;

export interface LinkSettings {
  /** The members that the client knows, in the order in which it tries them. */
  readonly members: readonly MemberName[];
  readonly hasOneName: boolean;
  readonly latencyMs: number;
  /** The speed in each direction, which the client's connections share. The default is no limit. */
  readonly bytesPerSecond?: number;
}

/** What a client has open. All of it must be gone once its callers are. */
export class Usage {
  streams = 0;
  calls = 0;
  timers = 0;
}

/** What a client has done so far. */
export class Totals {
  connections = 0;
  /** Unary requests, and messages on streams. */
  requests = 0;
}

interface Message {
  bytesLeft: number;
  readonly arrive: () => void;
}

/**
 * One direction of a client's link. The connections that have something to send share its speed equally, as those of TCP do. The messages of a connection
 * pass in order, and those of a cancelled call take their time all the same.
 */
class Pipe {
  readonly #clock: Clock;
  readonly #bytesPerPacket: number;
  readonly #queues = new Map<Connection, Message[]>();
  #isRunning = false;

  constructor(clock: Clock, bytesPerSecond = Infinity) {
    this.#clock = clock;
    this.#bytesPerPacket = (bytesPerSecond * PACKET_MS) / 1_000;
  }

  carry(connection: Connection, byteCount: number, arrive: () => void): void {
    if (this.#bytesPerPacket === Infinity) {
      arrive();
      return;
    }
    const queue = this.#queues.get(connection) ?? [];
    this.#queues.set(connection, queue);
    queue.push({ bytesLeft: FRAME_BYTES + byteCount, arrive });
    this.#run();
  }

  #run(): void {
    if (this.#isRunning || this.#queues.size === 0) return;
    this.#isRunning = true;
    this.#clock.after(PACKET_MS, () => {
      this.#isRunning = false;
      const share = this.#bytesPerPacket / this.#queues.size;
      const passed = [...this.#queues].flatMap(([connection, queue]) => {
        const messages = takeBytes(queue, share);
        if (queue.length === 0) this.#queues.delete(connection);
        return messages;
      });
      for (const { arrive } of passed) arrive();
      this.#run();
    });
  }
}

/** Removes and returns the messages that `byteCount` more bytes complete. */
function takeBytes(queue: Message[], byteCount: number): Message[] {
  let left = byteCount;
  const partial = queue.findIndex((message) => {
    left -= message.bytesLeft;
    message.bytesLeft = -left;
    return left < 0;
  });
  return queue.splice(0, partial === -1 ? queue.length : partial);
}

export class Links {
  readonly clock: Clock;
  readonly #cluster: TestCluster;
  readonly #parts: ClusterParts;
  readonly #reach = new Map<MemberName, Reach>();
  readonly connections = new Set<Connection>();

  constructor(cluster: TestCluster, parts: ClusterParts) {
    this.#cluster = cluster;
    this.#parts = parts;
    this.clock = parts.clock.process('network');
  }

  reachOf(member: MemberName): Reach {
    return this.#reach.get(member) ?? 'open';
  }

  /** A connection that has dropped packets does not recover. */
  setReach(member: MemberName, reach: Reach): void {
    const isBreaking = reach === 'refused' || this.reachOf(member) === 'silent';
    this.#reach.set(member, reach);
    for (const each of [...this.connections])
      if (isBreaking && each.member === member) each.break();
  }

  /** Whether the member would complete a handshake, let it time out, or refuse it. */
  handshakeOf(member: MemberName): Reach {
    const { state } = this.#parts.members.find(({ name }) => name === member) ?? {};
    if (this.reachOf(member) !== 'open') return this.reachOf(member);
    return state === 'running' ? 'open' : state === 'paused' ? 'silent' : 'refused';
  }

  /** Returns the options of a client on this network. */
  connect(
    settings: LinkSettings,
    usage: Usage,
    totals = new Totals(),
  ): { endpoints: readonly string[]; transport: Transport; clock: Clock } {
    const { transport, clock } = this.#cluster.connection();
    const endpointOf = (member: MemberName): string => `${member}:2379`;
    const { latencyMs, bytesPerSecond } = settings;
    const [up, down] = [new Pipe(this.clock, bytesPerSecond), new Pipe(this.clock, bytesPerSecond)];
    const channel = (endpoint: Endpoint, options: ChannelOptions): Channel => {
      const members = settings.members.filter(
        (member) => settings.hasOneName || endpointOf(member) === endpoint.text,
      );
      const dial = (member: MemberName): Connection => {
        const inner = transport.channel(parseEndpoint(endpointOf(member), false), options);
        return new Connection(this, member, inner, { latencyMs, up, down }, usage, totals);
      };
      return new Route(this, endpoint, options, members, dial);
    };
    return {
      endpoints: settings.hasOneName ? [ONE_NAME] : settings.members.map(endpointOf),
      transport: { channel },
      clock: counting(clock, usage),
    };
  }
}

function counting(clock: Clock, usage: Usage): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs?.() ?? 0,
    soon: (callback) => clock.soon?.(callback),
    after: (delayMs, callback) => {
      let isPending = true;
      const over = (): void => {
        if (isPending) usage.timers -= 1;
        isPending = false;
      };
      usage.timers += 1;
      const timer = clock.after(delayMs, () => {
        over();
        callback();
      });
      return {
        cancel: () => {
          over();
          timer.cancel();
        },
      };
    },
  };
}

/** A channel that leads to one of several members at a time. */
class Route implements Channel {
  readonly endpoint: Endpoint;
  readonly lastError = undefined;
  readonly #links: Links;
  readonly #options: ChannelOptions;
  readonly #members: readonly MemberName[];
  readonly #dial: (member: MemberName) => Connection;
  readonly #all: Connection[] = [];
  readonly #waiting = new Set<() => void>();
  #attempts = 0;
  #isConnecting = false;
  #isClosed = false;

  constructor(
    links: Links,
    endpoint: Endpoint,
    options: ChannelOptions,
    members: readonly MemberName[],
    dial: (member: MemberName) => Connection,
  ) {
    this.#links = links;
    this.endpoint = endpoint;
    this.#options = options;
    this.#members = members;
    this.#dial = dial;
  }

  get isReady(): boolean {
    return this.#all.at(-1)?.isOpen === true;
  }

  get heardCount(): number {
    return this.#all.reduce((sum, { heardCount }) => sum + heardCount, 0);
  }

  whenReady(signal: AbortSignal): Promise<void> {
    if (this.isReady) return Promise.resolve();
    this.reconnect();
    return new Promise((resolve, reject) => {
      this.#waiting.add(resolve);
      signal.addEventListener('abort', () => {
        reject(signal.reason as Error);
      });
    });
  }

  reconnect(): void {
    const member = this.#members[this.#attempts % this.#members.length];
    if (this.#isConnecting || this.#isClosed || member === undefined) return;
    this.#isConnecting = true;
    this.#attempts += 1;
    const isSlow = this.#links.handshakeOf(member) === 'silent';
    const isHopeless = this.#members.every((each) => this.#links.handshakeOf(each) !== 'open');
    this.#links.clock.after(isSlow || isHopeless ? HANDSHAKE_TIMEOUT_MS : HANDSHAKE_MS, () => {
      this.#isConnecting = false;
      if (this.#isClosed || this.#links.handshakeOf(member) !== 'open') {
        this.reconnect();
        return;
      }
      this.#all.push(this.#dial(member));
      this.#options.onState?.({ kind: 'connected' });
      for (const resolve of this.#waiting) resolve();
      this.#waiting.clear();
    });
  }

  async unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    return this.#current().unary(method, request, options);
  }

  stream(method: string, options: CallOptions): StreamCall {
    return this.#current().stream(method, options);
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#all) connection.break();
  }

  #current(): Connection {
    const connection = this.#all.at(-1);
    if (connection?.isOpen === true) return connection;
    throw new StatusError(UNAVAILABLE, 'there is no connection', { unprocessed: true });
  }
}

class Connection {
  readonly member: MemberName;
  heardCount = 0;
  readonly #up: Pipe;
  readonly #down: Pipe;
  readonly #totals: Totals;
  readonly #links: Links;
  readonly #inner: Channel;
  readonly #latencyMs: number;
  readonly #usage: Usage;
  readonly #open = new Set<(error: StatusError) => void>();

  constructor(
    links: Links,
    member: MemberName,
    inner: Channel,
    { latencyMs, up, down }: { latencyMs: number; up: Pipe; down: Pipe },
    usage: Usage,
    totals: Totals,
  ) {
    this.#up = up;
    this.#down = down;
    this.#totals = totals;
    totals.connections += 1;
    this.#links = links;
    this.member = member;
    this.#inner = inner;
    this.#latencyMs = latencyMs;
    this.#usage = usage;
    links.connections.add(this);
  }

  get isOpen(): boolean {
    if (!this.#inner.isReady) this.#links.connections.delete(this);
    return this.#links.connections.has(this);
  }

  get #isSilent(): boolean {
    return this.#links.reachOf(this.member) === 'silent';
  }

  #send(byteCount: number, arrive: () => void): void {
    this.#up.carry(this, byteCount, () => {
      if (!this.#isSilent) arrive();
    });
  }

  #receive(byteCount: number, arrive: () => void): void {
    this.#down.carry(this, byteCount, () => {
      if (this.#isSilent) return;
      this.heardCount += 1;
      arrive();
    });
  }

  break(): void {
    this.#links.connections.delete(this);
    for (const fail of [...this.#open]) fail(new StatusError(UNAVAILABLE, 'the connection broke'));
    this.#inner.close();
  }

  async unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    const { signal } = options;
    signal.throwIfAborted();
    let fail: (error: unknown) => void = () => undefined;
    const response = new Promise<Uint8Array>((resolve, reject) => {
      fail = reject;
      const arrive = (): void => {
        // The client has reset the stream of this call, so no response is sent.
        if (signal.aborted) return;
        const arrived = this.#inner.unary(method, request, options);
        const deliver = (byteCount: number): void => {
          if (signal.aborted) return;
          this.#receive(byteCount, () => {
            resolve(arrived);
          });
        };
        arrived.then(
          ({ length }) => {
            deliver(length);
          },
          () => {
            deliver(0);
          },
        );
      };
      this.#totals.requests += 1;
      this.#send(request.length, () => {
        this.#links.clock.after(this.#latencyMs, () => {
          if (!this.#isSilent) arrive();
        });
      });
    });
    const onAbort = (): void => {
      fail(signal.reason);
    };
    signal.addEventListener('abort', onAbort);
    this.#open.add(fail);
    this.#usage.calls += 1;
    try {
      return await response;
    } finally {
      this.#usage.calls -= 1;
      this.#open.delete(fail);
      signal.removeEventListener('abort', onAbort);
    }
  }

  stream(method: string, options: CallOptions): StreamCall {
    const inner = this.#inner.stream(method, options);
    const end = (error?: StatusError): void => {
      if (this.#open.delete(end)) this.#usage.streams -= 1;
      pulled.end(error);
    };
    const pulled = new PulledStream(options.signal, {
      send: (message) => {
        this.#totals.requests += 1;
        this.#send(message.length, () => {
          inner.send(message);
        });
      },
      finish: () => {
        this.#send(0, () => {
          inner.finish();
        });
      },
      cancel: () => {
        if (this.#open.delete(end)) this.#usage.streams -= 1;
        inner.cancel();
      },
      consumed: () => undefined,
    });
    this.#open.add(end);
    this.#usage.streams += 1;
    const pump = async (): Promise<void> => {
      for await (const message of inner) {
        this.#receive(message.length, () => {
          pulled.message(message);
        });
      }
    };
    const ended = (error?: unknown): void => {
      if (!this.#open.has(end)) return;
      this.#receive(0, () => {
        end(error as StatusError | undefined);
      });
    };
    pump().then(ended, ended);
    return pulled;
  }
}
