/**
 * A TCP proxy in front of one port. Like a real proxy, it can stall, drop its connections, and restart at the same
 * address.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';
import { Transform, type Readable } from 'node:stream';

interface Line {
  readonly outside: Socket;
  readonly inside: Socket;
  readonly responses: Readable;
}

export class LineProxy {
  readonly port: number;
  readonly #target: number;
  readonly #server: Server;
  readonly #lines = new Set<Line>();
  readonly #bytesPerSecond: number;
  #isStill = false;

  /** `bytesPerSecond` limits what each connection receives from the target. */
  constructor(port: number, target: number, bytesPerSecond = Infinity) {
    this.#bytesPerSecond = bytesPerSecond;
    this.port = port;
    this.#target = target;
    this.#server = createServer((socket) => {
      this.#join(socket);
    });
  }

  async start(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen(this.port, '127.0.0.1', () => {
        this.#server.off('error', reject);
        resolve();
      });
    });
  }

  /** Closes all connections, and refuses new ones. */
  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.hangUp();
    await closed;
  }

  hangUp(): void {
    for (const line of this.#lines) this.#end(line);
  }

  /** Stalls all connections, including new ones. Their bytes wait, and none are lost. */
  stand(): void {
    this.#isStill = true;
    for (const { outside, inside, responses } of this.#lines) {
      outside.unpipe(inside);
      responses.unpipe(outside);
    }
  }

  forward(): void {
    if (!this.#isStill) return;
    this.#isStill = false;
    for (const line of this.#lines) pass(line);
  }

  #join(outside: Socket): void {
    const inside = connect(this.#target, '127.0.0.1');
    const rate = this.#bytesPerSecond;
    const line = {
      outside,
      inside,
      responses: rate === Infinity ? inside : inside.pipe(throttle(rate)),
    };
    this.#lines.add(line);
    for (const socket of [line.outside, line.inside]) {
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#end(line);
      });
    }
    if (!this.#isStill) pass(line);
  }

  #end(line: Line): void {
    this.#lines.delete(line);
    line.outside.destroy();
    line.inside.destroy();
  }
}

function throttle(bytesPerSecond: number): Transform {
  let dueMs = 0;
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      const nowMs = performance.now();
      // The slack makes up for timers that fire late.
      dueMs = Math.max(dueMs, nowMs - 100) + (1000 * chunk.length) / bytesPerSecond;
      setTimeout(done, Math.max(0, dueMs - nowMs), null, chunk);
    },
  });
}

function pass({ outside, inside, responses }: Line): void {
  outside.pipe(inside);
  responses.pipe(outside);
}
