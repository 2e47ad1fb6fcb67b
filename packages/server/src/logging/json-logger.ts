/** Implements `Logger` with the same line format as etcd. */
import type { LogFields, Logger, LogLevel } from '@kv/base';
import { systemLimitOf } from '@kv/wire';
import { callerAt } from './caller.js';
import type { LoggingConfig } from './logging-settings.js';
import { consoleLine, jsonLine } from './line.js';
import { LogSampler } from './sampler.js';
import { openSink } from './sink.js';
import type { LogSink } from './sink.js';

/**
 * The rank of each log level. `dpanic` is a level of zap, etcd's logger: it is accepted as a threshold, but we log
 * nothing at it.
 */
const SEVERITY: Readonly<Record<LoggingConfig['level'], number>> = {
  debug: 0,
  info: 1,
  warn: 2,
  error: 3,
  dpanic: 4,
  panic: 5,
  fatal: 6,
};

/** Returns the stack trace of the code that has called the logger. */
function stackOfCaller(): string {
  const holder: { stack?: string } = {};
  Error.captureStackTrace(holder, stackOfCaller);
  // The first line is the title, and the second is the logger's own frame.
  const frames = (holder.stack ?? '').split('\n').slice(2);
  return frames.map((frame) => frame.trim()).join('\n');
}

/** Any operation can hit a limit of the system, so the remedy is added here instead of at every place that logs an error. */
function withLimitHint(fields: LogFields): LogFields {
  const { error, hint } = fields;
  const text = error instanceof Error ? error.message : error;
  const limit = hint === undefined && typeof text === 'string' ? systemLimitOf(text) : undefined;
  return limit === undefined ? fields : { ...fields, hint: limit };
}

class LineLogger implements Logger {
  readonly #threshold: number;
  readonly #format: LoggingConfig['format'];
  readonly #sink: LogSink;
  readonly #sampler = new LogSampler();

  constructor(config: LoggingConfig, sink: LogSink) {
    this.#threshold = SEVERITY[config.level];
    this.#format = config.format;
    this.#sink = sink;
  }

  enabled(level: LogLevel): boolean {
    return SEVERITY[level] >= this.#threshold;
  }

  log(level: LogLevel, message: string, fields: LogFields = {}): void {
    if (!this.enabled(level)) return;
    if (!this.#sampler.admits(level, message, performance.now())) return;
    const hasStack = SEVERITY[level] >= SEVERITY.error;
    const line = {
      level,
      timeMs: performance.timeOrigin + performance.now(),
      caller: callerAt(1),
      message,
      fields: withLimitHint(fields),
      stack: hasStack ? stackOfCaller() : undefined,
    };
    this.#sink.write(this.#format === 'json' ? jsonLine(line) : consoleLine(line), level);
  }
}

/**
 * Creates the logger that `--log-level`, `--log-format` and `--log-outputs` configure. Throws if an output cannot be
 * opened.
 */
export function openLogger(config: LoggingConfig): Logger {
  return new LineLogger(config, openSink(config.outputs, config.rotation));
}

/** Creates a logger that writes to the given sink instead of the configured outputs. */
export function loggerTo(config: LoggingConfig, sink: LogSink): Logger {
  return new LineLogger(config, sink);
}
