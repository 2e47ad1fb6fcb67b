/**
 * The states that one Raft log has led through, with their true times. A rollback forks a timeline: both branches then share the `Point`
 * objects before the fork. A restored or wiped cluster starts a timeline that shares none, even if its contents are equal.
 */
import { applyWrite, type State, type Write } from './state.js';

export interface Point {
  readonly state: State;
  /** The index of the log entry that led to this state; 0 for the state that the cluster started with. */
  readonly entry: number;
  /** The true time at which the client sent the write. */
  readonly beganMs: number;
  /** The true time of the acknowledgement; Infinity if the client never received one. */
  acknowledgedMs: number;
}

/** A restore by time may omit writes that were acknowledged this shortly before that time. */
export const PRECISION_MS = 1000;

export class Timeline {
  /** Backup histories that this timeline must not continue, because it left them by `--force-new-cluster`. */
  readonly abandoned: Set<string>;
  readonly #points: Point[];
  #newest: Point;

  private constructor(earlier: readonly Point[], newest: Point, abandoned: Set<string>) {
    this.#points = [...earlier, newest];
    this.#newest = newest;
    this.abandoned = abandoned;
  }

  static startingWith(state: State, nowMs: number): Timeline {
    return new Timeline([], { state, entry: 0, beganMs: nowMs, acknowledgedMs: nowMs }, new Set());
  }

  get newest(): Point {
    return this.#newest;
  }

  get points(): readonly Point[] {
    return this.#points;
  }

  /** A branch that has the same past, and that later writes to this timeline do not change. */
  fork(abandoned: Iterable<string> = []): Timeline {
    const all = new Set([...this.abandoned, ...abandoned]);
    return new Timeline(this.#points.slice(0, -1), this.#newest, all);
  }

  append(write: Write, entry: number, beganMs: number): Point {
    const state = applyWrite(this.#newest.state, write);
    this.#newest = { state, entry, beganMs, acknowledgedMs: Infinity };
    this.#points.push(this.#newest);
    return this.#newest;
  }

  /** The state after the log was applied up to `entry`. */
  at(entry: number): Point {
    const point = this.#points.findLast((each) => each.entry <= entry);
    if (point === undefined) throw new RangeError(`${entry} is not an index of a log`);
    return point;
  }

  /** Whether `point` has every write acknowledged more than a second before `timeMs`, and none that began after it. */
  isStateOf(point: Point, timeMs: number): boolean {
    const position = this.#points.indexOf(point);
    if (position < 0 || point.beganMs > timeMs) return false;
    const omitted = this.#points.slice(position + 1);
    return omitted.every(({ acknowledgedMs }) => acknowledgedMs >= timeMs - PRECISION_MS);
  }
}
