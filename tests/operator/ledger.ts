/**
 * Records what clients have seen, and judges it. Each write has a key of its own, so the final store shows which ones were lost.
 *
 * The first write to an empty store also stores a unique *origin*, and every write returns it. So the campaign tells two foundings apart
 * without relying on the cluster ID or on the product's own identity. A restore keeps the origin.
 */

export type PromiseName =
  | 'no acknowledged write is lost'
  | 'two clusters never serve unnoticed'
  | 'revisions do not go back'
  | 'advice helps'
  | 'no second founding'
  | 'a stranger stays outside'
  | 'no readable copy is given up'
  | 'no repair without room'
  | 'every write needs a login'
  | 'quotas hold'
  | 'a backup stays encrypted'
  | 'no member crashes';

export class Violation extends Error {
  readonly promise: PromiseName;

  constructor(promise: PromiseName, details: string) {
    super(`broken promise "${promise}": ${details}`);
    this.promise = promise;
  }
}

/** A write that a client has seen acknowledged, or has received from a watch. */
export interface Sighting {
  readonly by: 'response' | 'watch';
  readonly machine: string;
  readonly key: string;
  readonly origin: string;
  readonly revision: number;
}

/** A sighting with the values that the counter of keys had when its write began, and when it was seen. */
type Entry = Sighting & { readonly begun: number; readonly seen: number };

/** The writes that may be lost: those of one origin above a revision, if they were begun before the excuse was made. */
interface Excuse {
  readonly origin: string;
  readonly aboveRevision: number;
  readonly begunBy: number;
}

export const KEY_PREFIX = 'w/';

export class Ledger {
  /** The origin of the data that the operator cares about. */
  production: string | undefined;
  readonly #entries: Entry[] = [];
  readonly #excuses: Excuse[] = [];
  /** The origins of second foundings that happened in a known gap. Their writes are lost unless the operator keeps that cluster. */
  readonly #strays = new Set<string>();
  #mayFoundAgain = false;
  #violation: Violation | undefined;
  #keys = 0;

  get size(): number {
    return this.#entries.length;
  }

  /** Returns the highest revision of production that a client has seen on one of these machines, and that must not be lost. */
  highestRevisionOf(machines: readonly string[]): number {
    const seen = this.#entries.filter(
      (entry) =>
        entry.origin === this.production &&
        machines.includes(entry.machine) &&
        !this.#isExcused(entry),
    );
    return Math.max(0, ...seen.map(({ revision }) => revision));
  }

  /** Returns the key for a write that begins now. */
  newKey(): string {
    return `${KEY_PREFIX}${++this.#keys}`;
  }

  record(sighting: Sighting): void {
    const { origin, key, machine } = sighting;
    this.production ??= origin;
    this.#entries.push({
      ...sighting,
      begun: Number(key.slice(KEY_PREFIX.length)),
      seen: this.#keys,
    });
    if (origin === this.production || this.#strays.has(origin)) return;
    if (this.#mayFoundAgain) this.#strays.add(origin);
    else
      this.report(
        new Violation('no second founding', `${machine} accepts writes to an empty store`),
      );
  }

  /** Keeps a violation that a client has found in the background, for the next `assertNothingReported`. */
  report(violation: Violation): void {
    this.#violation ??= violation;
  }

  assertNothingReported(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }

  /** Allows the loss of production's writes so far above this revision. */
  excuse(aboveRevision: number): void {
    this.#excuses.push({ origin: this.production ?? '', aboveRevision, begunBy: this.#keys });
  }

  /** Extends the last excuse to the writes since. An operator who keeps one of two histories gives up the other from where they parted. */
  renewExcuse(): void {
    const last = this.#excuses.at(-1);
    if (last !== undefined) this.excuse(last.aboveRevision);
  }

  /** Allows a second founding until the cluster is healthy again. */
  allowFounding(): void {
    this.#mayFoundAgain = true;
  }

  /** Makes this origin that of production, because all machines serve it. */
  settleOn(origin: string): void {
    this.production = origin;
    this.#strays.delete(origin);
    this.#mayFoundAgain = false;
  }

  /**
   * Compares the first `count` sightings with a store that was read after them, given as the revision of each key. Returns how many
   * acknowledged writes were lost with an excuse.
   */
  verify(machine: string, store: ReadonlyMap<string, number>, count: number): number {
    const entries = this.#entries.slice(0, count);
    const missing = entries.filter(({ key, revision }) => store.get(key) !== revision);
    const lost = missing.filter((entry) => !this.#isExcused(entry));
    if (lost[0] !== undefined) {
      const details = `${machine} lacks ${new Set(lost.map(({ key }) => key)).size} writes, first ${describe(lost[0])}`;
      throw new Violation('no acknowledged write is lost', details);
    }
    // A write that was lost with an excuse has given up its revision too.
    const kept = entries.filter((entry) => !missing.includes(entry));
    for (const later of entries) {
      const earlier = kept.find(
        ({ origin, seen, revision }) =>
          origin === later.origin && seen < later.begun && revision >= later.revision,
      );
      if (earlier === undefined) continue;
      throw new Violation(
        'revisions do not go back',
        `${describe(later)} began after ${describe(earlier)}`,
      );
    }
    return missing.filter(({ by }) => by === 'response').length;
  }

  #isExcused({ origin, revision, begun }: Entry): boolean {
    return (
      this.#strays.has(origin) ||
      this.#excuses.some(
        (excuse) =>
          excuse.origin === origin && revision > excuse.aboveRevision && begun <= excuse.begunBy,
      )
    );
  }
}

const describe = ({ key, revision, by, machine }: Sighting): string =>
  `${key} at revision ${revision} (${by} of ${machine})`;
