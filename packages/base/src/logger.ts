/**
 * The logging interface. A log line has a level, a constant message, and fields for the variable data.
 *
 * The levels follow etcd (Documentation/contributor-guide/logging.md): `debug` is for developers, `info` for
 * milestones, `warn` for conditions that may need attention, `error` for a requested operation that failed, and `panic`
 * and `fatal` for errors just before the process exits. Above `debug`, keys appear only in the warnings about slow
 * requests and, as prefixes, about the quota, and values never appear. Credentials are never logged.
 */

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'panic' | 'fatal';

/** The value of a log field. A bigint is treated as an id and is printed in lower-case hex, as in etcd. */
export type LogValue = string | number | boolean | bigint | readonly string[] | Error | undefined;

export type LogFields = Readonly<Record<string, LogValue>>;

export interface Logger {
  /** Returns whether lines of this level are written. Check it before computing expensive fields. */
  enabled(level: LogLevel): boolean;
  log(level: LogLevel, message: string, fields?: LogFields): void;
}

/** A logger that discards everything. */
export const silentLogger: Logger = Object.freeze({
  enabled: () => false,
  log: () => undefined,
});
