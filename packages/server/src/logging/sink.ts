/**
 * The log outputs: stdout, stderr, files and the systemd journal. Streams and files are written synchronously, so that
 * the last line before an exit is not lost.
 */
import { closeSync, openSync, writeSync } from 'node:fs';
import { systemClock, type LogLevel } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { JOURNAL_SOCKET, Journal } from './journal.js';
import { RotatingFile } from './rotating-file.js';
import type { LogRotation } from './rotation.js';

export interface LogSink {
  /**
   * Writes a whole line. A line that cannot be written (closed pipe, full disk) is dropped, because logging must never
   * stop the server.
   */
  write(line: string, level?: LogLevel): void;
  close(): void;
}

/** The value of `--log-outputs` that selects the systemd journal, as in etcd. */
export const JOURNAL_OUTPUT = 'systemd/journal';

const STDOUT = 1;
const STDERR = 2;
/**
 * How often a write is retried after EAGAIN, which a pipe returns when its reader is not keeping up. More retries would
 * block the event loop for too long.
 */
const RETRIES_MAX = 50;

let droppedLines = 0;
/** The descriptors whose last line was written only in part. */
const torn = new Set<number>();

/** Returns how many lines the outputs of this thread have dropped, in whole or in part. */
export const droppedLogLines = (): number => droppedLines;

function writeAll(descriptor: number, line: string): void {
  // Without the line break, a torn line would also spoil the next one.
  const bytes = Buffer.from(torn.has(descriptor) ? `\n${line}` : line);
  let written = 0;
  for (let retries = 0; written < bytes.length && retries < RETRIES_MAX;) {
    try {
      written += writeSync(descriptor, bytes.subarray(written));
    } catch (error) {
      if (systemCode(error) !== 'EAGAIN') break;
      retries += 1;
    }
  }
  if (written === bytes.length) {
    torn.delete(descriptor);
    return;
  }
  droppedLines += 1;
  if (written > 0) torn.add(descriptor);
}

/**
 * Calls `open`. If that fails, throws an error with the text that etcd prints for a log output that cannot be opened.
 */
function opened<T>(path: string, open: () => T): T {
  try {
    return open();
  } catch (error) {
    throw new Error(`open sink "${path}": ${systemText('open', path, error)}`, { cause: error });
  }
}

/** Formats a file system error as Go does, for example `open /nope/x: no such file or directory`. */
export function systemText(operation: string, path: string, error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const reason = /^[A-Z0-9]+: ([^,]*)/.exec(message)?.[1] ?? message;
  return `${operation} ${path}: ${reason}`;
}

const toDescriptor = (descriptor: number): LogSink => ({
  write(line) {
    writeAll(descriptor, line);
  },
  close() {
    if (descriptor <= STDERR) return;
    torn.delete(descriptor);
    closeSync(descriptor);
  },
});

function toRotatingFile(path: string, rotation: LogRotation): LogSink {
  const file = opened(path, () => new RotatingFile(path, rotation, systemClock));
  return {
    write(line) {
      try {
        file.write(Buffer.from(line));
      } catch {
        // Drop the line, as the contract of `LogSink.write` requires.
        droppedLines += 1;
      }
    },
    close() {
      file.close();
    },
  };
}

function toJournal(): LogSink {
  const journal = new Journal({
    path: JOURNAL_SOCKET,
    identifier: 'etcd',
    otherwise: (line) => {
      writeAll(STDERR, line);
    },
  });
  const flush = (): void => {
    journal.flush();
  };
  process.once('exit', flush);
  return {
    write(line, level = 'info') {
      journal.write(level, line);
    },
    close() {
      process.off('exit', flush);
      journal.close();
    },
  };
}

function openOutput(output: string, rotation: LogRotation | undefined): LogSink {
  if (output === 'default' || output === 'stderr') return toDescriptor(STDERR);
  if (output === 'stdout') return toDescriptor(STDOUT);
  if (output === JOURNAL_OUTPUT) return toJournal();
  if (rotation !== undefined) return toRotatingFile(output, rotation);
  // The log names users and keys. A file that exists keeps its mode.
  return toDescriptor(opened(output, () => openSync(output, 'a', 0o600)));
}

/**
 * Opens the outputs of `--log-outputs`. If one cannot be opened, throws an error that includes its path. If the list
 * contains `/dev/null`, all logging is discarded.
 */
export function openSink(outputs: readonly string[], rotation?: LogRotation): LogSink {
  if (outputs.includes('/dev/null')) return { write: () => undefined, close: () => undefined };
  const sinks = outputs.map((output) => openOutput(output, rotation));
  return {
    write(line, level) {
      for (const sink of sinks) sink.write(line, level);
    },
    close() {
      for (const sink of sinks.splice(0)) sink.close();
    },
  };
}
