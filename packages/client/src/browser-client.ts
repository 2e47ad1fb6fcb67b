/** The client for web pages and web workers: the common client over the JSON gateway. */
import { BaseClient } from './base-client.js';
import { CacheableKeys } from './cache/cacheable-keys.js';
import { checkRecord, wrongArgument } from './calls/arguments.js';
import { configError } from './calls/errors.js';
import type { ClientOptions as NodeOptions } from './calls/options.js';
import { RawClient } from './calls/raw.js';
import { bytes, type Codec } from './data/codec.js';
import type { Bytes } from './data/data.js';
import { Scope } from './data/scope.js';
import { gatewayTransport } from './transport/gateway/transport.js';

const NODE_ONLY = ['tls', 'transport', 'syncIntervalMs'] as const;

/** The options of the client for Node, except for `tls`, `transport` and `syncIntervalMs`. */
export interface ClientOptions extends Omit<NodeOptions, 'endpoints' | (typeof NODE_ONLY)[number]> {
  /**
   * Origins such as `https://kv.example:2379` or `location.origin`, as a list or separated by commas. If a reverse proxy
   * serves the member under a path prefix, add that path, as in `https://tools.example/kv`.
   */
  readonly endpoints: readonly string[] | string;
  /**
   * Allows writes by POST where no WebSocket can carry them: to etcd, and through a proxy that refuses WebSockets. A
   * browser silently repeats a POST when its connection breaks, so such a write may be applied twice, and its result may
   * describe the second time. Default false, which refuses these writes.
   */
  readonly allowRepeatedWrites?: boolean;
}

/**
 * A client for web pages and web workers, which reaches the cluster through the JSON gateway. Create it with
 * `Client.open`.
 */
export class Client extends BaseClient {
  /** Reads and writes keys. Values are bytes; use `withCodec` for other types. */
  readonly kv: CacheableKeys;

  /**
   * Checks the options and creates a client. The client does not connect until its first request.
   *
   * @throws `KvError` with the code `config` for an invalid option, or `TypeError` for a value of the wrong type.
   * @example
   * ```ts
   * const client = await Client.open({ endpoints: [location.origin] });
   * await client.kv.put('greeting', 'hello');
   * ```
   */
  static async open(options: ClientOptions): Promise<Client> {
    checkRecord('options', options);
    checkBrowser();
    const { allowRepeatedWrites = false, ...common } = options;
    if (typeof allowRepeatedWrites !== 'boolean') {
      throw wrongArgument('allowRepeatedWrites', 'true or false', allowRepeatedWrites);
    }
    for (const name of NODE_ONLY) {
      if ((options as NodeOptions)[name] === undefined) continue;
      throw configError(`the browser client has no option \`${name}\``);
    }
    const paths = new Map<string, string>();
    const endpoints = originsOf(options.endpoints, paths) as ClientOptions['endpoints'];
    const transport = gatewayTransport(allowRepeatedWrites, paths);
    return new Client(await RawClient.open({ ...common, endpoints, transport }));
  }

  private constructor(raw: RawClient) {
    super(raw);
    this.kv = new CacheableKeys(raw, new Scope(new Uint8Array(0), bytes));
  }

  /** Returns a view of the keys that begin with `prefix`. See `KvClient.namespace`. */
  namespace(prefix: Bytes): CacheableKeys {
    return this.kv.namespace(prefix);
  }

  /** Returns a view of the same keys whose values pass through `codec`. See `KvClient.withCodec`. */
  withCodec<Value, Input = Value>(codec: Codec<Value, Input>): CacheableKeys<Value, Input> {
    return this.kv.withCodec(codec);
  }
}

function checkBrowser(): void {
  // The client's objects are disposed through these symbols, and a library must not define them for the page.
  if (typeof Symbol.dispose === 'symbol' && typeof Symbol.asyncDispose === 'symbol') return;
  throw configError(
    'this browser lacks Symbol.dispose or Symbol.asyncDispose: define both before the client is imported',
  );
}

/**
 * Moves the path of each endpoint to `paths`, and adds the default port, which `location.origin` leaves out. Values of the wrong type are left
 * to the common checks.
 */
function originsOf(endpoints: unknown, paths: Map<string, string>): unknown {
  const convert = (endpoint: unknown): unknown => originOf(endpoint, paths);
  if (Array.isArray(endpoints)) return endpoints.map(convert);
  return typeof endpoints === 'string' ? endpoints.split(',').map(convert).join() : endpoints;
}

function originOf(endpoint: unknown, paths: Map<string, string>): unknown {
  if (typeof endpoint !== 'string') return endpoint;
  if (/^\s*unixs?:/.test(endpoint)) {
    throw configError(`endpoint "${endpoint}": a browser cannot use Unix sockets`);
  }
  const [, host, secure, port, path = ''] =
    /^(http(s?):\/\/(?:\[[^\]]+\]|[^:/]+))(:\d+)?((?:\/[^/?#]+)*)\/?$/i.exec(endpoint.trim()) ?? [];
  if (host === undefined) return endpoint;
  const origin = host + (port ?? (secure === '' ? ':80' : ':443'));
  // The client knows an endpoint by its origin.
  if ((paths.get(origin) ?? path) !== path) throw configError(`${origin} is given with two paths`);
  paths.set(origin, path);
  return origin;
}
