/** The process's streams as commands see them, the real ones on file descriptors, and log lines for standard error. */
import { interruptibly } from '@kv/base/process-one';
import { readWithoutEcho } from '@kv/base/terminal';
import { fromText, type ByteString } from '@kv/cli';
import { withoutMark } from './input-text.js';

/** The input and output of a run. Writes are synchronous and in order. */
export interface Io {
  stdout(bytes: ByteString | Uint8Array): void;
  stderr(bytes: ByteString): void;
  /** All of standard input, to its end. */
  readAll(): Uint8Array;
  /**
   * Blocks until it can return one line with its newline. At the end of the input, it returns the remainder, which has
   * no newline and may be empty. It also returns, without a newline, once it has read more than `bytesMax`.
   */
  readLine(bytesMax?: number): ByteString;
  /** Prints the prompt on `output`, by default standard output, and reads a line, without echo if standard input is a terminal. */
  readSecret(prompt: ByteString, output?: 1 | 2): ByteString;
  /** Yields lines as they arrive, without blocking the process. Do not mix it with the blocking reads. */
  lines(): AsyncIterable<ByteString>;
  /** Calls `listener` once, at the first of these signals. A later SIGINT or SIGTERM ends the process in the default way. */
  onStop(signals: readonly StopSignal[], listener: () => void): void;
  /** Whether standard error is a terminal, on which a line may be drawn again. */
  readonly drawsProgress: boolean;
  /** Whether standard input is a terminal, so that a question can be asked. The default is false. */
  readonly isInteractive?: boolean;
  /** The current height of the terminal, if standard output is one. */
  readonly screen?: { readonly rows: number } | undefined;
}

/** Signals with which users ask a program to end. */
export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP';

/** The reader of standard output has gone, so the command ends without a message. */
export class OutputClosed extends Error {
  override readonly name: string = 'OutputClosed';
}

// This avoids `import`, which touches every export of a Node module. For `fs`, that loads streams, readline and more,
// and takes 8 ms.
const fs = process.getBuiltinModule('node:fs');

const CHUNK_BYTES = 64 * 1024;
const NEWLINE = 0x0a;

export function processIo(): Io {
  const input = new StandardInput();
  return {
    stdout: (bytes) => {
      writeFully(1, typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes);
    },
    stderr: (bytes) => {
      writeFully(2, Buffer.from(bytes, 'latin1'));
    },
    readAll: () => input.all(),
    readLine: (bytesMax) => input.line(bytesMax),
    readSecret: (prompt, output = 1) => {
      if (process.getBuiltinModule('node:tty').isatty(0)) {
        const text = Buffer.from(prompt, 'latin1').toString();
        return interruptibly(() => readWithoutEcho(text, output)).toString('latin1');
      }
      writeFully(output, Buffer.from(prompt, 'latin1'));
      return input.line();
    },
    lines: () => input.lines(),
    onStop,
    get isInteractive() {
      return process.getBuiltinModule('node:tty').isatty(0);
    },
    get screen() {
      if (!process.getBuiltinModule('node:tty').isatty(1)) return undefined;
      // A pseudo-terminal whose size was never set reports 0.
      return { rows: process.stdout.rows || 24 };
    },
    get drawsProgress() {
      return process.getBuiltinModule('node:tty').isatty(2);
    },
  };
}

/** Writes all bytes, even to a pipe that is full or non-blocking. Throws `OutputClosed`. */
function writeFully(fd: number, bytes: Uint8Array): void {
  interruptibly(() => {
    writeBlocking(fd, bytes);
  });
}

function writeBlocking(fd: number, bytes: Uint8Array): void {
  for (let offset = 0; offset < bytes.length;) {
    try {
      offset += fs.writeSync(fd, bytes, offset);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EPIPE') throw new OutputClosed('output closed', { cause: error });
      if (code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
}

function onStop(wanted: readonly StopSignal[], listener: () => void): void {
  // A terminal that closes can send SIGHUP twice, through the shell and through the kernel. That is no second request.
  if (wanted.includes('SIGHUP')) process.on('SIGHUP', () => undefined);
  // The launchers set this variable under `nohup`.
  const signals = wanted.filter((signal) => signal !== 'SIGHUP' || process.env['KV_NOHUP'] !== '1');
  const stop = (): void => {
    // The listener may wait for the next signal. If no handler were installed in between, that signal could be lost.
    listener();
    for (const signal of signals) process.off(signal, stop);
  };
  for (const signal of signals) process.on(signal, stop);
}

class StandardInput {
  #pending: Buffer = Buffer.alloc(0);
  #isEnded = false;
  /** Only lines lose a byte-order mark. A value that is read as a whole may be any bytes. */
  #hasBegun = false;

  all(): Uint8Array {
    const parts = [this.#pending];
    for (let part = this.#read(); part !== undefined; part = this.#read()) parts.push(part);
    return Buffer.concat(parts);
  }

  line(bytesMax: number = Infinity): ByteString {
    for (let line = ''; ;) {
      const at = this.#pending.indexOf(NEWLINE);
      if (at >= 0) return line + this.#take(at + 1);
      line += this.#take(this.#pending.length);
      const part = line.length > bytesMax ? undefined : this.#read();
      if (part === undefined) return line;
      this.#append(part);
    }
  }

  #append(chunk: Buffer): void {
    this.#pending = Buffer.concat([this.#pending, this.#hasBegun ? chunk : withoutMark(chunk)]);
    this.#hasBegun = true;
  }

  #take(length: number): ByteString {
    const line = this.#pending.subarray(0, length).toString('latin1');
    this.#pending = this.#pending.subarray(length);
    return line;
  }

  #read(): Buffer | undefined {
    if (this.#isEnded) return undefined;
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const length = interruptibly(() => readSomething(chunk));
    if (length > 0) return chunk.subarray(0, length);
    this.#isEnded = true;
    return undefined;
  }

  async *lines(): AsyncGenerator<ByteString, void, undefined> {
    for await (const chunk of process.stdin) {
      this.#append(chunk as Buffer);
      for (let at = this.#pending.indexOf(NEWLINE); at >= 0; at = this.#pending.indexOf(NEWLINE)) {
        yield this.#take(at + 1);
      }
    }
  }
}

/**
 * Returns the number of bytes read, or 0 at the end. It waits for a non-blocking input, and treats a closed one as
 * empty.
 */
function readSomething(chunk: Buffer): number {
  for (;;) {
    try {
      return fs.readSync(0, chunk);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EOF' || code === 'EBADF' || code === 'EISDIR') return 0;
      if (code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
  }
}

/** A log line in the shape of etcd's client: one JSON object and a newline. Values are texts or numbers. */
export function logLine(
  level: 'info' | 'warn' | 'error' | 'fatal',
  message: string,
  fields: Readonly<Record<string, string | number>>,
  logger?: string,
): ByteString {
  // etcd writes microseconds, but the wall clock here has only milliseconds.
  const ts = new Date().toISOString().replace('Z', '000Z');
  const name = logger === undefined ? {} : { logger };
  return `${fromText(JSON.stringify({ level, ts, ...name, msg: message, ...fields }))}\n`;
}
