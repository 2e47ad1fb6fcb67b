/**
 * Decides what the client does about an endpoint, from one record for each (invariants C9 to C11 in DESIGN.md). This file does no I/O and reads
 * no clock; `monitor.ts` keeps the records and carries out the verdicts.
 *
 * A late response proves nothing: the request may be long, the cluster overloaded, or the client itself paused. So an endpoint is only ever
 * judged against a witness, which is another endpoint that has served the same kind of request in the meantime. There are two kinds:
 *
 * - A *check* is a gRPC health check, which members serve ahead of their queues. A silent endpoint that misses it is frozen. An HTTP/2 ping would
 *   not do, because servers close connections that ping this often.
 * - A *probe* is a linearizable read. An endpoint that misses it lags. A watch is as silent there as on a healthy member whose keys do not change.
 */

/** A call or a probe is late after this time, and a connection that has delivered nothing for this time is not working off a queue. */
export const LATE_MS = 1_000;
/** An endpoint is left only if it takes this many times as long as the witness. */
export const LATE_FACTOR = 4;
/** The least time that a check may take. */
export const PATIENCE_MS_MIN = 300;
/** The silence before a check while a response is due. It doubles while only checks get responses, and starts at `LATE_MS` for idle streams. */
export const QUIET_MS_MIN = 250;
const QUIET_MS_MAX = 4_000;

/** A request that has been served. */
export interface Served {
  readonly sentAtMs: number;
  readonly atMs: number;
}

const NEVER: Served = { sentAtMs: -Infinity, atMs: -Infinity };

/** An open call or stream. */
export interface OpenUse {
  readonly beganAtMs: number;
  /** When the request was sent; for a stream, the first one since its last response. Undefined while no response is due. */
  readonly sentAtMs: number | undefined;
  /** Set for a resumable stream, and for a call without a limit for each attempt. Once it is `LATE_MS` old, its endpoint gets probes. */
  readonly supervisedAs?: 'stream' | 'call';
}

/** What the client knows about one endpoint. Times are those of the monotonic clock. */
export class EndpointRecord<Use extends OpenUse = OpenUse> {
  /** The oldest comes first. Calls that name their endpoint are left out. */
  readonly uses: Set<Use> = new Set();
  isReady = false;
  /** When bytes last arrived, and when a call last got its response. */
  heardAtMs: number = -Infinity;
  answeredAtMs: number = -Infinity;
  /** Of the calls that got their responses recently, the one that was sent first. */
  oldestAnswered: Served = NEVER;
  /** A request that was sent at this time has had a response, so all earlier ones have reached the member. */
  receiptMs: number = -Infinity;

  /** The number of checks that were answered since the last other message in either direction. */
  quietCount = 0;
  /** When the endpoint got a check for its silence. It is undefined again as soon as anything arrives. */
  askedAtMs: number | undefined;
  /** How long a check may take. It follows the earlier checks. */
  patienceMs: number = PATIENCE_MS_MIN;
  isChecking = false;
  checkSentAtMs: number = -Infinity;
  check: Served = NEVER;

  /** Until this time the endpoint gets probes although it may have no use, because a request has left it or passed it over. */
  suspectUntilMs: number = -Infinity;
  probeDueAtMs: number = -Infinity;
  /** When the first probe was sent that the endpoint has not passed, and when it got its second chance. */
  missedSinceMs: number | undefined;
  retrialAtMs: number | undefined;
  /** When the endpoint last passed a probe, or was found to lag. */
  settledAtMs: number = -Infinity;
  probe: Served = NEVER;
  replacedAtMs: number = -Infinity;

  /** The number of calls in a row that were lost, and until when the endpoint is avoided for that. */
  failureCount = 0;
  failingUntilMs: number = -Infinity;
  laggingUntilMs: number = -Infinity;
  isFrozen = false;
}

type Known = Readonly<EndpointRecord>;

/** A new call goes to an endpoint with the lowest rank. */
export const Rank = { healthy: 0, failing: 1, lagging: 2, frozen: 3 } as const;

