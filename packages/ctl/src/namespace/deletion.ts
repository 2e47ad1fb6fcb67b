/** Finds the last revision of a backup before the deletion of a namespace began. */
import { isBeingDeleted, objectOf, Refusal } from './objects.js';
import { NAMESPACES } from './paths.js';

/** The history of the Namespace object that one state of a backup holds. It goes back to the last compaction. */
export interface Window {
  /** The oldest revision of the whole backup. */
  readonly first: bigint;
  readonly from: bigint;
  readonly to: bigint;
  /** Newest first. Each was the current version from the revision `from` up to and including `to`. */
  readonly versions: readonly Readonly<{ from: bigint; to: bigint; value: string }>[];
}

/** Reads the state at a revision, or else at the point that the user gave. */
export type ReadWindow = (revision?: bigint) => Promise<Window>;

/**
 * Returns the refusal for a point at which the namespace is missing or terminating. A snapshot has only one window. In a continuous backup,
 * each window costs a replay, so the search doubles its distance until it finds the namespace, and then bisects.
 */
export async function refusalOfPoint(namespace: string, read: ReadWindow): Promise<Refusal> {
  const isTerminating = ({ value }: { readonly value: string }): boolean => {
    const object = objectOf(`${NAMESPACES}/${namespace}`, value, 0n);
    return object !== undefined && isBeingDeleted(object);
  };
  let window = await read();
  const { first, to: start } = window;
  const problem =
    window.versions[0]?.to === start
      ? `the namespace ${namespace} was already being deleted at revision ${start} of the backup, so objects may be missing`
      : `the namespace ${namespace} does not exist at revision ${start} of the backup`;
  // The namespace was intact at `low`, and missing or terminating at `high`.
  let low: bigint | undefined;
  let high = start + 1n;
  let hasSkipped = false;
  for (;;) {
    const intact = window.versions.find((version) => !isTerminating(version));
    const oldest = window.versions.at(-1);
    if (intact === undefined)
      high = oldest && oldest.from < window.from ? oldest.from : window.from;
    else low = intact.to;
    if (low !== undefined && (high - low <= 1n || (intact && intact.to < window.to))) {
      return new Refusal(
        `${problem}. Give --to ${low}, the last revision before its deletion began`,
      );
    }
    if (low === undefined && high <= first) break;
    // A terminating version shows that the deletion began shortly before.
    const skip = oldest === undefined && window.to < start ? start - high : 0n;
    const next = low === undefined ? high - 1n - skip : (low + high) / 2n;
    hasSkipped ||= skip > 0n;
    window = await read(next < first ? first : next);
  }
  return new Refusal(
    hasSkipped
      ? `${problem}, nor at the revisions that were sampled back to ${first}. If its name is right and it existed only briefly, give --to a revision or time at which it existed`
      : `${problem}. The backup begins at revision ${first}, and does not reach back to a revision at which the namespace was intact. If its name is right, use an older backup`,
  );
}
