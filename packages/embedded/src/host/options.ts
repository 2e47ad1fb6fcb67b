/** The options of `openEmbedded`, and the checks of their types. The store's thread checks the values that only the server understands. */
import { resolve } from 'node:path';
import type { ClientOptions } from '@kv/client';
import type { StoreSettings } from '../shared/protocol.js';

/** Options of `openEmbedded`. */
export interface EmbeddedOptions {
  /** The data directory. It is created if it does not exist. The daemon runs on it with `--data-dir`. */
  readonly dataDir: string;
  /** The store's memory limit, in bytes. At 80 % of it, the store refuses writes that add data. Default 512 MiB; at least 256 MiB. */
  readonly memoryBytes?: number;
  /** How many revisions of history to keep. Older ones are compacted away. Default 10,000; Infinity keeps all. */
  readonly keepRevisions?: number;
  /** URLs on which other programs can reach the store, such as `http://127.0.0.1:2379`. By default it opens no socket. */
  readonly listen?: readonly string[];
  /** Flags of the daemon without their dashes, such as `{ 'log-outputs': 'stderr', 'backup-dir': 'backups' }`. */
  readonly flags?: Readonly<Record<string, string | number | boolean | undefined>>;
  /** Options for the returned client, such as `timeoutMs` or `auth`. */
  readonly client?: Omit<ClientOptions, (typeof CONNECTION_OPTIONS)[number]>;
}

const OPTION_NAMES = ['dataDir', 'memoryBytes', 'keepRevisions', 'listen', 'flags', 'client'];
/** The client options that say how to reach a server. They make no sense for a store in the same process. */
const CONNECTION_OPTIONS = [
  'endpoints',
  'transport',
  'tls',
  'syncIntervalMs',
  'exactlyOnce',
] as const;
const MEMORY_BYTES_DEFAULT = 512 * 1024 * 1024;
const KEEP_REVISIONS_DEFAULT = 10_000;

/** Describes a value without quoting a string, which may be a secret. */
function describe(value: unknown): string {
  if (value === '') return 'an empty string';
  if (value === null || typeof value === 'number') return String(value);
  return Array.isArray(value) ? 'an array' : typeof value;
}

function wrong(name: string, expected: string, value: unknown): TypeError {
  return new TypeError(`${name} must be ${expected}, is ${describe(value)}`);
}

function checkRecord(name: string, value: unknown): Readonly<Record<string, unknown>> {
  // This also refuses a Map, a URL and a promise, whose contents would be ignored.
  if (Object.prototype.toString.call(value) === '[object Object]') return { ...(value as object) };
  throw wrong(name, 'a plain object', value);
}

function checkText(name: string, value: unknown): string {
  if (typeof value === 'string' && value !== '') return value;
  throw wrong(name, 'a non-empty string', value);
}

function checkCount(name: string, value: unknown): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value > 0) return value;
  throw wrong(name, 'a positive integer', value);
}

function checkListen(listen: unknown): readonly string[] {
  if (!Array.isArray(listen)) throw wrong('listen', 'an array of URLs', listen);
  return Array.from(listen, (each) => {
    const url = checkText('a URL of listen', each);
    if (/^(https?|unixs?):/.test(url)) return url;
    throw new TypeError('a URL of listen must start with its scheme, as in http://127.0.0.1:2379');
  });
}

function checkFlags(flags: unknown): Readonly<Record<string, string>> {
  const given = Object.entries(checkRecord('flags', flags)).filter(
    ([, value]) => value !== undefined,
  );
  return Object.fromEntries(
    given.map(([name, value]) => {
      // Anything else could be read as another flag: `-x` as `--x`, or `x=y` as `x`.
      if (!/^[a-z][a-z\d-]*$/.test(name)) {
        throw new TypeError(
          `a flag is named as in 'log-level', without leading dashes: ${JSON.stringify(name)} is not`,
        );
      }
      if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean')
        return [name, String(value)];
      throw wrong(`the flag ${name}`, 'a string, a number or a boolean', value);
    }),
  );
}

function checkClient(client: unknown): void {
  const given = checkRecord('client', client);
  const name = CONNECTION_OPTIONS.find((each) => given[each] !== undefined);
  if (name !== undefined) throw new TypeError(`client.${name} does not apply to an embedded store`);
}

/** Throws `TypeError`. An unknown option is refused, because a misspelt `keepRevisions` would silently cost history. */
export function checkOptions(options: EmbeddedOptions): StoreSettings {
  if (typeof options === 'string')
    throw new TypeError('options must be an object: write `openEmbedded({ dataDir })`');
  const given = checkRecord('options', options);
  const unknown = Object.keys(given).find((name) => !OPTION_NAMES.includes(name));
  if (unknown !== undefined) {
    throw new TypeError(
      `there is no option \`${unknown}\`: the options are ${OPTION_NAMES.join(', ')}`,
    );
  }
  const {
    dataDir,
    memoryBytes = MEMORY_BYTES_DEFAULT,
    keepRevisions = KEEP_REVISIONS_DEFAULT,
  } = given;
  const { listen = [], flags = {}, client = {} } = given;
  checkClient(client);
  return {
    dataDir: resolve(checkText('dataDir', dataDir)),
    memoryBytes: checkCount('memoryBytes', memoryBytes),
    keepRevisions:
      keepRevisions === Infinity ? Infinity : checkCount('keepRevisions', keepRevisions),
    listen: checkListen(listen),
    flags: checkFlags(flags),
  };
}
