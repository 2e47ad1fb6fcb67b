/**
 * An outline of a member's committed log: where each term begins, and a checksum of its first request. It outlives the entries, which are
 * discarded after a snapshot, so two members can still tell whether their committed logs conflict. In correct Raft they never do.
 */
import type { Entry } from '@kv/raft';
import { crc32c } from '@kv/wire/crc32c';

/** A term has one or two marks, so the history reaches back through at least 256 terms. */
const MARKS_MAX = 512;

export interface Position {
  readonly index: number;
  readonly term: number;
}

/**
 * All entries from one mark up to the next have the mark's term. The checksum is needed because members that were rolled back may use a
 * term for a second time, and may even begin it at the same index.
 */
interface Mark extends Position {
  readonly checksum?: number;
}

export class CommitHistory {
  #marks: Mark[] = [];
  #end = 0;
  #version = 0;

  /** Returns an empty history if the text is not a result of `encode`. */
  static decode(text: string): CommitHistory {
    const history = new CommitHistory();
    const parts = text.split(' ');
    if (parts.length > MARKS_MAX + 1) return history;
    for (const part of parts) {
      const [, index, term, checksum] = /^(\d{1,15})-(\d{1,15})(?:-(\d{1,10}))?$/.exec(part) ?? [];
      const mark = { index: Number(index), term: Number(term) };
      if (!(mark.index >= history.#end && mark.term >= history.last.term))
        return new CommitHistory();
      if (checksum !== undefined) history.#marks.push({ ...mark, checksum: Number(checksum) });
      else if (mark.term > history.last.term) history.#marks.push(mark);
      history.#end = mark.index;
    }
    return history;
  }

  /** The last committed entry, or index 0 and term 0. */
  get last(): Position {
    return { index: this.#end, term: this.#marks.at(-1)?.term ?? 0 };
  }

  /** Changes whenever the marks do. */
  get version(): number {
    return this.#version;
  }

  /** Encodes the newest marks and the last entry. Other releases read this text, so its form must not change. */
  encode(marksMax: number = MARKS_MAX): string {
    const marks: readonly Mark[] = [...this.#marks.slice(-marksMax), this.last];
    return marks
      .map(({ index, term, checksum }) =>
        [index, term, ...(checksum === undefined ? [] : [checksum])].join('-'),
      )
      .join(' ');
  }

  /** Adds consecutive committed entries. Those that the history has already are skipped. */
  append(entries: readonly Entry[]): void {
    for (const { index, term, type, data } of entries) {
      if (index <= this.#end) continue;
      const newest = this.#marks.at(-1);
      const isNewTerm = term !== newest?.term;
      // After a gap it is unknown where the term began.
      if (isNewTerm && index > this.#end + 1) this.#marks = [];
      // The founders each write their own first entries, so only requests are sure to have equal bytes.
      if ((isNewTerm || newest.checksum === undefined) && type === 'normal' && data.length > 0) {
        this.#mark({ index, term, checksum: crc32c(data) >>> 0 });
      } else if (isNewTerm) this.#mark({ index, term });
      this.#end = index;
    }
  }

  /** Makes the history end at a snapshot. It takes over the marks of `earlier`, provided that they lead up to the snapshot. */
  restart({ index, term }: Position, earlier: CommitHistory): void {
    const marks = earlier.#marks.filter((mark) => mark.index <= index);
    const fallback = index === 0 ? [] : [{ index, term }];
    this.#marks = marks.at(-1)?.term === term ? marks : fallback;
    this.#end = index;
    this.#version++;
  }

  /** Returns undefined where the history does not reach. */
  termAt(index: number): number | undefined {
    if (index > this.#end) return undefined;
    return this.#marks.findLast((mark) => mark.index <= index)?.term;
  }

  /** Whether a log with this entry cannot contain these committed entries. Terms never fall along a log, which decides beyond both ends. */
  contradicts({ index, term }: Position): boolean {
    const [first] = this.#marks;
    if (first === undefined) return false;
    if (index > this.#end) return term < this.last.term;
    return index < first.index ? term > first.term : term !== this.termAt(index);
  }

  /** Returns the lowest index that shows the two logs to conflict, or undefined if none does. They may have parted before that index. */
  findConflict(other: CommitHistory): number | undefined {
    const indexes = [...this.#conflictsIn(other), ...other.#conflictsIn(this)];
    return indexes.length === 0 ? undefined : Math.min(...indexes);
  }

  #conflictsIn(other: CommitHistory): readonly number[] {
    const checksums = new Map(this.#marks.map(({ index, checksum }) => [index, checksum]));
    const isOtherRequest = ({ index, checksum }: Mark): boolean =>
      checksum !== undefined && (checksums.get(index) ?? checksum) !== checksum;
    return [...other.#marks, other.last]
      .filter((mark) => this.contradicts(mark) || isOtherRequest(mark))
      .map(({ index }) => index);
  }

  #mark(mark: Mark): void {
    this.#marks.push(mark);
    if (this.#marks.length > MARKS_MAX) this.#marks.shift();
    this.#version++;
  }
}
