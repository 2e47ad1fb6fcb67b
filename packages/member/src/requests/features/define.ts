/** The functions with which a module declares a feature and its log entries. */
import { featureSetFormat, isTableName } from '@kv/mvcc/internal';
import { invariant } from '@kv/wire';
import type { Command } from '../command.js';
import { decodeNumber } from '../feature-codec.js';
import type { Feature, FeatureEntry, FeatureField, SwitchableFeature } from '../feature.js';

export interface Decoders {
  /** The decoder of each of the feature's log entries, by field number. A member without the feature exits at such an entry. */
  readonly decoders: ReadonlyMap<number, (request: Buffer) => Command | undefined>;
}

/** The lowest field number of `InternalRaftRequest` that a feature may use. Lower numbers are left to etcd. */
const FIRST_OWN_FIELD = 20_000;
/** The highest field number that protobuf allows. */
const LAST_FIELD: number = 2 ** 29 - 1;

export interface FeatureDeclaration extends Pick<
  SwitchableFeature,
  | 'name'
  | 'release'
  | 'flag'
  | 'isWanted'
  | 'needsPeers'
  | 'extension'
  | 'tables'
  | 'tablesNotRestored'
  | 'turnOff'
> {
  /** An unused field number, from 20,000 up, for the log entry that turns the feature on. */
  readonly turnOnField: number;
  readonly entries: readonly FeatureEntry[];
  /** The decoders of entries that need more than tables, by field number. Each has a command and a case in `state/applier.ts`. */
  readonly commands?: ReadonlyMap<FeatureField, (request: Buffer) => Command>;
  /**
   * Set only for a feature that was released before stores recorded their set of features. It gives the data format
   * from which the feature's use is inferred.
   */
  readonly legacy?: Pick<Feature, 'storeFormat' | 'isImpliedBy'>;
}

/** Declares one kind of log entry. `field` is an unused field number from 20,000 up. It is written to the log, so it must never change. */
export function defineEntry<Request>(
  entry: Omit<FeatureEntry<Request>, 'field'> & { readonly field: number },
): FeatureEntry<Request> {
  return { ...entry, field: featureField(entry.field) };
}

/**
 * Declares a feature that etcd lacks. The feature needs no data format of its own: the store records its set of
 * features, and older releases refuse a store with a feature that they do not know.
 */
export function defineFeature({
  entries,
  commands,
  legacy,
  ...declared
}: FeatureDeclaration): SwitchableFeature & Decoders {
  const { name, tables } = declared;
  // Members announce their features in a comma-separated HTTP header, and operators type the names.
  invariant(
    /^[a-z0-9-]+$/.test(name),
    'the name of a feature has only lower-case letters, digits and hyphens',
    { name },
  );
  invariant(
    tables.every(isTableName),
    'the name of a table is `table/` followed by lower-case letters, digits and hyphens',
    { name, tables: tables.join(' ') },
  );
  const decoders = new Map<number, (request: Buffer) => Command>(commands);
  const feature: SwitchableFeature & Decoders = {
    ...declared,
    turnOnField: featureField(declared.turnOnField),
    storeFormat: legacy?.storeFormat ?? featureSetFormat,
    isImpliedBy: legacy?.isImpliedBy ?? (() => false),
    isInEtcd: false,
    decoders,
  };
  decoders.set(feature.turnOnField, (bytes) => ({
    type: 'featureOn',
    feature,
    format: decodeNumber(bytes),
  }));
  for (const entry of entries) {
    invariant(!decoders.has(entry.field), 'each entry has a field number of its own', {
      name,
      field: entry.field,
    });
    decoders.set(entry.field, (bytes) => ({
      type: 'featureEntry',
      feature,
      entry,
      request: entry.decode(bytes),
    }));
  }
  return feature;
}

export function featureField(field: number): FeatureField {
  invariant(field >= FIRST_OWN_FIELD, 'our log entries use none of the field numbers of etcd', {
    field,
  });
  invariant(
    Number.isInteger(field) && field <= LAST_FIELD,
    'a field number is an integer below 2^29',
    { field },
  );
  return field as FeatureField;
}
