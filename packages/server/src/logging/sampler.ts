/**
 * Keeps a flood of identical log messages from filling the disk. As in zap, the first 100 lines with the same message
 * are written in each second, and after that every 100th.
 */
import type { LogLevel } from '@kv/base';

const SECOND_MS = 1000;
const FIRST = 100;
const THEREAFTER = 100;
/**
 * The most distinct messages that are tracked. Messages are constants in the source, so this limit is reached only if
 * one of them includes variable text.
 */
const MESSAGES_MAX = 4096;

interface Count {
  windowEndsMs: number;
  lines: number;
}

export class LogSampler {
  readonly #counts = new Map<string, Count>();

  /** Counts a line with this message, and returns whether it should be written. */
  admits(level: LogLevel, message: string, nowMs: number): boolean {
    const key = `${level} ${message}`;
    let count = this.#counts.get(key);
    if (count === undefined) {
      if (this.#counts.size >= MESSAGES_MAX) this.#counts.clear();
      count = { windowEndsMs: nowMs + SECOND_MS, lines: 0 };
      this.#counts.set(key, count);
    } else if (nowMs >= count.windowEndsMs) {
      count.windowEndsMs = nowMs + SECOND_MS;
      count.lines = 0;
    }
    count.lines += 1;
    return count.lines <= FIRST || (count.lines - FIRST) % THEREAFTER === 0;
  }
}
