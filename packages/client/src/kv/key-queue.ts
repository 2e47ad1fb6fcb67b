/**
 * The wait queue of one client's calls that change the same key. Without it they would race each other with one winner in each round, so that n
 * calls need n²/2 attempts.
 *
 * The queue only saves work, because every write is still conditional. So a call that takes long loses its turn to the next one: its function may
 * be slow, its member may hang, or it may itself be waiting for a later call on the same key.
 */
import { latin1 } from '../calls/bytes.js';
import type { Timer } from '../calls/clock.js';
import { CallScope } from '../calls/deadline.js';
import { KvError } from '../calls/errors.js';
import { checkTimeout } from '../calls/options.js';
import type { CallSettings, RawClient } from '../calls/raw.js';

/** An attempt keeps the turn for the first time, plus twice as long as the last call took, up to the second. */
const TURN_MS_MIN = 1_000;
const TURN_MS_MAX = 5_000;
/** How often a call without a time limit looks at the queue. */
const WAIT_MS_MAX = 60_000;

const WOKEN = new Error('it is the turn of this call');

class KeyQueue {
  /** The number of calls that have joined and not left, including those that have lost their turn. */
  callCount = 0;
  holder: Position | undefined;
  heldSinceMs = 0;
  turnMs = TURN_MS_MIN;
  /** In order of arrival, each with the scope that ends its wait. */
  readonly waiting = new Map<Position, CallScope>();
  timer: Timer | undefined;
  /** When the first request was sent after the last response. */
  unansweredSinceMs = Infinity;
}

/** The queues of each client, by the full key. */
const queuesOf = new WeakMap<RawClient, Map<string, KeyQueue>>();

/** One call's position in the queue of a key. Its owner must call `leave`. */
export class Position {
  readonly #raw: RawClient;
  readonly #settings: CallSettings;
  readonly #queues: Map<string, KeyQueue>;
  readonly #name: string;
  readonly #queue: KeyQueue;
  #tookTurnAtMs: number | undefined;

  /** `key` includes its namespace. */
  constructor(raw: RawClient, key: Uint8Array, settings: CallSettings) {
    this.#raw = raw;
    this.#settings = settings;
    this.#queues = queuesOf.get(raw) ?? new Map<string, KeyQueue>();
    queuesOf.set(raw, this.#queues);
    this.#name = latin1(key);
    this.#queue = this.#queues.get(this.#name) ?? new KeyQueue();
    this.#queues.set(this.#name, this.#queue);
    this.#queue.callCount += 1;
  }

  /** Call it before each attempt. Resolves with true if the call had to wait, so that what it has read before is stale. */
  async takeTurn(): Promise<boolean> {
    const queue = this.#queue;
    if (queue.holder !== undefined && queue.holder !== this) {
      await this.#wait();
      return true;
    }
    this.#hold();
    return false;
  }

  /** Settles as the request does. The calls that wait learn from it whether the store responds. */
  async observe<T>(request: Promise<T>): Promise<T> {
    const queue = this.#queue;
    queue.unansweredSinceMs = Math.min(queue.unansweredSinceMs, this.#raw.clock.monotonicMs());
    const response = await request;
    queue.unansweredSinceMs = Infinity;
    return response;
  }

  leave(): void {
    const queue = this.#queue;
    if (--queue.callCount === 0) this.#queues.delete(this.#name);
    if (this.#tookTurnAtMs !== undefined) {
      const tookMs = this.#raw.clock.monotonicMs() - this.#tookTurnAtMs;
      queue.turnMs = Math.min(TURN_MS_MAX, TURN_MS_MIN + 2 * tookMs);
    }
    if (queue.holder === this) this.#passOn();
  }

  /** A call waits for as long as the queue moves. Its time limit applies to the requests ahead of it as to its own, so an outage fails all calls. */
  async #wait(): Promise<void> {
    const raw = this.#raw;
    const queue = this.#queue;
    const timeoutMs = checkTimeout('timeoutMs', this.#settings.timeoutMs ?? raw.timeoutMs);
    const sinceMs = raw.clock.monotonicMs();
    const scope = new CallScope(raw.clock, Infinity, this.#settings.signal);
    queue.waiting.set(this, scope);
    this.#limitTurn();
    try {
      for (let leftMs = timeoutMs; leftMs > 0;) {
        await raw.pause(Math.min(WAIT_MS_MAX, leftMs), scope.signal);
        if (queue.holder === this) return;
        const silentMs = raw.clock.monotonicMs() - Math.max(sinceMs, queue.unansweredSinceMs);
        leftMs = timeoutMs - Math.max(0, silentMs);
      }
      const message = `no answer to an earlier change of the same key within ${timeoutMs} ms`;
      throw new KvError('deadline', message, { outcome: 'definite', ...raw.problem });
    } catch (error) {
      if (error !== WOKEN) throw error;
    } finally {
      scope[Symbol.dispose]();
      queue.waiting.delete(this);
      this.#limitTurn();
    }
  }

  #hold(): void {
    const queue = this.#queue;
    queue.holder = this;
    queue.heldSinceMs = this.#tookTurnAtMs = this.#raw.clock.monotonicMs();
  }

  #passOn(): void {
    const queue = this.#queue;
    queue.holder = undefined;
    const [first] = queue.waiting;
    if (first === undefined) return;
    const [next, scope] = first;
    queue.waiting.delete(next);
    next.#hold();
    scope.abort(WOKEN);
  }

  /** Keeps a timer running exactly while calls wait. */
  #limitTurn(): void {
    const { clock } = this.#raw;
    const queue = this.#queue;
    const leftMs = (): number => queue.heldSinceMs + queue.turnMs - clock.monotonicMs();
    if (queue.waiting.size === 0) {
      queue.timer?.cancel();
      queue.timer = undefined;
      return;
    }
    queue.timer ??= clock.after(Math.max(0, leftMs()), () => {
      queue.timer = undefined;
      if (leftMs() <= 0) this.#passOn();
      this.#limitTurn();
    });
  }
}
