/** Deadlines of leases, soonest first. */
import { Heap, NO_SLOT } from '@kv/wire';
import type { LeaseId } from './lease.js';

/** One deadline; belongs to at most one heap, which alone changes it. */
export class Deadline {
  readonly id: LeaseId;
  atMs: number;
  heapSlot: number = NO_SLOT;

  constructor(id: LeaseId, atMs: number) {
    this.id = id;
    this.atMs = atMs;
  }
}

export class DeadlineHeap extends Heap<Deadline> {
  constructor() {
    super(isSooner);
  }

  /** Gives a deadline of this heap another time, earlier or later. */
  move(deadline: Deadline, atMs: number): void {
    deadline.atMs = atMs;
    this.reorder(deadline);
  }
}

const isSooner = (a: Deadline, b: Deadline): boolean => a.atMs < b.atMs;
