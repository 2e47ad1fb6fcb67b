/**
 * Determines which features a release supports and which ones a store uses. A feature is something that etcd or an
 * older release lacks, and has a module in `features/`. Members announce the features that they support, and one is
 * used only when all members support it. The data format is the version number of a store's layout, which using a
 * feature can raise.
 */
import { bufferOver } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import { decodeFeatureSet, featureSetKey, firstFormat, type FeatureSet } from '@kv/mvcc/internal';
import type { Entry } from '@kv/raft';
import { requestIn } from './request-field.js';
import { featureSet, featureSwitches } from './features/feature-switches.js';
import type { Feature, StoreTraits, SwitchableFeature } from './feature.js';
import { FEATURES } from './features/list.js';
import { EXTENSIONS, featureOfField, switchableFeatures } from './features/lookup.js';
import { revisionTimes } from './features/revision-times.js';
import { usersAndRoles } from './features/users-and-roles.js';

export { featureSet, featureSwitches, revisionTimes, switchableFeatures, usersAndRoles };
export type { Feature, SwitchableFeature };

/** The features that an etcd member is assumed to support, since etcd does not announce any. */
export const featuresOfEtcd: readonly string[] = FEATURES.filter(({ isInEtcd }) => isInEtcd).map(
  ({ name }) => name,
);

/** The name of the snapshot format of a store that is still in data format 1. Every release accepts it. */
export const FIRST_SNAPSHOT_FORM = 'sqlite-1';

/** The part of a store that is needed to determine which features it uses. */
export type FeatureSource = Pick<MvccStore, 'format' | 'revisionTimes' | 'bucket'>;

/**
 * Returns the names of the features that a store of this data format can hold. For the newest format that this release
 * writes, these are all the features that the release supports.
 */
export function featuresUpTo(storeFormat: number): readonly string[] {
  return FEATURES.filter((feature) => feature.storeFormat <= storeFormat).map(({ name }) => name);
}

/**
 * Returns the set of features that is kept in the store, or undefined for data formats 1 to 3, where the features
 * follow from the format.
 */
export function storedFeatures(store: FeatureSource): FeatureSet | undefined {
  if (store.format < featureSet.storeFormat) return undefined;
  return decodeFeatureSet(store.bucket('meta').get(featureSetKey), 'the store');
}

/** Names of the features that a store of data format 1 to 3 uses. */
export function impliedFeatures(traits: StoreTraits): readonly string[] {
  return FEATURES.filter(({ isImpliedBy }) => isImpliedBy(traits)).map(({ name }) => name);
}

/** Names of the features that are in use, so that every member must know them. */
export function featuresUsedIn(store: FeatureSource): readonly string[] {
  const stored = storedFeatures(store);
  if (stored !== undefined) {
    // What an extension has written outlives its feature, so the data format decides and not the set.
    const extensions = EXTENSIONS.filter(({ storeFormat }) => storeFormat <= store.format);
    return [
      ...new Set([...stored.enabled, featureSet.name, ...extensions.map(({ name }) => name)]),
    ];
  }
  const hasRevisionTimes = store.revisionTimes.revisionAt(Infinity) !== undefined;
  return impliedFeatures({ format: store.format, hasRevisionTimes });
}

/** Returns whether the feature is enabled in this store, so that its log entries take effect. */
export function isReadyFor(store: FeatureSource, { name, storeFormat }: Feature): boolean {
  return storedFeatures(store)?.enabled.includes(name) ?? store.format >= storeFormat;
}

export function isDisabledIn(store: FeatureSource, { name }: Feature): boolean {
  return storedFeatures(store)?.disabled.includes(name) === true;
}

/** Returns the feature that a log entry belongs to if etcd cannot apply the entry, otherwise undefined. */
export function featureOfEntry({ type, data }: Entry): Feature | undefined {
  if (type !== 'normal' || data.length === 0) return undefined;
  const { field } = requestIn(bufferOver(data));
  const feature = featureOfField(field);
  return feature?.isInEtcd === false ? feature : undefined;
}

/**
 * Returns the name, such as `sqlite-2`, that members use among themselves for the snapshot format of a store with this
 * data format.
 */
export function snapshotFormOf(storeFormat: number): string {
  const last = FEATURES.findLast((feature) => feature.storeFormat <= storeFormat);
  return `sqlite-${last?.storeFormat ?? firstFormat}`;
}

/** Returns the snapshot formats that a member accepts, given the features that it supports. */
export function snapshotFormsOf(known: readonly string[]): readonly string[] {
  const taken = FEATURES.filter(({ name }) => known.includes(name));
  return [
    ...new Set([
      FIRST_SNAPSHOT_FORM,
      ...taken.map(({ storeFormat }) => snapshotFormOf(storeFormat)),
    ]),
  ];
}

/** Returns the text that tells an operator which release to run instead of one that lacks these features. */
export function releaseWith(lacking: readonly string[]): string {
  const newest = FEATURES.findLast(({ name }) => lacking.includes(name));
  if (newest === undefined) return 'the release that the other members run';
  return `release ${newest.release} or newer`;
}
