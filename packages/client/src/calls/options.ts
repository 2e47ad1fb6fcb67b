/** The options of a client, their checks and their defaults. */
import type { Endpoint, TlsOptions, Transport } from '@kv/rpc/client';
import {
  checkFunction,
  checkRecord,
  checkString,
  isMisspelling,
  wrongArgument,
} from './arguments.js';
import { completed, systemClock, type Clock } from './clock.js';
import { parseEndpoint } from './endpoint.js';
import { configError } from './errors.js';
import { refuseForeignNames } from './foreign-names.js';
import type { ClientHooks } from './hooks.js';
import { platform } from './platform.js';
import { refuseIgnoredProtections } from './protections.js';
import type { ClientTlsOptions } from './tls-files.js';

/** The credentials with which a client logs in. */
export interface AuthOptions {
  readonly user: string;
  /**
   * The password, or a function that returns it. The function is called each time that the client needs a token, so the
   * password can change while the program runs.
   */
  readonly password: string | (() => string | Promise<string>);
}

/** See `ClientOptions.keepAliveMs`. */
const KEEP_ALIVE_MS_MIN = 10_000;

const ignore = (): void => undefined;

/** An attempt that has failed. The request may still be retried. */
export interface FailedAttempt {
  readonly methodPath: string;
  /** The number of the attempt, counting from 0. */
  readonly attempt: number;
  readonly endpoint: Endpoint | undefined;
  readonly error: Error;
}

/** Options of `Client.open`. */
export interface ClientOptions {
  /**
   * The client URLs of one or more members, each as `host:port`, `http://host:port`, `https://host:port` or
   * `unix:path`. A single string holds URLs separated by commas, as an environment variable would; each then needs its
   * scheme.
   */
  readonly endpoints: readonly string[] | string;
  /** TLS settings. If they are given, endpoints without a scheme use TLS, and an `http://` endpoint is refused. */
  readonly tls?: ClientTlsOptions;
  /** The user and password. The client fetches a token when it first needs one, and renews it automatically. */
  readonly auth?: AuthOptions;
  /**
   * A token that was issued elsewhere, such as a JWT. The client never renews it. It cannot be combined with `auth`.
   */
  readonly token?: string;
  /**
   * The time limit of a call that does not set its own, in milliseconds, including retries. Default 5,000; Infinity for
   * no limit.
   */
  readonly timeoutMs?: number;
  /**
   * How long `cache.ready` and `watch.created()` wait, in milliseconds, while the client has never been connected. They
   * then reject with the reason, although the cache or watch keeps trying. Default 30,000, or `timeoutMs` if that is
   * longer; Infinity for no limit.
   */
  readonly firstConnectionTimeoutMs?: number;
  /** The time limit of a login, in milliseconds. Default 2,000. */
  readonly dialTimeoutMs?: number;
  /**
   * How long a connection with open requests may be silent before the client pings it, in milliseconds. Default 10,000.
   * Lower values are raised to that, as in grpc-go, because servers close connections that ping too often
   * (`too_many_pings`).
   */
  readonly keepAliveMs?: number;
  /**
   * How long the client waits for the response to a ping before it closes the connection, in milliseconds. Default
   * 5,000.
   */
  readonly keepAliveTimeoutMs?: number;
  /**
   * The maximum size of a request, in bytes. A larger one rejects with `requestTooLarge`, and is not sent. Default 2
   * MiB.
   */
  readonly requestBytesMax?: number;
  /** The maximum size of a response, in bytes. Default 2,147,483,647. */
  readonly responseBytesMax?: number;
  /**
   * The transport that carries requests. The default, `wireTransport`, connects directly. `proxyAwareTransport` from
   * `@kv/client/raw` follows `HTTPS_PROXY` and `NO_PROXY`.
   */
  readonly transport?: Transport;
  /**
   * What a call does if connecting fails for a reason that needs a change of configuration, such as an untrusted
   * certificate or TLS to a plaintext port. With false, the default, it rejects at once with that reason. With true, it
   * waits until its time limit and then rejects with `deadline`.
   */
  readonly waitForReady?: boolean;
  /**
   * Whether writes get an idempotency key and are retried until their deadline, where the cluster has `--idempotency-keys`. Default true.
   * With false, the client does not ask the members whether they take keys, and never sends a write twice.
   */
  readonly exactlyOnce?: boolean;
  /** Callbacks that observe requests and connections, for metrics and traces. */
  readonly hooks?: ClientHooks;
  /**
   * How often the client updates its endpoints from the cluster's member list, in milliseconds. By default it never
   * does. See `Client.sync`.
   */
  readonly syncIntervalMs?: number;
  /** Replaces the system clock, for tests that control time. */
  readonly clock?: Clock;
  /** Returns a number in [0, 1), which adds jitter to the delays between retries. Default `Math.random`. */
  readonly random?: () => number;
  /** Called for each failed attempt, before it is retried or reported to the caller. It must not throw. */
  readonly onFailedAttempt?: (failure: FailedAttempt) => void;
}

