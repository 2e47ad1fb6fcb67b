/**
 * Limits the time that HTTP work takes in one event-loop iteration, so that Raft and gRPC still run however many HTTP
 * requests are waiting.
 *
 * Work is divided into steps of at most about a millisecond. Each kind of work gets a share of every iteration. Within
 * a share, steps are scheduled round-robin: first between client machines, then between the connections of one machine.
 */
import { acceptBursts } from '@kv/rpc';
import type { HttpRequest } from './exchange.js';
import { CLIENT_GONE } from './exchange.js';

/**
 * The kinds of HTTP work. Each has its own share of event-loop time.
 *
 * - `health`: health probes, which must not wait behind any other load.
 * - `requests`: small requests and small responses.
 * - `bulk`: the steps of large requests and large responses.
 * - `diagnostics`: metrics and debugging pages, which are expensive and need no authentication.
 */
export type Share = 'health' | 'requests' | 'bulk' | 'diagnostics';

/**
 * The time that each kind of work (`Share`) gets per event-loop iteration. Once it is used up, the remaining steps of
 * that kind wait for the next iteration.
 */
export const SHARE_MS: number = 2;
/**
 * The number of steps that may bypass the queue in one event-loop iteration. The time limit alone would not bound them,
 * because all requests in one HTTP/2 packet are admitted before the first of them has done its work.
 */
export const DIRECT_STEPS_MAX: number = 64;

type Step = () => void;
type Client = Pick<HttpRequest, 'remoteAddress' | 'signal'>;

/**
 * The waiting steps of one kind of work, in round-robin order. Maps and sets iterate in insertion order, so deleting
 * and reinserting a client moves it to the back.
 */
class RoundRobin {
  /** Steps that run before all other steps of this kind of work. */
  readonly urgent = new Set<Step>();
  readonly #machines = new Map<string, Map<string, Set<Step>>>();

  get isEmpty(): boolean {
    return this.#machines.size === 0 && this.urgent.size === 0;
  }

  /** Queues a step for a client address. Returns a function that removes the step again. */
  add(address: string, step: Step): () => void {
    const machine = address.replace(/:\d+$/, '');
    const connections = this.#machines.get(machine) ?? new Map<string, Set<Step>>();
    const steps = connections.get(address) ?? new Set<Step>();
    this.#machines.set(machine, connections.set(address, steps.add(step)));
    return () => {
      if (!steps.delete(step) || steps.size > 0) return;
      connections.delete(address);
      if (connections.size === 0) this.#machines.delete(machine);
    };
  }

  shift(): Step | undefined {
    for (const step of this.urgent) {
      this.urgent.delete(step);
      return step;
    }
    for (const [machine, connections] of this.#machines) {
      for (const [address, steps] of connections) {
        for (const step of steps) {
          steps.delete(step);
          connections.delete(address);
          this.#machines.delete(machine);
          if (steps.size > 0) connections.set(address, steps);
          if (connections.size > 0) this.#machines.set(machine, connections);
          return step;
        }
      }
    }
    return undefined;
  }
}

export class WorkQueue {
  readonly #now: () => number;
  readonly #shares: Readonly<Record<Share, RoundRobin>> = {
    health: new RoundRobin(),
    requests: new RoundRobin(),
    bulk: new RoundRobin(),
    diagnostics: new RoundRobin(),
  };
  readonly #all = Object.values(this.#shares);
  #directSteps = 0;
  #directUntilMs = 0;
  #isScheduled = false;

  /** `now` returns the time of a monotonic clock in milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /**
   * Returns whether the caller may run a step immediately, without queueing. This is the usual case for small steps,
   * and it allocates nothing.
   */
  mayRunNow(share: Share): boolean {
    if (share === 'bulk' || share === 'diagnostics' || !this.#shares[share].isEmpty) return false;
    if (this.#directSteps === 0) {
      this.#directUntilMs = this.#now() + SHARE_MS;
      this.#schedule();
    } else if (this.#directSteps >= DIRECT_STEPS_MAX || this.#now() >= this.#directUntilMs) {
      return false;
    }
    this.#directSteps += 1;
    return true;
  }

  /** Queues a step, which must not throw. Returns a function that cancels it. */
  enqueue(share: Share, remoteAddress: string, step: Step): () => void {
    this.#schedule();
    return this.#shares[share].add(remoteAddress, step);
  }

  /** Resolves when the scheduler lets the caller run one step. Rejects if the client disconnects first. */
  turn(share: Share, { remoteAddress, signal }: Client): Promise<void> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const cancel = this.enqueue(share, remoteAddress, () => {
        signal.removeEventListener('abort', onAbort);
        resolve();
      });
      const onAbort = (): void => {
        cancel();
        reject(CLIENT_GONE);
      };
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  /**
   * Resolves when the caller may run one step, ahead of the other queued steps of the same kind of work. This is for
   * short jobs that hold memory: finishing one before the next starts keeps their number small.
   */
  nextTurn(share: Share): Promise<void> {
    this.#schedule();
    return new Promise((resolve) => {
      this.#shares[share].urgent.add(resolve);
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      acceptBursts.after(this.#onIteration);
    });
  }

  readonly #onIteration = (): void => {
    this.#directSteps = 0;
    if (this.#hasWaiting()) void this.#runShares();
    else this.#isScheduled = false;
  };

  #hasWaiting(): boolean {
    for (const share of this.#all) if (!share.isEmpty) return true;
    return false;
  }

  async #runShares(): Promise<void> {
    // Continue in a microtask. A `nextTick` callback that is scheduled from a microtask runs after all other
    // microtasks, and the loop below relies on that.
    await Promise.resolve();
    for (const share of this.#all) {
      const untilMs = this.#now() + SHARE_MS;
      for (let step = share.shift(); step !== undefined; step = share.shift()) {
        step();
        // Most steps only resolve a promise, and the actual work follows in microtasks. Wait until those have run, so
        // that their time is counted.
        await new Promise((resolve) => {
          process.nextTick(resolve);
        });
        if (this.#now() >= untilMs) break;
      }
    }
    this.#isScheduled = false;
    if (this.#directSteps > 0 || this.#hasWaiting()) this.#schedule();
  }
}

/** The work queue of this thread. All listeners share it, because they share the event loop. */
export const httpWork: WorkQueue = new WorkQueue(() => performance.now());
