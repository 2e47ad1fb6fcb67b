/**
 * Parses `--log-rotation-config-json` as Go does: keys are case-insensitive, unknown keys are ignored, and a wrong type
 * gets Go's error message.
 */
import type { LogRotation } from '../logging/rotation.js';

const MEGABYTE = 1024 * 1024;
/** The size at which the log file is rotated if `maxsize` is 0 or absent. */
const MEGABYTES_DEFAULT = 100;

const FIELDS: Readonly<Record<string, 'int' | 'bool' | 'string'>> = {
  filename: 'string',
  maxsize: 'int',
  maxage: 'int',
  maxbackups: 'int',
  localtime: 'bool',
  compress: 'bool',
};

type Parsed = { readonly rotation: LogRotation } | { readonly error: string };

export function parseLogRotation(text: string): Parsed {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const said = error instanceof Error ? error.message : String(error);
    const why = said.replace(/^Unexpected end/, 'unexpected end');
    return { error: `improperly formatted log rotation config: ${why}` };
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return wrongType(value, 'value', 'embed.logRotationConfig');
  }
  const found = new Map<string, unknown>();
  for (const [key, item] of Object.entries(value)) {
    const name = key.toLowerCase();
    const type = FIELDS[name];
    if (type === undefined || item === null) continue;
    const fits = type === 'int' ? Number.isSafeInteger(item) : typeof item === TYPE_NAMES[type];
    if (!fits) return wrongType(item, `struct field logRotationConfig.Logger.${name}`, type);
    found.set(name, item);
  }
  const count = (name: string): number => Number(found.get(name) ?? 0);
  for (const name of ['maxsize', 'maxage', 'maxbackups']) {
    // etcd accepts negative values, but then writes no log lines or deletes every old log file.
    if (count(name) < 0) {
      return {
        error: `invalid log rotation config: ${name} must not be negative (${count(name)})`,
      };
    }
  }
  return {
    rotation: Object.freeze({
      bytesMax: (count('maxsize') || MEGABYTES_DEFAULT) * MEGABYTE,
      ageDaysMax: count('maxage'),
      backupsMax: count('maxbackups'),
      localTime: found.get('localtime') === true,
      compress: found.get('compress') === true,
    }),
  };
}

const TYPE_NAMES = { bool: 'boolean', string: 'string' } as const;

function wrongType(value: unknown, where: string, type: string): Parsed {
  const kind = Array.isArray(value)
    ? 'array'
    : typeof value === 'boolean'
      ? 'bool'
      : typeof value === 'number' && type === 'int'
        ? `number ${String(value)}`
        : typeof value;
  const what = `json: cannot unmarshal ${kind} into Go ${where} of type ${type}`;
  return { error: `invalid log rotation config: ${what}` };
}
