/** Passes the members' log messages to the simulation, which counts some of them and shows them when a seed fails. */
import type { LogFields, Logger, LogLevel, LogValue } from '@kv/base';

export interface LogListener {
  line(level: LogLevel, message: string, fields: LogFields): void;
}

/** Creates the logger of one simulated process, which forwards each line to the listener. */
export function processLogger(listener: LogListener): Logger {
  return {
    // Disable debug logging: Raft's events are numerous, and add nothing to the messages in the trace.
    enabled: (level) => level !== 'debug',
    log: (level, message, fields = {}) => {
      listener.line(level, message, fields);
    },
  };
}

export function fieldsText(fields: LogFields): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${valueText(value)}`)
    .join(' ');
}

function valueText(value: LogValue): string {
  if (value instanceof Error) {
    const { cause } = value;
    const text = `${value.name}: ${value.message}`;
    return cause instanceof Error ? `${text} <- ${cause.message}` : text;
  }
  return typeof value === 'bigint' ? value.toString(16) : String(value);
}
