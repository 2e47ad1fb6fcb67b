/** Turns what the load has observed into figures, and checks that no response was stale and no watch had a hole. */
import { quantile } from '../statistics.js';

/** One line of the load's output. Times are Unix milliseconds, and a field that does not apply is zero or empty. */
export interface Observation {
  readonly kind: 'started' | 'drained' | 'write' | 'read' | 'event' | 'sessionLost';
  readonly atMs: number;
  readonly sentMs: number;
  /** The index of the member on which the watch or the session began. */
  readonly member: number;
  readonly revision: number;
  readonly error: string;
}

export interface Span {
  readonly faultMs: number;
  readonly healedMs: number;
  /** An event that has not arrived by the end of the load counts as arriving then. */
  readonly endMs: number;
}

export type LoadFigures = Record<
  'failedPercent' | 'gapMs' | 'writeP90Ms' | 'settledP90Ms' | 'sessionsLost' | 'watchLagMs',
  number
>;

/** A failed request counts as having taken the load's whole time limit. */
const FAILED_MS = 5000;
/** The cluster should have its usual latency again this long after a fault begins. */
const SETTLED_MS = 2000;

const largest = (values: readonly number[]): number => values.reduce((a, b) => Math.max(a, b), 0);
const isWrite = ({ kind }: Observation): boolean => kind === 'write';
const hasSucceeded = ({ error }: Observation): boolean => error === '';

/** The figures of requests cover those that were sent during the fault. Throws if the store has broken a guarantee. */
export function figuresOf(
  all: readonly Observation[],
  members: number,
  { faultMs, healedMs, endMs }: Span,
): LoadFigures {
  const requests = all
    .filter((each) => isWrite(each) || each.kind === 'read')
    .sort((a, b) => a.atMs - b.atMs);
  checkFreshness(requests.filter(hasSucceeded));
  const during = requests.filter(({ sentMs }) => sentMs >= faultMs && sentMs <= healedMs);
  if (during.length === 0) throw new Error('no request was sent during the fault');
  const writes = during.filter(isWrite);
  const acknowledged = writes.filter(hasSucceeded);
  const times = [...acknowledged.map(({ atMs }) => Math.min(atMs, healedMs)), healedMs];
  const lags = Array.from({ length: members }, (_, member) => {
    const arrivals = arrivalsAt(all, member);
    return largest(
      acknowledged.map(({ revision, atMs }) => (arrivals.get(revision) ?? endMs) - atMs),
    );
  });
  const settled = writes.filter(
    ({ sentMs }) => sentMs >= faultMs + SETTLED_MS && sentMs < faultMs + 2 * SETTLED_MS,
  );
  return {
    failedPercent: (100 * during.filter((each) => !hasSucceeded(each)).length) / during.length,
    gapMs: largest(times.map((atMs, n) => atMs - (times[n - 1] ?? faultMs))),
    writeP90Ms: p90Of(writes),
    settledP90Ms: p90Of(settled.length > 0 ? settled : writes),
    sessionsLost: all.filter(({ kind }) => kind === 'sessionLost').length,
    watchLagMs: largest(lags),
  };
}

function p90Of(requests: readonly Observation[]): number {
  const latencies = Float64Array.from(requests, (each) =>
    hasSucceeded(each) ? each.atMs - each.sentMs : FAILED_MS,
  );
  return quantile(latencies, 0.9);
}

/** `responses` are in the order of their arrival. */
function checkFreshness(responses: readonly Observation[]): void {
  let [next, known] = [0, 0];
  for (const request of responses.toSorted((a, b) => a.sentMs - b.sentMs)) {
    for (; (responses[next]?.atMs ?? Infinity) < request.sentMs; next++) {
      known = Math.max(known, responses[next]?.revision ?? 0);
    }
    if (request.revision < known + Number(isWrite(request))) {
      throw new Error(
        `a ${request.kind} returned revision ${request.revision} after revision ${known} was known`,
      );
    }
  }
}

/** Only the load writes to the new store, so a watch must see every revision after the first. */
function arrivalsAt(all: readonly Observation[], index: number): ReadonlyMap<number, number> {
  const events = all.filter(({ kind, member }) => kind === 'event' && member === index);
  for (const [n, { revision }] of events.entries()) {
    if (revision !== n + 2) throw new Error(`a watch got revision ${revision} after ${n + 1}`);
  }
  return new Map(events.map(({ revision, atMs }) => [revision, atMs]));
}
