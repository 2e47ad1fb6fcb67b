/**
 * Formats one log line as etcd's logger (zap) does: as JSON, or tab-separated for the console. This file performs no
 * I/O.
 */
import type { LogFields, LogLevel, LogValue } from '@kv/base';
import { redactUrls } from '@kv/wire';

export interface LogLine {
  readonly level: LogLevel;
  /** The time in milliseconds since the Unix epoch. It may have a fractional part. */
  readonly timeMs: number;
  /** The source location that logged the line, such as `folder/file.js:12`. */
  readonly caller: string | undefined;
  readonly message: string;
  readonly fields: LogFields;
  /** The stack trace. It is present for the level `error` and above. */
  readonly stack: string | undefined;
}

const two = (value: number): string => value.toString().padStart(2, '0');

/**
 * Formats a time in Go's layout `2006-01-02T15:04:05.000000Z0700`: local time with microseconds, followed by the UTC
 * offset or `Z`.
 */
export function timestamp(timeMs: number): string {
  const time = new Date(timeMs);
  const day = `${time.getFullYear().toString()}-${two(time.getMonth() + 1)}-${two(time.getDate())}`;
  const clock = `${two(time.getHours())}:${two(time.getMinutes())}:${two(time.getSeconds())}`;
  const micros = (Math.floor(timeMs * 1000) % 1_000_000).toString().padStart(6, '0');
  const offset = -time.getTimezoneOffset();
  if (offset === 0) return `${day}T${clock}.${micros}Z`;
  const zone = `${two(Math.trunc(Math.abs(offset) / 60))}${two(Math.abs(offset) % 60)}`;
  return `${day}T${clock}.${micros}${offset < 0 ? '-' : '+'}${zone}`;
}

/**
 * Converts a field value for JSON. An error becomes its message (which includes the cause where that matters), and a
 * bigint ID becomes lower-case hex. Passwords are removed from all URLs.
 */
function plain(value: LogValue): unknown {
  if (typeof value === 'bigint') return BigInt.asUintN(64, value).toString(16);
  if (value instanceof Error) return redactUrls(value.message);
  if (Array.isArray(value)) return (value as readonly LogValue[]).map(plain);
  return typeof value === 'string' ? redactUrls(value) : value;
}

function fieldsOf(fields: LogFields): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, plain(value)]));
}

/** Formats a log line as one JSON object and a newline. zap's standard keys come first, in zap's order. */
export function jsonLine(line: LogLine): string {
  const object = {
    level: line.level,
    ts: timestamp(line.timeMs),
    caller: line.caller,
    msg: redactUrls(line.message),
    ...fieldsOf(line.fields),
    stacktrace: line.stack,
  };
  return `${JSON.stringify(object)}\n`;
}

/** Formats a log line as tab-separated columns. The last column holds the fields as JSON. */
export function consoleLine(line: LogLine): string {
  const columns = [
    timestamp(line.timeMs),
    line.level,
    line.caller ?? [],
    redactUrls(line.message),
  ].flat();
  const fields = fieldsOf(line.fields);
  if (Object.keys(fields).length > 0) columns.push(JSON.stringify(fields));
  const stack = line.stack === undefined ? '' : `\n${line.stack}`;
  return `${columns.join('\t')}${stack}\n`;
}
