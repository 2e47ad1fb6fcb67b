/**
 * What the suite and the driver of a client library say to each other. A driver gets a {@link DriverJob} as JSON in its first argument, prints
 * one {@link Observation} as JSON per line, and exits when its standard input ends.
 */
import type { TlsFiles } from '@kv/harness';

/** A client knows all endpoints, or one DNS name with three addresses, or the address of HAProxy. */
export const ROUTES = ['endpoints', 'dns', 'haproxy'] as const;
export type Route = (typeof ROUTES)[number];

/** One lease that is kept alive, and one watch of `watchKey`, on connections of their own. */
export interface Session {
  /** Both begin on the first of these URLs. */
  readonly urls: readonly string[];
  /** The decimal ID of the member with that URL. It is empty if the route chooses the member. */
  readonly memberId: string;
}

/** One application. It sends a put and a linearizable get at random times in each interval, without waiting for earlier responses. */
export interface Instance {
  readonly route: Route;
  readonly urls: readonly string[];
  readonly intervalMs: number;
  readonly sessions: readonly Session[];
}

export interface DriverJob {
  readonly tls: TlsFiles;
  /** For clients of the JSON gateway, whose certificate names no user. */
  readonly user: { readonly name: string; readonly password: string };
  readonly requestKey: string;
  readonly watchKey: string;
  readonly leaseSeconds: number;
  /** The time limit of a request. */
  readonly limitMs: number;
  readonly instances: readonly Instance[];
}

/** Times are Unix milliseconds, and a field that does not apply is zero or empty. */
export interface Observation {
  readonly route: Route;
  /** `leaseLost` and `watchEnded` are final: the library has given up. */
  readonly kind: 'request' | 'renewed' | 'leaseLost' | 'event' | 'watchEnded';
  /** The index of the session. */
  readonly session: number;
  readonly atMs: number;
  readonly sentMs: number;
  readonly error: string;
}

export const LIMIT_MS = 5000;

/** Returns an observation of this moment. */
export function observed(
  route: Route,
  kind: Observation['kind'],
  details: Partial<Observation> = {},
): Observation {
  return { route, kind, session: 0, atMs: Date.now(), sentMs: 0, error: '', ...details };
}

/** Makes a request, and returns its observation. */
export async function observeRequest(
  route: Route,
  request: () => Promise<unknown>,
): Promise<Observation> {
  const sentMs = Date.now();
  const error = await request().then(() => '', String);
  return observed(route, 'request', { sentMs, error });
}