export interface CheckedOptions {
  readonly endpoints: readonly Endpoint[];
  readonly tls: TlsOptions;
  readonly auth: AuthOptions | undefined;
  readonly token: string | undefined;
  readonly timeoutMs: number;
  readonly firstConnectionTimeoutMs: number;
  readonly dialTimeoutMs: number;
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
  readonly requestBytesMax: number;
  readonly responseBytesMax: number;
  readonly transport: Transport;
  readonly hasTls: boolean;
  readonly waitForReady: boolean;
  readonly exactlyOnce: boolean;
  readonly hooks: ClientHooks;
  readonly syncIntervalMs: number;
  readonly clock: Required<Clock>;
  readonly random: () => number;
  readonly onFailedAttempt: (failure: FailedAttempt) => void;
}

/** Throws `KvError` of code `config`, or `TypeError` for a value of the wrong type. */
export function checkOptions(options: ClientOptions): CheckedOptions {
  checkRecord('options', options);
  refuseForeignNames(options, 'client');
  refuseForeignNames(options.auth ?? {}, 'auth');
  refuseForeignNames(options.tls ?? {}, 'tls');
  checkShape(options);
  const texts = endpointTexts(options.endpoints);
  if (texts.length === 0) throw configError('no available endpoints');
  if (options.auth !== undefined && options.token !== undefined) {
    throw configError('a user and a token exclude each other');
  }
  const hasTls = options.tls !== undefined;
  const endpoints = texts.map((text: unknown) => {
    if (typeof text !== 'string')
      throw new TypeError(`endpoint must be a string, is ${typeof text}`);
    return parseEndpoint(text, hasTls);
  });
  const plain = endpoints.find((endpoint) => !endpoint.secure);
  if (hasTls && plain !== undefined) {
    throw configError(`endpoint "${plain.text}" is not encrypted, but TLS options are given`);
  }
  refuseIgnoredProtections(options, OPTION_NAMES, TLS_NAMES, plain === undefined);
  const timeoutMs = checkTimeout('timeoutMs', options.timeoutMs ?? 5_000);
  return Object.freeze({
    endpoints,
    tls: platform.withTlsFiles(options.tls ?? {}),
    auth: options.auth,
    token: options.token,
    timeoutMs,
    firstConnectionTimeoutMs: checkTimeout(
      'firstConnectionTimeoutMs',
      options.firstConnectionTimeoutMs ?? Math.max(30_000, timeoutMs),
    ),
    dialTimeoutMs: checkTimeout('dialTimeoutMs', options.dialTimeoutMs ?? 2_000),
    keepAliveMs: Math.max(
      KEEP_ALIVE_MS_MIN,
      checkTimeout('keepAliveMs', options.keepAliveMs ?? KEEP_ALIVE_MS_MIN),
    ),
    keepAliveTimeoutMs: checkTimeout('keepAliveTimeoutMs', options.keepAliveTimeoutMs ?? 5_000),
    requestBytesMax: checkBytes('requestBytesMax', options.requestBytesMax ?? 2 * 1024 * 1024),
    responseBytesMax: checkBytes('responseBytesMax', options.responseBytesMax ?? 2_147_483_647),
    transport: options.transport ?? platform.transport,
    hasTls,
    waitForReady: options.waitForReady ?? false,
    exactlyOnce: options.exactlyOnce ?? true,
    hooks: options.hooks ?? {},
    syncIntervalMs: checkTimeout('syncIntervalMs', options.syncIntervalMs ?? Infinity),
    clock: completed(options.clock ?? systemClock),
    random: options.random ?? Math.random,
    onFailedAttempt: options.onFailedAttempt ?? ignore,
  });
}

