/** Compares the log entries that backup files name with the entries that this member has applied. */
import type { BackupSource } from '@kv/member';
import type { Entry } from '@kv/raft';
import { crc32c } from '@kv/wire/crc32c';
import { bisect } from './bisect.js';
import type { EntryId } from './file-name.js';

/**
 * How an entry compares with the member's own entry at the same index. `ahead` means that the member has not applied
 * that index yet. `unknown` means that its log no longer reaches back that far, or that a checksum is missing.
 */
export type Relation = 'same' | 'different' | 'ahead' | 'unknown';

/**
 * The search backwards for an entry with data gives up after this many empty entries. Each election adds one empty
 * entry to the log.
 */
const EMPTY_ENTRIES_MAX = 64;
const REMEMBERED_MAX = 16;

/** Returns the CRC-32C of an entry's data, which is 0 for an empty entry. */
export const checksumOf = ({ data }: Entry): number => crc32c(data, 0, data.length);

export class OwnLog {
  readonly #source: Pick<BackupSource, 'entries' | 'termOf' | 'position'>;
  /**
   * Applied entries that backup files name, kept so that they can be compared after the log is compacted. The most
   * recently used one is last.
   */
  #remembered: readonly EntryId[] = [];
  /**
   * The newest applied log entry that a periodic time sample has seen. On an idle cluster, the next backup file will
   * name this entry.
   */
  #newest: EntryId | undefined;

  constructor(source: Pick<BackupSource, 'entries' | 'termOf' | 'position'>) {
    this.#source = source;
  }

  /**
   * The applied log entries to save in `backup-lineage.json`, so that the member can still compare them with the backup
   * after a restart.
   */
  get remembered(): readonly EntryId[] {
    const newest = this.#newest;
    const isListed = this.#remembered.some(({ index }) => index === newest?.index);
    return newest === undefined || isListed ? this.#remembered : [...this.#remembered, newest];
  }

  remember({ index, term, checksum }: EntryId): void {
    const known = this.#remembered.find((entry) => entry.index === index);
    const others = this.#remembered.filter((entry) => entry !== known);
    this.#remembered = [...others, known ?? { index, term, checksum }].slice(-REMEMBERED_MAX);
  }

  /**
   * Returns the id of the newest applied entry. It is called right after a quorum has confirmed that the member is up
   * to date. Any remembered entry with a higher index must therefore date from before the member's disk was rolled
   * back, and is forgotten.
   */
  confirmed({ index, term }: Pick<EntryId, 'index' | 'term'>): EntryId {
    if (this.#newest?.index === index) return this.#newest;
    this.#remembered = this.#remembered.filter((entry) => entry.index <= index);
    this.#newest = { index, term, checksum: this.checksumAt(index) };
    return this.#newest;
  }

  /** Returns the checksum of the newest entry with data at or before this index, or 0 if it is unknown. */
  checksumAt(index: number): number {
    for (let at = index; at > 0 && at > index - EMPTY_ENTRIES_MAX; at--) {
      const [entry] = this.#source.entries(at, at, 1) ?? [];
      if (entry === undefined)
        return this.#recall(at)?.checksum ?? this.#recall(index)?.checksum ?? 0;
      if (entry.data.length > 0) return checksumOf(entry);
    }
    return 0;
  }

  /**
   * Compares an entry with the member's own. An equal index and term prove nothing, because clusters with equal flags
   * go through the same terms; only an equal checksum does.
   */
  relationTo({ index, term, checksum }: EntryId): Relation {
    if (index > this.#source.position().index) return 'ahead';
    const ownTerm = this.termAt(index);
    if (ownTerm === undefined) return 'unknown';
    if (ownTerm !== term) return 'different';
    const own = this.checksumAt(index);
    if (own === 0 || checksum === 0) return 'unknown';
    return own === checksum ? 'same' : 'different';
  }

  /** The lowest and the highest index for which `relationTo` can return `same`. */
  get comparable(): { readonly from: number; readonly to: number } {
    const to = this.#source.position().index;
    const first = 1 + bisect(to, (n) => this.#source.termOf(n + 1) === undefined);
    return { from: Math.min(first, ...this.remembered.map(({ index }) => index)), to };
  }

  termAt(index: number): number | undefined {
    return this.#source.termOf(index) ?? this.#recall(index)?.term;
  }

  /** Whether the member's log still has every applied entry after this index. */
  hasAllAfter(index: number): boolean {
    const next = index + 1;
    return (
      index === this.#source.position().index || this.#source.entries(next, next, 1) !== undefined
    );
  }

  #recall(index: number): EntryId | undefined {
    return this.remembered.find((entry) => entry.index === index);
  }
}
