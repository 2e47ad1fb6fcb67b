/** Writes what happens on one endpoint into its record, and sends its checks and probes. `judge.ts` says when. */
import type { Channel } from '@kv/rpc/client';
import type { Clock } from '../clock.js';
import {
  EndpointRecord,
  LATE_FACTOR,
  LATE_MS,
  PATIENCE_MS_MIN,
  queuedUntilMs,
  tookMs,
  type OpenUse,
  type Served,
} from './judge.js';
import { sendCheck, sendProbe } from './requests.js';

const PATIENCE_MS_MAX = 10_000;
/** The pause between two probes. One that has had no response is followed by another a little sooner, and stays open beside it. */
const PROBE_PAUSE_MS = 5_000;
const PROBE_AGAIN_MS = 4_000;
const PROBES_OPEN_MAX = 3;
/** How long an endpoint that has lost a call is avoided. The time doubles with each consecutive failure, and has 20% jitter. */
const FAILING_FIRST_MS = 1_000;
const FAILING_LAST_MS = 30_000;
/** How long a member that lags stays the last choice, unless it serves a probe. */
const LAGGING_MS = 30_000;

export class EndpointHealth<Use extends OpenUse> extends EndpointRecord<Use> {
  readonly channel: Channel;
  readonly #clock: Clock;
  #heardCount: number | undefined;
  #check: AbortController | undefined;
  #probes: AbortController[] = [];

  constructor(channel: Channel, clock: Clock) {
    super();
    this.channel = channel;
    this.#clock = clock;
    this.#heardCount = channel.heardCount;
  }

  /** Brings the record up to date with the channel, which counts bytes that complete no message, too. */
  observe(nowMs: number): void {
    this.isReady = this.channel.isReady;
    if (this.channel.heardCount !== this.#heardCount) this.heard(nowMs, this.quietCount);
  }

  isQueued(sentAtMs: number, nowMs: number): boolean {
    this.observe(nowMs);
    return nowMs < queuedUntilMs(this, sentAtMs);
  }

  heard(nowMs: number, quietCount = 0): void {
    this.#heardCount = this.channel.heardCount;
    this.heardAtMs = nowMs;
    this.askedAtMs = undefined;
    this.isFrozen = false;
    this.quietCount = quietCount;
  }

  answered(sentAtMs: number, atMs: number): void {
    this.heard(atMs);
    this.answeredAtMs = atMs;
    this.receiptMs = Math.max(this.receiptMs, sentAtMs);
    const oldest = this.oldestAnswered;
    if (sentAtMs <= oldest.sentAtMs || atMs - oldest.atMs > LATE_MS / 2)
      this.oldestAnswered = { sentAtMs, atMs };
  }

  lost(nowMs: number, random: number): void {
    const forMs = Math.min(FAILING_LAST_MS, FAILING_FIRST_MS * 2 ** this.failureCount++);
    this.failingUntilMs = nowMs + forMs * (0.8 + 0.4 * random);
  }

  /** One call tests whether an endpoint that has lost calls has recovered. Other calls avoid it until the result is known. */
  chosen(nowMs: number): void {
    if (this.failureCount > 0 && nowMs >= this.failingUntilMs)
      this.failingUntilMs = nowMs + FAILING_FIRST_MS;
  }

  lags(nowMs: number): void {
    this.laggingUntilMs = nowMs + LAGGING_MS;
    this.#settle(nowMs, PROBE_PAUSE_MS);
  }

  /** Examines the endpoint for `forMs`. However often this is called, it causes at most one probe a second. */
  suspect(nowMs: number, forMs: number): void {
    this.suspectUntilMs = Math.max(this.suspectUntilMs, nowMs + forMs);
    if (this.missedSinceMs === undefined)
      this.probeDueAtMs = Math.min(this.probeDueAtMs, this.settledAtMs + LATE_MS);
  }

  /** At most one check is in flight, however many calls wait for it. */
  async sendCheck(): Promise<void> {
    if (this.isChecking || !this.channel.isReady) return;
    const sentAtMs = (this.checkSentAtMs = this.#clock.monotonicMs());
    this.isChecking = true;
    this.#check = new AbortController();
    const result = await sendCheck(this.channel, this.#check.signal);
    this.isChecking = false;
    if (result === 'failed') return;
    const check = { sentAtMs, atMs: this.#clock.monotonicMs() };
    // The patience at most doubles, so that one long freeze does not hide the next.
    const wantedMs = Math.max(PATIENCE_MS_MIN, this.patienceMs * 0.9, LATE_FACTOR * tookMs(check));
    this.patienceMs = Math.min(PATIENCE_MS_MAX, 2 * this.patienceMs, wantedMs);
    this.heard(check.atMs, this.quietCount + 1);
    this.receiptMs = Math.max(this.receiptMs, sentAtMs);
    if (result === 'served') this.check = check;
  }

  /** Resolves with the probe if it was served. */
  async sendProbe(): Promise<Served | undefined> {
    const sentAtMs = this.#clock.monotonicMs();
    this.missedSinceMs ??= sentAtMs;
    this.probeDueAtMs = sentAtMs + PROBE_AGAIN_MS;
    const own = new AbortController();
    if (this.#probes.push(own) > PROBES_OPEN_MAX) this.#probes.shift()?.abort();
    const result = await sendProbe(this.channel, own.signal);
    if (own.signal.aborted) return undefined;
    this.#probes = this.#probes.filter((each) => each !== own);
    this.receiptMs = Math.max(this.receiptMs, sentAtMs);
    if (result !== 'served' && result !== 'refused') {
      if (this.#probes.length === 0) this.probeDueAtMs = sentAtMs + LATE_MS;
      return undefined;
    }
    const probe = { sentAtMs, atMs: this.#clock.monotonicMs() };
    const isPrompt = tookMs(probe) < LATE_MS;
    // A slow probe has been its own pause, and may only have sat out a fault that is over.
    this.#settle(probe.atMs, isPrompt ? PROBE_PAUSE_MS : 0);
    if (result === 'refused') return undefined;
    // A member that is slow stays the last choice, or new streams would keep going there and being moved again.
    if (isPrompt) this.laggingUntilMs = -Infinity;
    return (this.probe = probe);
  }

  #settle(nowMs: number, pauseMs: number): void {
    this.cancelProbes();
    this.settledAtMs = nowMs;
    this.probeDueAtMs = nowMs + pauseMs;
    this.suspectUntilMs = -Infinity;
  }

  cancelProbes(): void {
    for (const probe of this.#probes.splice(0)) probe.abort();
    this.missedSinceMs = this.retrialAtMs = undefined;
  }

  cancelCheck(): void {
    this.#check?.abort();
  }
}
