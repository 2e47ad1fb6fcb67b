/**
 * Lets clients take turns at a key that they all change with `update`, `stm` or a counter.
 *
 * A failed compare-and-swap leaves no trace in the store, so a client that always wins never learns of those that always lose. Backing off
 * after a conflict makes that worse, because it slows only the losers. Here the winner gives way instead, by three rules:
 *
 * - After a write, a client that has seen others change the key delays its next change of that key. The delay grows with the number of
 *   their changes, so the total rate stays near what the key can take.
 * - A loser retries at once, with the value that the conflict has returned. It backs off only when its call has lasted for several attempts,
 *   which keeps a large crowd from using up its attempts.
 * - A client that changes a key without a pause leaves it alone during a short period of the wall clock, and a loser does not sleep
 *   through that period. This lets in a client whose attempts take longer than those of the others. Correctness never depends on the clocks.
 */
import { latin1 } from '../calls/bytes.js';
import type { RawClient } from '../calls/raw.js';
import type { KeyValue } from '../data/key-value.js';

/** The limit of the delay after a write, and of the backoff after a conflict. */
const DELAY_MS_MAX = 500;
/** The backoff is random, and below this share of the time that the call has taken so far. */
const BACKOFF_SHARE = 0.25;
/** Each further conflict counts as a millisecond at least, so that a crowd also backs off on a virtual clock that stands still. */
const CONFLICTS_WITHOUT_TIME = 20;
/**
 * A client whose calls have more conflicts than this on average may be one of a large crowd, and each further one then adds its delay once more.
 * An unlucky one of 16 clients has as many, and would lose its share. So others must also have made more than `CROWD_CHANGES` changes between its
 * writes, twice in a row. That number alone would not do: it grows with the client's own delay, which would then stay long in a small group too.
 */
const CROWD_CONFLICTS = 5.5;
const CROWD_CHANGES = 36;
/** The weight of the latest call in that average. */
const LATEST_SHARE = 0.2;
/** A client remembers its write to a key, and that others have changed the key, for this long. */
const MEMORY_MS = 1_000;
/** The most keys that a client remembers. */
const KEYS_MAX = 1_024;
/** The quiet period is the first `QUIET_MS` of every `CYCLE_MS` of the wall clock. */
const CYCLE_MS = 2_000;
const QUIET_MS = 100;
/** A client keeps the quiet period once it has changed the key without a pause for this long. */
const LOOP_MS = 500;

/** What a client remembers of its last write to a key. Times are those of the monotonic clock. */
interface LastWrite {
  readonly revision: number;
  readonly version: number;
  readonly atMs: number;
  /** The moving average of the conflicts of a call. */
  readonly conflicts: number;
  /** The changes by others since the write before, divided by the factor by which a crowd has lengthened the delay. */
  readonly rivals: number;
  /** The duration of the successful attempt, and the estimate of a usual one. Both are 0 on a virtual clock that stands still. */
  readonly tookMs: number;
  readonly attemptMs: number;
  /** The next change does not start before this time. */
  readonly restsUntilMs: number;
  /** When the client last saw a change by another caller. */
  readonly contendedAtMs: number;
  /** Since when each change has followed the one before without a pause. */
  readonly loopsSinceMs: number;
}

/** The last writes of each client by the full key, the oldest first. */
const lastWrites = new WeakMap<RawClient, Map<string, LastWrite>>();

/** One call's attempts to change one or more keys. Keys are given with their namespace. */
export class Turn {
  readonly #raw: RawClient;
  readonly #signal: AbortSignal | undefined;
  readonly #writes: Map<string, LastWrite>;
  /** The last write to each key at the time when this call began with it. Concurrent calls of this client count as other callers. */
  readonly #before = new Map<string, LastWrite | undefined>();
  readonly #calledAtMs: number;
  #firstAttemptAtMs: number;
  #attemptAtMs: number;
  #conflicts = 0;

