/**
 * Sends log lines to the systemd journal. journald's native protocol needs Unix datagram sockets, which Node lacks. The
 * lines therefore go over the stream socket that journald provides for the output of services, each with a priority
 * prefix.
 *
 * The first lines are logged before the socket has connected, so they are buffered. If the process exits before then,
 * or if the connection breaks later, lines go to stderr. etcd has the same fallback.
 */
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import type { LogLevel } from '@kv/base';

export const JOURNAL_SOCKET = '/run/systemd/journal/stdout';

/** The most bytes that are buffered while journald is not reading. Further lines go to stderr. */
const WAITING_BYTES_MAX: number = 1024 * 1024;

/** The syslog priority of each log level. etcd uses the same mapping. */
const PRIORITIES: Readonly<Record<LogLevel, number>> = {
  debug: 7,
  info: 6,
  warn: 4,
  error: 3,
  panic: 2,
  fatal: 2,
};

export interface JournalOptions {
  readonly path: string;
  /** The `SYSLOG_IDENTIFIER` field of every journal entry. */
  readonly identifier: string;
  /** The fallback output, called with each line that could not be sent to the journal. */
  readonly otherwise: (line: string) => void;
}

export class Journal {
  readonly #options: JournalOptions;
  readonly #socket: Socket;
  #state: 'connecting' | 'open' | 'lost' = 'connecting';
  #waiting: { readonly text: string; readonly line: string }[] = [];
  #waitingBytes = 0;

  /** Throws if the journal's socket does not exist. */
  constructor(options: JournalOptions) {
    this.#options = options;
    if (!existsSync(options.path)) {
      const what = `dial unix ${options.path}: connect: no such file or directory`;
      throw new Error(
        `--log-outputs=systemd/journal: ${what}; use stderr instead, which systemd also sends to the journal`,
      );
    }
    this.#socket = connect({ path: options.path });
    this.#socket.unref();
    this.#socket.on('connect', () => {
      this.#opened();
    });
    this.#socket.on('error', () => undefined);
    this.#socket.on('close', () => {
      this.#state = 'lost';
      this.flush();
    });
    // journald sends no data. The socket is read only so that its closing is noticed.
    this.#socket.resume();
  }

  write(level: LogLevel, line: string): void {
    const text = line.replaceAll('\n', ' ').trimEnd();
    const framed = `<${String(PRIORITIES[level])}>${text}\n`;
    const isFull = this.#waitingBytes + this.#socket.writableLength > WAITING_BYTES_MAX;
    if (this.#state === 'lost' || isFull) this.#options.otherwise(line);
    else if (this.#state === 'open') this.#socket.write(framed);
    else {
      this.#waiting.push({ text: framed, line });
      this.#waitingBytes += line.length;
    }
  }

  /**
   * Writes the buffered lines to the fallback output. Called when the connection is lost and when the process exits.
   */
  flush(): void {
    for (const { line } of this.#takeWaiting()) this.#options.otherwise(line);
  }

  close(): void {
    this.#socket.end();
  }

  /**
   * Sends journald's stream header, followed by the buffered lines. The header lines are: the identifier, the unit, the
   * default priority, whether lines carry a priority prefix, and three flags for forwarding (to syslog, kmsg and the
   * console).
   */
  #opened(): void {
    this.#state = 'open';
    const header = [this.#options.identifier, '', '6', '1', '0', '0', '0', ''].join('\n');
    this.#socket.write(
      header +
        this.#takeWaiting()
          .map(({ text }) => text)
          .join(''),
    );
  }

  #takeWaiting(): readonly { readonly text: string; readonly line: string }[] {
    this.#waitingBytes = 0;
    return this.#waiting.splice(0);
  }
}
