/**
 * The stored set of features: one row of the bucket `meta`, in JSON. A store has it from data format 4 on. In older formats the
 * features follow from the format number.
 *
 * The row is in one of etcd's buckets because etcd keeps rows that it does not know. A feature therefore stays disabled when the store
 * passes through a backup or through a member of etcd.
 */
import { utf8Decoder, utf8Encoder } from '@kv/wire';
import { corruptError } from '../errors.js';

export interface FeatureSet {
  /** Names of the features that are in use and that etcd lacks. */
  readonly enabled: readonly string[];
  /** Names of the features that an operator has turned off. No flag turns them on. */
  readonly disabled: readonly string[];
  /**
   * Every member must still discard its Raft log up to at least this index, to finish a change of the enabled features.
   * It is 0 when all have done so.
   */
  readonly purgeIndex: number;
}

/** The key of the row in the bucket `meta` that holds the set of features. */
export const featureSetKey: Uint8Array = utf8Encoder.encode('kvFeatures');

/**
 * Encodes the set of features as the value of its row in the bucket `meta`. Equal sets give equal bytes, because the
 * row counts towards the hash of the store.
 */
export function encodeFeatureSet({ enabled, disabled, purgeIndex }: FeatureSet): Uint8Array {
  const sorted = { enabled: enabled.toSorted(), disabled: disabled.toSorted(), purgeIndex };
  return utf8Encoder.encode(JSON.stringify(sorted));
}

/**
 * Reads the set of features from its row. Throws MvccError `corrupt` if the row is missing or malformed. `where` names
 * the store in that error.
 */
export function decodeFeatureSet(row: Uint8Array | undefined, where: string): FeatureSet {
  const { enabled, disabled, purgeIndex } = fieldsOf(row);
  const isIndex = typeof purgeIndex === 'number' && Number.isSafeInteger(purgeIndex);
  if (isNames(enabled) && isNames(disabled) && isIndex && purgeIndex >= 0) {
    return { enabled, disabled, purgeIndex };
  }
  throw corruptError(where, 'its set of features is missing or malformed');
}

function fieldsOf(row: Uint8Array | undefined): Readonly<Record<string, unknown>> {
  if (row === undefined) return {};
  try {
    const parsed: unknown = JSON.parse(utf8Decoder.decode(row));
    return typeof parsed === 'object' ? { ...parsed } : {};
  } catch {
    return {};
  }
}

function isNames(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((name) => typeof name === 'string');
}