  constructor(raw: RawClient, signal: AbortSignal | undefined) {
    this.#raw = raw;
    this.#signal = signal;
    this.#writes = lastWrites.get(raw) ?? new Map<string, LastWrite>();
    lastWrites.set(raw, this.#writes);
    this.#calledAtMs = this.#firstAttemptAtMs = this.#attemptAtMs = raw.clock.monotonicMs();
  }

  /** Call it before a key is read. Returns a promise if the read has to wait for this client's turn. */
  waitFor(key: Uint8Array): Promise<void> | undefined {
    const name = latin1(key);
    if (this.#before.has(name)) return undefined;
    const last = this.#writes.get(name);
    this.#before.set(name, last);
    if (last === undefined || this.#conflicts > 0) return undefined;
    const nowMs = this.#raw.clock.monotonicMs();
    let delayMs = Math.max(0, last.restsUntilMs - nowMs);
    const isLooping = this.#follows(last) && last.atMs - last.loopsSinceMs >= LOOP_MS;
    // All clients add the same time, and so keep their distances. If they waited for the end of the period, they would collide there.
    if (isLooping && (this.#wallMs() + delayMs) % CYCLE_MS < QUIET_MS) delayMs += QUIET_MS;
    if (delayMs === 0) return undefined;
    return this.#raw.pause(delayMs, this.#signal).then(() => {
      this.restart();
    });
  }

  /** Call it in place of `lost` if the call has waited in the client's own queue, because that time says nothing about other clients. */
  restart(): void {
    this.#firstAttemptAtMs = this.#attemptAtMs = this.#raw.clock.monotonicMs();
  }

  /** Call it after a conflict. Resolves with true if it has backed off, so that the values which the conflict returned are stale. */
  async lost(): Promise<boolean> {
    const { clock } = this.#raw;
    const nowMs = clock.monotonicMs();
    const ageMs = Math.max(
      nowMs - this.#firstAttemptAtMs,
      ++this.#conflicts - CONFLICTS_WITHOUT_TIME,
    );
    const drawnMs = Math.min(DELAY_MS_MAX, ageMs * BACKOFF_SHARE) * this.#raw.random();
    const tookMs = nowMs - this.#attemptAtMs;
    // A write that began just before the quiet period is still under way in its first part. If that part has ended during the lost attempt, the
    // next attempt must begin at once.
    const sinceQuietMs = (this.#wallMs() - tookMs + CYCLE_MS - QUIET_MS / 4) % CYCLE_MS;
    const untilQuietMs = CYCLE_MS - sinceQuietMs - tookMs;
    const backsOff = drawnMs > tookMs && untilQuietMs > 0;
    if (backsOff) await this.#raw.pause(Math.min(drawnMs, untilQuietMs), this.#signal);
    this.#attemptAtMs = clock.monotonicMs();
    return backsOff;
  }

  /** Call it for each key that the successful attempt has read and written. `replaced` is the pair that it read. */
  won(key: Uint8Array, replaced: KeyValue<unknown> | undefined, revision: number): void {
    const name = latin1(key);
    const nowMs = this.#raw.clock.monotonicMs();
    const known = this.#before.get(name);
    const last =
      known !== undefined && this.#calledAtMs - known.atMs < MEMORY_MS ? known : undefined;
    const version = replaced?.version ?? 0;
    const isChanged = last !== undefined && replaced?.modRevision !== last.revision;
    const changes = Math.max(this.#conflicts, isChanged ? Math.max(1, version - last.version) : 0);
    const contendedAtMs = changes > 0 ? nowMs : (last?.contendedAtMs ?? -Infinity);
    // One slow attempt, such as one during an election, must not cause a long delay.
    const tookMs = nowMs - this.#attemptAtMs;
    const attemptMs = Math.min(tookMs, 2 * (last?.tookMs ?? Infinity));
    const conflicts = LATEST_SHARE * this.#conflicts + (1 - LATEST_SHARE) * (last?.conflicts ?? 0);
    const isCrowded = Math.min(changes, last?.rivals ?? changes) > CROWD_CHANGES;
    const factor = isCrowded ? 1 + Math.max(0, conflicts - CROWD_CONFLICTS) : 1;
    const weight =
      nowMs - contendedAtMs < MEMORY_MS ? factor * attemptsToRest(Math.max(1, changes)) : 0;
    this.#writes.delete(name);
    this.#writes.set(name, {
      revision,
      version: version + 1,
      atMs: nowMs,
      conflicts,
      rivals: changes / factor,
      tookMs,
      attemptMs,
      restsUntilMs: nowMs + Math.min(DELAY_MS_MAX, attemptMs * weight),
      contendedAtMs,
      loopsSinceMs: last !== undefined && this.#follows(last) ? last.loopsSinceMs : nowMs,
    });
    for (const [oldest, { atMs }] of this.#writes) {
      if (this.#writes.size <= KEYS_MAX && nowMs - atMs < MEMORY_MS) break;
      this.#writes.delete(oldest);
    }
  }

  /** Whether this call has followed the write so closely that a slower client had no chance in between. */
  #follows(last: LastWrite): boolean {
    return this.#calledAtMs < last.restsUntilMs + 2 * last.attemptMs;
  }

  #wallMs(): number {
    return this.#raw.clock.wallMs();
  }
}

/**
 * The delay after a write, as a multiple of the duration of an attempt. A longer delay sees more changes by others, so the delay must grow more
 * slowly than their number. Otherwise a client that has fallen behind would wait ever longer.
 */
function attemptsToRest(changes: number): number {
  return 4 * Math.sqrt(changes) - 2;
}
