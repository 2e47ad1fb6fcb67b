/**
 * Decides which backup history belongs to this member. (A backup history is one sequence of Raft log entries in the
 * backup, like a timeline in PostgreSQL.) The cluster id cannot tell, because two clusters with the same flags have the
 * same id. The proof is instead that the member has applied exactly the log entries that the history ends with. A
 * member without that proof begins a new history, so it never adds to, hides or expires the backup of another store.
 */
import { errorOf, type Logger } from '@kv/base';
import type { EntryId, Moment } from './file-name.js';
import type { BackupHistory, Origin } from './history.js';
import type { Lineage, LineageStore, PendingFork } from './lineage.js';
import type { Listing } from './listing/listing.js';
import type { OwnLog } from './own-log.js';

/**
 * How many of a backup history's newest files are compared with the member's log. If a second cluster writes into the
 * same history, its files are among the newest.
 */
const NEWEST_FILES_CHECKED = 16;

export class Ancestry {
  readonly #log: OwnLog;
  readonly #store: LineageStore;
  readonly #logger: Logger;
  #fork: PendingFork | undefined;
  #forcedAt: Lineage['forcedAt'];
  #saved = '';
  #saving: Promise<void>;
  #hasWarned = false;

  /** `isForced` is true if the member was started with `--force-new-cluster`. */
  constructor(log: OwnLog, store: LineageStore, logger: Logger, isForced: boolean) {
    this.#log = log;
    this.#store = store;
    this.#logger = logger;
    this.#saving = store.read().then((lineage) => {
      for (const entry of lineage.entries) log.remember(entry);
      this.#saved = JSON.stringify(lineage);
      const isRestored = lineage.fork?.cause === 'restore';
      this.#fork = isForced && !isRestored ? { cause: 'force-new-cluster' } : lineage.fork;
      this.#forcedAt = isForced ? 'pending' : lineage.forcedAt;
    });
  }

  /**
   * Writes the lineage file (the member's record of which backup history is its own) if its contents have changed. The
   * first call also waits until that file has been read. Never rejects.
   */
  save(): Promise<void> {
    this.#saving = this.#saving.then(async () => {
      const lineage = { entries: this.#log.remembered, fork: this.#fork, forcedAt: this.#forcedAt };
      const text = JSON.stringify(lineage);
      if (text === this.#saved) return;
      try {
        await this.#store.write(lineage);
        this.#saved = text;
      } catch (error) {
        if (this.#hasWarned) return;
        this.#hasWarned = true;
        const message = 'cannot record the backup history of this member in its data directory';
        this.#logger.log('warn', message, { error: errorOf(error) });
      }
    });
    return this.#saving;
  }

  /**
   * Records that this log entry was the newest when a quorum confirmed the leader. After `--force-new-cluster`, the
   * first confirmed entry has a term that the former cluster does not share, so its index is remembered as the point
   * where the two clusters diverge.
   */
  confirmed({ index }: EntryId): void {
    if (this.#forcedAt === 'pending') this.#forcedAt = index;
  }

  /** Whether the member's data was restored from encrypted files, and has not been backed up since. */
  get isRestoredFromEncrypted(): boolean {
    return this.#fork?.parent?.wasEncrypted === true;
  }

  /** Marks a backup history that must not be continued, because restoring it gave other data than the member has. */
  reject({ id }: BackupHistory): void {
    this.#fork = { cause: 'verification', rejected: id };
  }

  /** Whether this member has applied every log entry of the backup history. */
  descendsFrom({ files, end }: BackupHistory): boolean {
    if (end === undefined || this.#log.termAt(end.index) !== end.term) return false;
    const newest = files.slice(-NEWEST_FILES_CHECKED);
    const relations = newest.map((file) => this.#log.relationTo(file));
    if (relations.includes('different') || relations.includes('ahead')) return false;
    // A legacy history has no checksum for the empty entry of a new leader. So compare the member's log with the
    // newest backup file that does have a checksum.
    const proof = newest.findLast(({ checksum }) => checksum !== 0);
    return proof !== undefined && this.#log.relationTo(proof) === 'same';
  }

  /**
   * Returns the backup history that this member's log continues. If there are several, it is the one with the highest
   * index. A leader cannot add to a legacy history, so it prefers a history that it can write, even if a
   * leader of that release has written further during a rolling upgrade.
   */
  ownHistory(histories: readonly BackupHistory[], isLeader: boolean): BackupHistory | undefined {
    const fork = this.#fork;
    const from = this.#forcedAt === 'pending' ? Infinity : (this.#forcedAt ?? 0);
    const ancestors = histories
      .filter(({ id, end }) => id !== fork?.rejected && (end?.index ?? 0) >= from)
      .filter((history) => this.descendsFrom(history))
      .sort((a, b) => (a.end?.index ?? 0) - (b.end?.index ?? 0));
    const furthest = ancestors.at(-1);
    const writable = ancestors.findLast(({ isLegacy }) => !isLegacy);
    for (const history of [writable, furthest]) {
      if (history?.end !== undefined) this.#log.remember(history.end);
    }
    const own = isLeader ? (writable ?? furthest) : furthest;
    if (own === undefined) return undefined;
    this.#fork = undefined;
    // A member that joined after `--force-new-cluster` has no record of that event. It learns of it from the backup
    // history's origin note, which says why that history began.
    const { origin } = own;
    if (origin?.cause === 'force-new-cluster' && origin.parent !== undefined) {
      this.#forcedAt = Math.max(from, origin.parent.at.index + 1);
    }
    return own;
  }

  /**
   * Returns the origin to record for a backup history that begins now: why it begins, and from which history and entry
   * it forks.
   */
  async originAmong(listing: Listing, nowMs: number): Promise<Origin> {
    const fork = this.#fork;
    if (fork?.cause === 'restore') {
      const { cause, parent } = fork;
      if (parent === undefined) return { cause, parent };
      const { history: id, ...point } = parent;
      return { cause, parent: { id, at: { ...point, checksum: 0, timeMs: nowMs } } };
    }
    let shared: { readonly history: BackupHistory; readonly at: Moment } | undefined;
    for (const history of listing.histories) {
      const at = await listing.findLast(
        history,
        this.#log.comparable,
        (file) => this.#log.relationTo(file) === 'same',
      );
      if (at !== undefined && at.index >= (shared?.at.index ?? 0)) shared = { history, at };
    }
    if (shared === undefined) return { cause: fork?.cause ?? 'new', parent: undefined };
    const { history, at } = shared;
    const isUpgrade = history.isLegacy && this.descendsFrom(history);
    return {
      cause: fork?.cause ?? (isUpgrade ? 'upgrade' : 'log'),
      parent: { id: history.id, at },
    };
  }
}