export function rankOf(record: Known, nowMs: number): number {
  if (record.isFrozen) return Rank.frozen;
  if (nowMs < record.laggingUntilMs) return Rank.lagging;
  // A write that was sent during a retrial could not be moved after the verdict, and would wait for its whole time limit.
  const isInDoubt = nowMs < record.failingUntilMs || record.retrialAtMs !== undefined;
  return isInDoubt ? Rank.failing : Rank.healthy;
}

/**
 * Returns the time until which a request that has had no response counts as waiting behind the client's own traffic, which says nothing against the
 * member. That is so while earlier calls get their responses, and while bytes arrive and no later request has overtaken it. Neither lasts for ever:
 * the earlier calls are finite, and the client sends a check after such a request, which overtakes it if it is stuck in the member.
 */
export function queuedUntilMs(record: Known, sentAtMs: number): number {
  const { oldestAnswered, receiptMs, heardAtMs } = record;
  const movedAtMs = Math.max(
    oldestAnswered.sentAtMs <= sentAtMs ? oldestAnswered.atMs : -Infinity,
    receiptMs < sentAtMs ? heardAtMs : -Infinity,
  );
  return movedAtMs > sentAtMs ? movedAtMs + LATE_MS : -Infinity;
}

export type Action =
  /** The endpoint has been silent for long enough: note that, and send a check. */
  | 'ask'
  | 'check'
  /** Move the calls that can be repeated. */
  | 'frozen'
  | 'probe'
  /** Send one more probe, because the earlier ones may have been lost in an election that is over now. */
  | 'retrial'
  /** Move the resumable streams. */
  | 'lagging'
  /** Open a new connection, because the endpoint's name or a load balancer may lead to other members too. */
  | 'replace'
  /** Cancel the probes, because nothing depends on them any more. */
  | 'dismiss';

export interface Verdict {
  readonly actions: readonly Action[];
  /** Set if a probe is late and no endpoint has served one since it was sent, at this time. The client may then be out of date. */
  readonly doubtSinceMs: number | undefined;
  /** Unless a record changes, the verdict stays the same until this time. */
  readonly nextAtMs: number;
}

/** Judges `own`, which is one of `all`. From `freshFromMs` on, some endpoint gets probes even if none has a stream. */
export function judge(
  own: Known,
  all: readonly Known[],
  freshFromMs: number,
  nowMs: number,
): Verdict {
  const actions: Action[] = [];
  let nextAtMs = Infinity;
  // Every comparison with the present goes through this function, so the next time at which one of them changes is known.
  const reached = (atMs: number): boolean => {
    if (atMs > nowMs) nextAtMs = Math.min(nextAtMs, atMs);
    return atMs <= nowMs;
  };
  const view = { own, all, reached, actions };
  if (all.length > 1) judgeSilence(view);
  const doubtSinceMs = judgeProbes(view, freshFromMs);
  return { actions, doubtSinceMs, nextAtMs };
}

interface View {
  readonly own: Known;
  readonly all: readonly Known[];
  readonly reached: (atMs: number) => boolean;
  readonly actions: Action[];
}

function judgeSilence({ own, all, reached, actions }: View): void {
  const { askedAtMs, checkSentAtMs } = own;
  const waitingSinceMs = earliest(own.uses, ({ sentAtMs }) => sentAtMs);
  const [quietSinceMs, firstMs] =
    waitingSinceMs === Infinity
      ? [own.heardAtMs, LATE_MS]
      : [Math.max(own.heardAtMs, waitingSinceMs), QUIET_MS_MIN];
  const quietMs = Math.min(QUIET_MS_MAX, firstMs * 2 ** own.quietCount);
  if (askedAtMs === undefined && own.uses.size > 0 && reached(quietSinceMs + quietMs))
    actions.push('ask');
  // Once an endpoint has missed its check, all endpoints get checks, at growing intervals.
  const needsWitness = ({ askedAtMs: sinceMs, patienceMs }: Known): boolean => {
    if (sinceMs === undefined) return false;
    if (checkSentAtMs < sinceMs + patienceMs) return reached(sinceMs + patienceMs);
    const silentMs = Math.min(QUIET_MS_MAX, checkSentAtMs - sinceMs);
    // After a pause of the whole cluster, the members do not all come back at the same instant.
    return reached(
      Math.max(checkSentAtMs + Math.max(patienceMs, silentMs), own.check.atMs + patienceMs),
    );
  };
  if (own.isReady && !own.isChecking && all.some(needsWitness)) actions.push('check');
  if (askedAtMs === undefined) return;
  const isWitness = ({ isReady, askedAtMs: isSilent, check }: Known): boolean =>
    isReady &&
    isSilent === undefined &&
    check.sentAtMs >= askedAtMs + Math.max(own.patienceMs, LATE_FACTOR * tookMs(check));
  if (all.some(isWitness)) actions.push('frozen');
}

