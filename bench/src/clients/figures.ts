/** Turns what one client has observed on one route into the figures of a cell, and compares a cell with etcd's. */
import { LIMIT_MS, type Observation } from './protocol.js';

/** Times are Unix milliseconds. */
export interface Span {
  readonly faultMs: number;
  readonly healedMs: number;
  /** The time until service counts from here. It is one of the two times above. */
  readonly originMs: number;
  /** If the fault recurs at this interval, the time until service is the longest of all periods. */
  readonly periodMs?: number | undefined;
  /** The end of the observations. */
  readonly endMs: number;
}

export interface Streams {
  readonly leases: number;
  readonly watches: number;
}

export interface Figures {
  readonly failed: number;
  /** The share of failed requests among those that were sent during the fault. */
  readonly failedPercent: number;
  readonly leasesLost: number;
  readonly watchesEnded: number;
  /** The longest time without an event, among the watches that have not ended. */
  readonly watchGapMs: number;
  /** Infinity if service has not returned. */
  readonly servedAfterMs: number;
}

/** A request that takes longer is no service, even if it succeeds. */
const PROMPT_MS = 1000;
/** Service has returned once all requests of this long a time succeed promptly. A watch that is silent for so long at the end has ended. */
const STEADY_MS = 5000;
/** A request is reported only when it ends, so the requests that were sent shortly before the end are not all known. */
const UNKNOWN_MS = LIMIT_MS + 500;
/** A cell loses if its service returns more than this much later than etcd's. */
const TOLERANCE_MS = 2000;

const hasFailed = ({ error, sentMs, atMs }: Observation): boolean =>
  error !== '' || atMs - sentMs > LIMIT_MS;
const isPrompt = ({ error, sentMs, atMs }: Observation): boolean =>
  error === '' && atMs - sentMs <= PROMPT_MS;

/** Returns the requests that were sent in this time, in the order of sending. */
function requestsOf(all: readonly Observation[], fromMs: number, endMs: number): Observation[] {
  return all
    .filter(({ kind }) => kind === 'request')
    .filter(({ sentMs }) => sentMs >= fromMs && sentMs <= endMs - UNKNOWN_MS)
    .sort((a, b) => a.sentMs - b.sentMs);
}

/** Returns when the response to the first request of the first steady stretch arrived, or Infinity. */
function steadyFrom(requests: readonly Observation[]): number {
  let first: Observation | undefined;
  for (const request of requests) {
    if (first !== undefined && request.sentMs - first.sentMs >= STEADY_MS) return first.atMs;
    first = isPrompt(request) ? (first ?? request) : undefined;
  }
  return Infinity;
}

/** Trouble that begins at `untilMs` or later is left out. */
function servedAfterMs(
  requests: readonly Observation[],
  originMs: number,
  untilMs = Infinity,
): number {
  // A fault may take a while to affect a client, and the service before that has not returned.
  const trouble = requests.findIndex((request) => !isPrompt(request) && request.sentMs < untilMs);
  if (trouble < 0 && requests.length > 0) return 0;
  return steadyFrom(requests.slice(trouble).filter(({ sentMs }) => sentMs >= originMs)) - originMs;
}

function longestServedAfterMs(requests: readonly Observation[], span: Span): number {
  const { originMs, healedMs, periodMs } = span;
  if (periodMs === undefined) return servedAfterMs(requests, originMs);
  const times: number[] = [];
  for (let fromMs = originMs; fromMs < healedMs; fromMs += periodMs) {
    const later = requests.filter(({ sentMs }) => sentMs >= fromMs);
    times.push(servedAfterMs(later, fromMs, fromMs + periodMs));
  }
  return Math.max(...times);
}

type State = 'alive' | 'over' | 'silent';

/** Returns the state of each lease or watch. One is alive if it has shown a sign of life since `sinceMs`, and has not reported its end. */
function statesOf(
  all: readonly Observation[],
  count: number,
  [life, end]: readonly [Observation['kind'], Observation['kind']],
  sinceMs: number,
): State[] {
  return Array.from({ length: count }, (_, n) => {
    const own = all.filter(({ session }) => session === n);
    if (own.some(({ kind }) => kind === end)) return 'over';
    return own.some(({ kind, atMs }) => kind === life && atMs >= sinceMs) ? 'alive' : 'silent';
  });
}

const leasesOf = (all: readonly Observation[], count: number, sinceMs: number): State[] =>
  statesOf(all, count, ['renewed', 'leaseLost'], sinceMs);
const watchesOf = (all: readonly Observation[], count: number, endMs: number): State[] =>
  statesOf(all, count, ['event', 'watchEnded'], endMs - STEADY_MS);

function longestGapMs(all: readonly Observation[], watch: number, faultMs: number): number {
  const times = all
    .filter(({ kind, session, atMs }) => kind === 'event' && session === watch && atMs >= faultMs)
    .map(({ atMs }) => atMs);
  return Math.max(0, ...times.map((atMs, n) => atMs - (times[n - 1] ?? faultMs)));
}

export function figuresOf(all: readonly Observation[], streams: Streams, span: Span): Figures {
  const requests = requestsOf(all, span.faultMs, span.endMs);
  const during = requests.filter(({ sentMs }) => sentMs <= span.healedMs);
  const watches = watchesOf(all, streams.watches, span.endMs);
  const gaps = watches.map((state, n) =>
    state === 'alive' ? longestGapMs(all, n, span.faultMs) : 0,
  );
  const countDead = (states: readonly State[]): number =>
    states.filter((state) => state !== 'alive').length;
  return {
    failed: requests.filter(hasFailed).length,
    failedPercent: (100 * during.filter(hasFailed).length) / Math.max(1, during.length),
    leasesLost: countDead(leasesOf(all, streams.leases, span.healedMs)),
    watchesEnded: countDead(watches),
    watchGapMs: Math.max(0, ...gaps),
    servedAfterMs: longestServedAfterMs(requests, span),
  };
}

/** Whether a request has succeeded and every lease and watch is alive, as they must be before a fault. */
export function isWorking(all: readonly Observation[], streams: Streams, nowMs: number): boolean {
  const states = [...leasesOf(all, streams.leases, 0), ...watchesOf(all, streams.watches, nowMs)];
  return (
    all.some((each) => each.kind === 'request' && isPrompt(each)) &&
    states.every((state) => state === 'alive')
  );
}

/** Whether the client has had steady service since the fault ended, and the fate of each lease and watch is known. */
export function hasSettled(all: readonly Observation[], streams: Streams, span: Span): boolean {
  const states = [
    ...leasesOf(all, streams.leases, span.healedMs),
    ...watchesOf(all, streams.watches, span.endMs),
  ];
  const requests = requestsOf(all, span.healedMs, span.endMs);
  return !states.includes('silent') && steadyFrom(requests) < Infinity;
}

/** Returns the ways in which our cell is worse than etcd's. */
export function lossesOf(ours: Figures, etcd: Figures): string[] {
  return [
    ...(ours.leasesLost > etcd.leasesLost ? ['lease'] : []),
    ...(ours.servedAfterMs > etcd.servedAfterMs + TOLERANCE_MS ? ['service'] : []),
  ];
}
