/**
 * Limits the time that HTTP work takes in one event-loop iteration, so that Raft and gRPC still run however many HTTP
 * requests are waiting.
 *
 * Work is divided into steps of at most about a millisecond. Each kind of work has its own slice of every iteration and its own queue.
 */
import { HTTP_SLICE_MS, NextSlice } from '../iteration/slices.js';
import { RoundRobin } from '../queue/round-robin.js';

/**
 * The kinds of HTTP work.
 *
 * - `health`: health probes, which must not wait behind any other load.
 * - `requests`: small requests and small responses.
 * - `bulk`: the steps of large requests and large responses.
 * - `diagnostics`: metrics and debugging pages, which are expensive and need no authentication.
 */
export type HttpWorkKind = 'health' | 'requests' | 'bulk' | 'diagnostics';

/**
 * The number of steps that may bypass the queue in one event-loop iteration. The time limit alone would not bound them,
 * because all requests in one HTTP/2 packet are admitted before the first of them has done its work.
 */
export const DIRECT_STEPS_MAX: number = 64;

/** The waiting steps of one kind of work. */
class Steps extends RoundRobin {
  /** The steps that run before those of all clients. */
  readonly first: (() => void)[] = [];

  get isEmpty(): boolean {
    return this.size === 0 && this.first.length === 0;
  }
}

export class HttpQueue {
  readonly #now: () => number;
  readonly #next: NextSlice;
  readonly #steps: Readonly<Record<HttpWorkKind, Steps>> = {
    health: new Steps(),
    requests: new Steps(),
    bulk: new Steps(),
    diagnostics: new Steps(),
  };
  readonly #all = Object.values(this.#steps);
  #directSteps = 0;
  #directUntilMs = 0;

  /** `now` returns the time of a monotonic clock in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
    this.#next = new NextSlice({ soon: (callback) => setImmediate(callback) }, this.#slice);
  }

  /**
   * Returns whether the caller may run a step immediately, without queueing. This is the usual case for small steps,
   * and it allocates nothing.
   */
  mayRunNow(kind: HttpWorkKind): boolean {
    if (kind === 'bulk' || kind === 'diagnostics' || !this.#steps[kind].isEmpty) return false;
    if (this.#directSteps === 0) {
      this.#directUntilMs = this.#now() + HTTP_SLICE_MS;
      this.#next.request();
    } else if (this.#directSteps >= DIRECT_STEPS_MAX || this.#now() >= this.#directUntilMs) {
      return false;
    }
    this.#directSteps += 1;
    return true;
  }

  /** Queues a step, which must not throw. */
  enqueue(kind: HttpWorkKind, address: string, run: () => void): void {
    this.#next.request();
    this.#steps[kind].add({ address }, { bytes: 0, run });
  }

  /** Resolves when the caller may run one step. Rejects with the signal's reason if the client disconnects first. */
  turn(
    kind: HttpWorkKind,
    client: { remoteAddress: string; signal: AbortSignal },
  ): Promise<unknown> {
    this.#next.request();
    return this.#steps[kind].turn({ address: client.remoteAddress }, client.signal);
  }

  /**
   * Resolves when the caller may run one step, ahead of the other queued steps of the same kind of work. This is for
   * short jobs that hold memory: finishing one before the next starts keeps their number small.
   */
  nextTurn(kind: HttpWorkKind): Promise<void> {
    this.#next.request();
    return new Promise((resolve) => this.#steps[kind].first.push(resolve));
  }

  readonly #slice = (): void => {
    this.#directSteps = 0;
    if (this.#hasWaiting()) void this.#serve();
    else this.#next.end(false);
  };

  #hasWaiting(): boolean {
    for (const steps of this.#all) if (!steps.isEmpty) return true;
    return false;
  }

  async #serve(): Promise<void> {
    // Continue in a microtask. A `nextTick` callback that is scheduled from a microtask runs after all other
    // microtasks, and the loop below relies on that.
    await Promise.resolve();
    for (const steps of this.#all) {
      const untilMs = this.#now() + HTTP_SLICE_MS;
      while (!steps.isEmpty) {
        if (steps.first.length > 0) steps.first.shift()?.();
        else steps.runNext();
        // Most steps only resolve a promise, and the actual work follows in microtasks. Wait until those have run, so
        // that their time is counted.
        await new Promise((resolve) => {
          process.nextTick(resolve);
        });
        if (this.#now() >= untilMs) break;
      }
    }
    this.#next.end(this.#directSteps > 0 || this.#hasWaiting());
  }
}

/** The work queue of this thread. All listeners share it, because they share the event loop. */
export const httpWork: HttpQueue = new HttpQueue(() => performance.now());
