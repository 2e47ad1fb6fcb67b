/**
 * Checks how much of the log is kept for other members, and where it is cut. Goal: within the size limits, a member
 * that cannot receive a snapshot can always catch up from the log.
 */
import { toIndex, toTerm, type ProgressStatus } from '@kv/raft';
import { describe, expect, it } from 'vitest';
import type { MemberId } from '../ports/ids.js';
import { LogRetention } from './log-retention.js';

const a = 1n as MemberId;
const b = 2n as MemberId;
const confState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};
const MIB = 1024 * 1024;

const at = (match: number): ProgressStatus => ({
  match: toIndex(match),
  next: toIndex(match + 1),
  state: 'replicate',
  learner: false,
  recentActive: true,
  paused: false,
  pendingSnapshot: toIndex(0),
  inflightMessages: 0,
  inflightFull: false,
});

/** A `LogRetention` that keeps twenty catch-up entries and is fed batches of ten entries. */
class Fixture {
  others: readonly MemberId[] = [a, b];
  connected = new Set<MemberId>([a, b]);
  progress = new Map<MemberId, ProgressStatus>();
  /** The members that can receive snapshots. */
  ours = new Set<MemberId>();
  heldFrom: number | undefined;
  last = 0;
  readonly retention = new LogRetention(
    {
      catchupEntries: 20,
      others: () => this.others,
      isConnected: (id) => this.connected.has(id),
      progress: () => this.progress,
      takesSnapshots: (id) => this.ours.has(id),
      heldFrom: () => (this.heldFrom === undefined ? undefined : toIndex(this.heldFrom)),
      confState: () => ({ ...confState, autoLeave: this.last > 1000 }),
    },
    { index: toIndex(0), term: toTerm(1) },
  );

  /** Applies a batch, and returns the index up to which the in-memory log can be discarded. */
  apply(bytes = 1): number | undefined {
    this.last += 10;
    return this.retention.applied({ index: toIndex(this.last), term: toTerm(1) }, 10, bytes);
  }

  applyTo(index: number): void {
    this.retention.tick();
    while (this.last < index) this.apply();
  }
}

describe('old entries', () => {
  /** Applies two batches of 2 MiB, which are within the usual limits. */
  function withTwoBatches(): Fixture {
    const f = new Fixture();
    f.ours = new Set([a, b]);
    f.apply(2 * MIB);
    f.apply(2 * MIB);
    return f;
  }

  it('go after a whole period, except for the newest 2 MiB', () => {
    const { retention } = withTwoBatches();
    expect([1, 2, 3].map(() => retention.trimOld())).toEqual([undefined, 10, undefined]);
    expect(retention.bytes).toBe(2 * MIB);
  });

  it('stay until an absent member has been back for a whole period', () => {
    const f = withTwoBatches();
    f.retention.trimOld();
    f.connected.delete(b);
    f.retention.tick();
    f.connected.add(b);
    f.retention.tick();
    expect([1, 2].map(() => f.retention.trimOld())).toEqual([undefined, 10]);
  });

  it('stay while the leader knows that a follower lacks them', () => {
    const f = withTwoBatches();
    f.progress.set(b, at(9));
    expect([1, 2].map(() => f.retention.trimOld())).toEqual([undefined, undefined]);
    f.progress.set(b, at(10));
    expect(f.retention.trimOld()).toBe(10);
  });

  it('stay while the backup lacks them', () => {
    const { retention } = withTwoBatches();
    retention.keepForBackup(toIndex(10));
    expect([1, 2].map(() => retention.trimOld())).toEqual([undefined, undefined]);
    retention.keepForBackup(toIndex(11));
    expect(retention.trimOld()).toBe(10);
  });
});

describe('the log in memory', () => {
  it('keeps on a leader what the follower furthest behind lacks, until it has it', () => {
    const f = new Fixture();
    f.progress = new Map([
      [a, at(100)],
      [b, at(14)],
    ]);
    f.retention.tick();
    expect([1, 2, 3, 4, 5].map(() => f.apply())).toEqual([
      undefined,
      undefined,
      10,
      undefined,
      undefined,
    ]);
    f.progress.set(b, at(100));
    f.retention.tick();
    expect(f.apply()).toBe(40);
  });

  it('keeps everything on a follower that does not reach one of the others', () => {
    const f = new Fixture();
    f.connected.delete(b);
    f.retention.tick();
    expect([1, 2, 3, 4].map(() => f.apply())).toEqual([undefined, undefined, undefined, undefined]);
    f.connected.add(b);
    f.retention.tick();
    expect(f.apply()).toBe(30);
  });

  it('keeps nothing for members that take snapshots, however far behind or out of reach', () => {
    const f = new Fixture();
    f.ours = new Set([a, b]);
    f.connected.clear();
    f.progress = new Map([[a, at(1)]]);
    f.retention.tick();
    expect([1, 2, 3].map(() => f.apply())).toEqual([undefined, undefined, 10]);
  });

  it('keeps what follows a snapshot that is on its way', () => {
    const f = new Fixture();
    f.ours = new Set([a, b]);
    f.heldFrom = 5;
    f.retention.tick();
    expect([1, 2, 3, 4].map(() => f.apply())).toEqual([undefined, undefined, undefined, undefined]);
    f.heldFrom = undefined;
    expect(f.apply()).toBe(30);
  });

  it('keeps what a backup lacks', () => {
    const f = new Fixture();
    f.retention.keepForBackup(toIndex(5));
    f.retention.tick();
    expect([1, 2, 3, 4].map(() => f.apply())).toEqual([undefined, undefined, undefined, undefined]);
    f.retention.keepForBackup(toIndex(35));
    expect(f.apply()).toBe(30);
  });

  it('keeps no more than its bound, whoever is behind', () => {
    const f = new Fixture();
    f.connected.clear();
    f.retention.tick();
    for (const _ of [1, 2]) expect(f.apply(100 * MIB)).toBe(undefined);
    expect(f.apply(100 * MIB)).toBe(10);
  });
});

describe('the log on disk', () => {
  it('is cut at a point that was applied before, with the configuration of then', () => {
    const f = new Fixture();
    f.applyTo(490);
    expect(f.retention.findCut(false)).toBe(undefined);
    f.applyTo(1500);
    expect(f.retention.findCut(false)).toEqual({ index: 1000, term: 1, confState });
    f.retention.cut(toIndex(1000));
    expect(f.retention.findCut(false)).toBe(undefined);
  });

  it('is kept for a member that lacks it, until it is too large', () => {
    const f = new Fixture();
    f.progress = new Map([[a, at(600)]]);
    f.applyTo(2600);
    expect(f.retention.findCut(false)?.index).toBe(500);
    expect(f.retention.findCut(true)?.index).toBe(2500);
  });

  it('is cut anywhere by a member that is alone', () => {
    const f = new Fixture();
    f.others = [];
    f.applyTo(30);
    expect(f.retention.findCut(false)).toEqual({ index: 30, term: 1, confState });
  });

  it('is kept by a member that is alone for its backup, until it is too large', () => {
    const f = new Fixture();
    f.others = [];
    f.retention.keepForBackup(toIndex(1200));
    f.applyTo(2600);
    expect(f.retention.findCut(false)?.index).toBe(1000);
    expect(f.retention.findCut(true)?.index).toBe(2500);
  });
});
