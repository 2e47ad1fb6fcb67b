/** Decides which set of features a store gets when it is made from a database in etcd's format. */
import { decodeFeatureSet, encodeFeatureSet, type FeatureSet } from '@kv/mvcc/internal';

/** The only feature whose data are not in replicated tables, and therefore not in a backup. */
const REVISION_TIMES = 'revision-times';

/**
 * Returns the row for the new store, or undefined if it needs none. A feature that the operator has disabled stays disabled. A feature
 * stays enabled only if its data come along, which `keepsTables` says. The purge index is dropped, because the database comes without
 * the log that the index refers to: etcd's own restore keeps the row, but numbers the entries anew.
 *
 * A new cluster with an empty set needs no row, so older releases can open its stores. A member of a running cluster keeps the row,
 * because the other members have it too.
 */
export function importedFeatures(
  row: Uint8Array | undefined,
  isNewCluster: boolean,
  where: string,
  keepsTables = false,
  omitted: readonly string[] = [],
): Uint8Array | undefined {
  if (row === undefined) return undefined;
  const stored = decodeFeatureSet(row, where);
  const set: FeatureSet = {
    enabled: keepsTables
      ? stored.enabled.filter((name) => name !== REVISION_TIMES && !omitted.includes(name))
      : [],
    disabled: stored.disabled,
    purgeIndex: 0,
  };
  const isEmpty = set.enabled.length === 0 && set.disabled.length === 0;
  return isNewCluster && isEmpty ? undefined : encodeFeatureSet(set);
}
