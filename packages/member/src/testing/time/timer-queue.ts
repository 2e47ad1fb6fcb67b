/** A priority queue of simulated timers, ordered by due time and then by order of creation. */

export interface QueuedTimer {
  /** The due time. Callers may change it only while the timer is not in a queue. */
  dueMs: number;
  readonly order: number;
  cancelled: boolean;
}

/** A heap with fewer timers than this is never swept for cancelled ones. */
const SWEEP_FROM = 64;

/**
 * A binary heap. A cancelled timer stays in the heap until it reaches the top, or until more than half of the timers
 * are cancelled.
 */
export class TimerQueue<T extends QueuedTimer> {
  #heap: T[] = [];
  #cancelled = 0;

  /** The number of timers that have been neither taken nor cancelled. */
  get size(): number {
    return this.#heap.length - this.#cancelled;
  }

  add(timer: T): void {
    this.#heap.push(timer);
    this.#rise(this.#heap.length - 1);
  }

  clear(): void {
    this.#heap = [];
    this.#cancelled = 0;
  }

  /** Cancels a timer. The timer must be in this queue, and must not be cancelled already. */
  cancel(timer: T): void {
    timer.cancelled = true;
    this.#cancelled++;
    if (this.#heap.length < SWEEP_FROM || this.#cancelled * 2 <= this.#heap.length) return;
    this.#heap = this.#heap.filter((other) => !other.cancelled).sort(byDue);
    this.#cancelled = 0;
  }

  /** Returns the next timer without removing it. */
  peek(): T | undefined {
    while (this.#heap[0]?.cancelled === true) {
      this.#removeFirst();
      this.#cancelled--;
    }
    return this.#heap[0];
  }

  /** Removes and returns the next timer. */
  take(): T | undefined {
    const first = this.peek();
    if (first !== undefined) this.#removeFirst();
    return first;
  }

  /** Moves every timer that is due before `dueMs` to `dueMs`. */
  postpone(dueMs: number): void {
    for (const timer of this.#heap) timer.dueMs = Math.max(timer.dueMs, dueMs);
    this.#heap.sort(byDue);
  }

  #removeFirst(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#sink(0);
  }

  #rise(from: number): void {
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#swapIfBefore(at, parent)) return;
      at = parent;
    }
  }

  #sink(from: number): void {
    let at = from;
    for (;;) {
      const left = 2 * at + 1;
      const right = left + 1;
      const [a, b] = [this.#heap[left], this.#heap[right]];
      if (a === undefined) return;
      const child = b !== undefined && byDue(b, a) < 0 ? right : left;
      if (!this.#swapIfBefore(child, at)) return;
      at = child;
    }
  }

  #swapIfBefore(child: number, parent: number): boolean {
    const [a, b] = [this.#heap[child], this.#heap[parent]];
    if (a === undefined || b === undefined || byDue(a, b) >= 0) return false;
    this.#heap[child] = b;
    this.#heap[parent] = a;
    return true;
  }
}

function byDue(a: QueuedTimer, b: QueuedTimer): number {
  return a.dueMs - b.dueMs || a.order - b.order;
}
