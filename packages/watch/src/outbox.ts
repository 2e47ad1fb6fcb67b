/**
 * The bounded queue of responses that wait to be sent on one stream (W5). Events, progress notifications and the
 * responses to requests share it, which keeps them in order.
 */
import { Heap, invariant } from '@kv/wire';
import type { Counters } from './counters.js';
import type { WatchLimits } from './limits.js';
import type { WatchResponse } from './response.js';
import { isEarlier, type RevisionRun } from './revision-run.js';
import { EVENT_BYTES, RESPONSE_BYTES } from './stream-memory.js';

/** The array is compacted once it has this many consumed slots, and they make up at least half of it. */
const COMPACT_MIN = 64;

type Entry = WatchResponse | RevisionRun;

export class Outbox {
  readonly #limits: WatchLimits;
  readonly #counters: Counters;
  #queue: (Entry | undefined)[] = [];
  #head = 0;
  /** The runs that have left the front of the queue, and are being taken. Most streams never have one. */
  #runs: Heap<RevisionRun> | undefined;
  #nextRank = 0;
  /** Whether the last response of a run was a fragment, which nothing may separate from the next one (W4). */
  #isInRevision = false;
  /** The number of event and progress responses. The rest of the queue are responses to requests. */
  #responses = 0;
  #bytes = 0;
  #events = 0;
  #backlog = 0;

  constructor(limits: WatchLimits, counters: Counters) {
    this.#limits = limits;
    this.#counters = counters;
  }

  get size(): number {
    return this.#queue.length - this.#head + (this.#runs?.size ?? 0);
  }

  /** The number of responses that `take` has yet to return. Unlike `size`, it counts each response of a run. */
  get backlog(): number {
    return this.#backlog;
  }

  /** Bytes of events that wait. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The memory of all waiting responses, counted as if no other stream shared their events. */
  get weightBytes(): number {
    return this.#bytes + this.size * RESPONSE_BYTES + this.#events * EVENT_BYTES;
  }

  /** Whether so many responses to requests are waiting that the owner should stop reading requests. */
  get isCongested(): boolean {
    return this.size - this.#responses >= this.#limits.outboxAnswersMax;
  }

  /** Whether no further event or progress response fits, however small. */
  get isFull(): boolean {
    return (
      this.#responses >= this.#limits.outboxResponsesMax ||
      this.#bytes >= this.#limits.outboxBytesMax
    );
  }

  /**
   * Whether the outbox is at least half empty, so that parked watchers can return. The margin keeps them from being
   * parked again after each response.
   */
  get isRoomy(): boolean {
    return (
      this.#responses <= this.#limits.outboxResponsesMax / 2 &&
      this.#bytes <= this.#limits.outboxBytesMax / 2
    );
  }

  /** Whether events of so many bytes fit; one response always fits into an outbox without events. */
  hasRoom(bytes: number): boolean {
    if (this.#bytes === 0 && !this.isFull) return true;
    return !this.isFull && this.#bytes + bytes <= this.#limits.outboxBytesMax;
  }

  push(entry: Entry): void {
    this.#queue.push(entry);
    this.#backlog += entry.type === 'run' ? entry.responseCount : 1;
    this.#count(entry, 1);
  }

  take(): WatchResponse | undefined {
    const response = this.#takeFromRuns() ?? this.#takeFromQueue();
    if (response !== undefined) this.#backlog--;
    if (response?.type === 'events') this.#counters.takenEvents += response.batch.eventCount;
    return response;
  }

  clear(): void {
    for (const entry of this.#queue) if (entry !== undefined) this.#count(entry, -1);
    for (const run of this.#runs?.clear() ?? []) this.#count(run, -1);
    this.#queue = [];
    this.#backlog = 0;
    this.#head = 0;
  }

  /** Merges the runs at the front of the queue by revision. Whatever follows them waits until they are done. */
  #takeFromRuns(): WatchResponse | undefined {
    if (!this.#isInRevision) this.#beginRuns();
    const run = this.#runs?.peek();
    if (run === undefined) return undefined;
    const response = run.take();
    this.#isInRevision = response.fragment;
    if (run.isDone) {
      this.#runs?.remove(run);
      this.#count(run, -1);
    } else this.#runs?.reorder(run);
    return response;
  }

  /** Live watchers' runs are queued in order of their first revisions, so each needs to begin only when it is next. */
  #beginRuns(): void {
    for (let run = this.#queue[this.#head]; run?.type === 'run'; run = this.#queue[this.#head]) {
      this.#runs ??= new Heap(isEarlier);
      if (run.revision >= (this.#runs.peek()?.revision ?? Infinity)) return;
      run.rank = this.#nextRank++;
      this.#runs.add(run);
      this.#shift();
    }
  }

  #takeFromQueue(): WatchResponse | undefined {
    const response = this.#queue[this.#head];
    invariant(response?.type !== 'run', 'a run at the front of the queue has begun');
    if (response === undefined) {
      // An idle stream releases its array's slots.
      this.#queue.length = 0;
      this.#head = 0;
      return undefined;
    }
    this.#shift();
    this.#count(response, -1);
    return response;
  }

  #shift(): void {
    this.#queue[this.#head++] = undefined;
    if (this.#head >= COMPACT_MIN && this.#head * 2 >= this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
  }

  #count(response: Entry, sign: 1 | -1): void {
    if (response.type !== 'events' && response.type !== 'run' && response.type !== 'progress')
      return;
    this.#responses += sign;
    this.#counters.pendingResponses += sign;
    if (response.type === 'progress') return;
    const { encodedBytes, eventCount } = response.batch;
    this.#bytes += sign * encodedBytes;
    this.#events += sign * response.batch.events.length;
    this.#counters.pendingBytes += sign * encodedBytes;
    this.#counters.pendingEvents += sign * eventCount;
  }
}