const OPTION_NAMES = [
  'endpoints',
  'tls',
  'auth',
  'token',
  'timeoutMs',
  'firstConnectionTimeoutMs',
  'dialTimeoutMs',
  'keepAliveMs',
  'keepAliveTimeoutMs',
  'requestBytesMax',
  'responseBytesMax',
  'transport',
  'waitForReady',
  'exactlyOnce',
  'hooks',
  'syncIntervalMs',
  'clock',
  'random',
  'onFailedAttempt',
];
const TLS_NAMES = [
  'ca',
  'cert',
  'key',
  'caFile',
  'certFile',
  'keyFile',
  'serverName',
  'insecureSkipVerify',
];

/** Checks the types of the options that are not numbers. */
function checkShape(options: ClientOptions): void {
  const { auth, tls, token, hooks, random, onFailedAttempt } = options;
  refuseMisspellings(options, OPTION_NAMES);
  if (auth !== undefined) {
    checkRecord('auth', auth);
    checkString('auth.user', auth.user);
    if (typeof auth.password !== 'function') checkString('auth.password', auth.password);
  }
  if (tls !== undefined) {
    checkRecord('tls', tls);
    refuseMisspellings(tls, TLS_NAMES);
    checkFlag('tls.insecureSkipVerify', tls.insecureSkipVerify);
  }
  checkFlag('waitForReady', options.waitForReady);
  checkFlag('exactlyOnce', options.exactlyOnce);
  if (token !== undefined) checkString('token', token);
  checkRecord('hooks', hooks ?? {});
  checkFunction('random', random ?? Math.random);
  checkFunction('onFailedAttempt', onFailedAttempt ?? ignore);
}

function checkFlag(name: string, value: unknown): void {
  if (typeof (value ?? false) !== 'boolean') throw wrongArgument(name, 'true or false', value);
}

/** A similar name beside the right one is ignored, because programs pass their whole configuration. */
function refuseMisspellings(options: object, names: readonly string[]): void {
  for (const [given, value] of Object.entries(options)) {
    if (value === undefined || names.includes(given)) continue;
    const meant = names.find((name) => !(name in options) && isMisspelling(given, name));
    if (meant !== undefined) {
      throw configError(`there is no option \`${given}\`: did you mean \`${meant}\`?`);
    }
  }
}

function endpointTexts(endpoints: unknown): readonly unknown[] {
  if (typeof endpoints !== 'string') return Array.isArray(endpoints) ? endpoints : [];
  const texts = endpoints.split(',').map((text) => text.trim());
  const plain = texts.find((text) => text !== '' && !/^(https?:\/\/|unixs?:)/i.test(text));
  if (plain === undefined) return texts.filter((text) => text !== '');
  const message = `endpoints are a list, as in ["${plain}"]; a single text takes URLs, as in "http://${plain}"`;
  throw configError(message);
}

/** A positive number of milliseconds, Infinity included. Throws `TypeError`. */
export function checkTimeout(name: string, value: unknown): number {
  if (typeof value === 'number' && value > 0) return value;
  throw new TypeError(`${name} must be a positive number of milliseconds, is ${String(value)}`);
}

function checkBytes(name: string, value: unknown): number {
  if (typeof value === 'number' && value > 0) return value;
  throw new TypeError(`${name} must be a positive number of bytes, is ${String(value)}`);
}
