/**
 * A TCP client for tests. It sends exactly the bytes that it is given, and reads nothing until the test calls `read`.
 */
import { connect } from 'node:net';
import type { Socket } from 'node:net';

export class RawClient {
  readonly socket: Socket;
  /** Everything that has been read so far, decoded as latin1. */
  text: string = '';
  /**
   * Resolves when the connection has closed, with the error code if there was an error. The client notices the close
   * only while it reads.
   */
  readonly closed: Promise<string | undefined>;

  constructor(port: number, bytes: string | Uint8Array) {
    this.socket = connect(port, '127.0.0.1').pause();
    this.socket.write(bytes);
    let code: string | undefined;
    this.socket.on('error', (error: NodeJS.ErrnoException) => {
      code = error.code;
    });
    this.closed = new Promise((resolve) => {
      this.socket.once('close', () => {
        resolve(code);
      });
    });
  }

  read(): this {
    this.socket.on('data', (bytes: Buffer) => {
      this.text += bytes.toString('latin1');
    });
    this.socket.resume();
    return this;
  }
}

export const upgradeRequest = (path: string, headers = ''): string =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n${headers}\r\n`;
