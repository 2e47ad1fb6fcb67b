/**
 * A TCP proxy between the members, which the test can partition. Every advertised peer address points to it, and it
 * identifies the dialling member by the `X-Server-From` header, or by a function of the test. A cut direction discards
 * bytes silently, like a router that drops packets.
 */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** The most bytes that the proxy reads to find the headers of a peer request. */
const HEAD_BYTES_MAX = 16_384;

/** A direction of traffic, as `sender>receiver` with member indexes. */
type Direction = `${number}>${number}`;

interface Connection {
  readonly dialled: number;
  /** Returns the index of the dialling member, or undefined if it is unknown. */
  readonly dialler: () => number | undefined;
  readonly inside: Socket;
  readonly outside: Socket;
}

/** Returns the index of the member that has opened this connection. It is called only while a link is cut. */
export type DiallerOf = (socket: Socket) => number | undefined;

export class PeerNetwork {
  readonly #targets: readonly number[];
  readonly #diallerOf: DiallerOf | undefined;
  readonly #servers: Server[] = [];
  readonly #connections = new Set<Connection>();
  readonly #cut = new Set<Direction>();
  /** Maps each member's ID, in hex, to its index. It is filled once the cluster is running. */
  #indices: ReadonlyMap<string, number> = new Map();

  private constructor(targets: readonly number[], diallerOf: DiallerOf | undefined) {
    this.#targets = targets;
    this.#diallerOf = diallerOf;
  }

  /** Opens one proxy listener for each of these ports of 127.0.0.1. Peers that use TLS need `diallerOf`. */
  static async open(targets: readonly number[], diallerOf?: DiallerOf): Promise<PeerNetwork> {
    const network = new PeerNetwork(targets, diallerOf);
    for (const index of targets.keys()) await network.#listen(index);
    return network;
  }

  /** Returns the proxy port at which the peers reach this member. */
  port(index: number): number {
    return (this.#servers[index]?.address() as AddressInfo).port;
  }

  /** Tells the proxy the members' IDs. Call this before cutting any link. */
  introduce(indices: ReadonlyMap<string, number>): void {
    this.#indices = indices;
    // Close the existing connections, so that the members dial again and can be identified.
    for (const connection of this.#connections) this.#end(connection);
  }

  /** Discards everything that `from` sends to `to`. */
  cut(from: number, to: number): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Restores all links, and closes the connections that may have lost bytes. */
  heal(): void {
    for (const connection of this.#connections) {
      if (this.#loses(connection, 'in') || this.#loses(connection, 'out')) this.#end(connection);
    }
    this.#cut.clear();
  }

  async close(): Promise<void> {
    for (const connection of this.#connections) this.#end(connection);
    await Promise.all(
      this.#servers.map((server) => new Promise((resolve) => server.close(resolve))),
    );
  }

  async #listen(index: number): Promise<void> {
    const server = createServer({ noDelay: true }, (socket) => {
      this.#accept(index, socket);
    });
    this.#servers[index] = server;
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  }

  /** Accepts a connection, and reads the request headers to learn which member is dialling. */
  #accept(dialled: number, outside: Socket): void {
    let head = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      head = Buffer.concat([head, chunk]);
      const isWhole = this.#diallerOf !== undefined || head.includes('\r\n\r\n');
      if (!isWhole && head.length < HEAD_BYTES_MAX) return;
      outside.off('data', onData);
      this.#join(dialled, outside, head);
    };
    outside.on('data', onData);
    outside.on('error', () => outside.destroy());
  }

  #join(dialled: number, outside: Socket, head: Buffer): void {
    const id = /^x-server-from: *([0-9a-f]+)/im.exec(head.toString('latin1'))?.[1];
    let from = id === undefined ? undefined : this.#indices.get(id);
    const dialler = (): number | undefined => (from ??= this.#diallerOf?.(outside));
    const inside = connect({ port: this.#targets[dialled] ?? 0, host: '127.0.0.1', noDelay: true });
    const connection = { dialled, dialler, inside, outside };
    this.#connections.add(connection);
    const pass = (direction: 'in' | 'out', to: Socket, chunk: Buffer): void => {
      if (!this.#loses(connection, direction)) to.write(chunk);
    };
    pass('in', inside, head);
    outside.on('data', (chunk: Buffer) => {
      pass('in', inside, chunk);
    });
    inside.on('data', (chunk: Buffer) => {
      pass('out', outside, chunk);
    });
    for (const socket of [inside, outside]) {
      socket.on('error', () => socket.destroy());
      socket.on('close', () => {
        this.#end(connection);
      });
    }
  }

  /**
   * Whether bytes are discarded in this direction; `in` is from the dialling to the dialled member. If the dialling
   * member is unknown, any cut of the dialled member in that direction applies.
   */
  #loses({ dialler, dialled }: Connection, direction: 'in' | 'out'): boolean {
    if (this.#cut.size === 0) return false;
    const from = dialler();
    if (from === undefined) {
      const ending = direction === 'in' ? `>${dialled}` : `${dialled}>`;
      return [...this.#cut].some((cut) =>
        direction === 'in' ? cut.endsWith(ending) : cut.startsWith(ending),
      );
    }
    return this.#cut.has(direction === 'in' ? `${from}>${dialled}` : `${dialled}>${from}`);
  }

  #end(connection: Connection): void {
    this.#connections.delete(connection);
    connection.inside.destroy();
    connection.outside.destroy();
  }
}