function judgeProbes(
  { own, all, reached, actions }: View,
  freshFromMs: number,
): number | undefined {
  const { missedSinceMs, retrialAtMs, settledAtMs } = own;
  const isWanted = ({ uses, suspectUntilMs }: Known): boolean =>
    !reached(suspectUntilMs) ||
    reached(earliest(uses, (use) => use.supervisedAs && use.beganAtMs) + LATE_MS);
  const wanted = all.filter(isWanted);
  if (wanted.length === 0 && reached(freshFromMs)) {
    const any = all.find((each) => each.isReady && reached(each.laggingUntilMs));
    wanted.push(...(any === undefined ? all : [any]));
  }
  if (wanted.length === 0) {
    if (missedSinceMs !== undefined) actions.push('dismiss');
    return undefined;
  }
  // A late probe has all endpoints examined, so that a stream or a retry does not move on to a second member that lags.
  const late = all.filter((each) => reached((each.missedSinceMs ?? Infinity) + LATE_MS));
  const isDue = (late.length > 0 || wanted.includes(own)) && reached(own.probeDueAtMs);
  if (missedSinceMs === undefined) {
    const callAtMs = earliest(own.uses, ({ supervisedAs, beganAtMs }) =>
      supervisedAs === 'call' && beganAtMs >= settledAtMs ? beganAtMs : undefined,
    );
    const isAsked = late.some((each) => (each.missedSinceMs ?? -Infinity) > settledAtMs);
    if (isDue || isAsked || reached(callAtMs + LATE_MS)) actions.push('probe');
    return undefined;
  }

  const witnessMs = earliest(all, ({ probe }) =>
    probe.atMs >= missedSinceMs ? tookMs(probe) : undefined,
  );
  const patienceMs = Math.min(2 * LATE_MS, Math.max(LATE_MS, LATE_FACTOR * witnessMs));
  const isOverdue = reached(
    Math.max(retrialAtMs ?? Infinity, missedSinceMs + witnessMs) + patienceMs,
  );
  if (!reached(queuedUntilMs(own, retrialAtMs ?? missedSinceMs))) {
    const needsReceipt = late.length > 0 && own.isReady && !own.isChecking;
    if (needsReceipt && reached(own.checkSentAtMs + LATE_MS)) actions.push('check');
  } else if (isOverdue) actions.push('lagging');
  else if (late.length > 0 && witnessMs < Infinity && retrialAtMs === undefined)
    actions.push('retrial');
  else {
    if (isDue) actions.push('probe');
    // A store that is slow as a whole must not cost a new connection for every probe.
    const usualMs = Math.min(3 * LATE_MS, Math.max(LATE_MS, tookMs(own.probe)));
    const replaceAtMs = Math.max(missedSinceMs + usualMs, own.replacedAtMs) + LATE_MS;
    if (late.length > 0 && witnessMs === Infinity && reached(replaceAtMs)) actions.push('replace');
  }
  return late.includes(own) && witnessMs === Infinity ? missedSinceMs : undefined;
}

function earliest<T>(items: Iterable<T>, msOf: (item: T) => number | undefined): number {
  let leastMs = Infinity;
  for (const item of items) leastMs = Math.min(leastMs, msOf(item) ?? Infinity);
  return leastMs;
}

export function tookMs(served: Served): number {
  return served === NEVER ? 0 : served.atMs - served.sentAtMs;
}
