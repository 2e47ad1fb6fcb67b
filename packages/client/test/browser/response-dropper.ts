/** A TCP proxy that can reset a connection in place of a response, after the member has executed the request. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export class ResponseDropper implements AsyncDisposable {
  /** Everything that clients have sent. */
  sent = '';
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #isArmed = false;

  static async open(target: string): Promise<ResponseDropper> {
    const dropper = new ResponseDropper(Number(target.split(':')[1]));
    await once(dropper.#server.listen(0, '127.0.0.1'), 'listening');
    return dropper;
  }

  private constructor(port: number) {
    this.#server = createServer((client) => {
      this.#join(client, connect(port, '127.0.0.1'));
    });
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Drops the next response of the gateway, whether over HTTP or a WebSocket. Handshakes and probes pass. */
  dropNext(): void {
    this.#isArmed = true;
  }

  #join(client: Socket, member: Socket): void {
    client.on('data', (chunk: Buffer) => {
      this.sent += chunk.toString('latin1');
      member.write(chunk);
    });
    member.on('data', (chunk: Buffer) => {
      if (!this.#isArmed || !chunk.includes('"header"')) {
        client.write(chunk);
        return;
      }
      this.#isArmed = false;
      client.resetAndDestroy();
    });
    for (const socket of [client, member]) {
      this.#sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        client.destroySoon();
        member.destroy();
      });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await this.#server[Symbol.asyncDispose]();
  }
}
