/**
 * The ability to turn features off is itself something that older releases lack. It counts as two features, because its two parts
 * exclude different members for different lengths of time.
 */
import { featureSetFormat, releaseOf } from '@kv/mvcc/internal';
import { decodeFeatureSwitch } from '../feature-codec.js';
import { featureField, type Decoders } from './define.js';
import type { Feature, FeatureField } from '../feature.js';

/** The field number of the log entry that disables a feature or allows it again. */
export const FEATURE_SWITCH_FIELD: FeatureField = featureField(20_002);

/**
 * The ability to read the set of enabled and disabled features, which a store keeps for good once it has one. A member
 * of ours without this ability would turn a disabled feature on again, so it is refused. etcd preserves the row
 * that holds the set and never turns one of our features on, so its members are accepted.
 */
export const featureSet: Feature & Decoders = {
  name: 'feature-set',
  release: releaseOf(featureSetFormat),
  storeFormat: featureSetFormat,
  isInEtcd: true,
  isImpliedBy: () => false,
  decoders: new Map(),
};

/**
 * The ability to apply the log entry that disables or allows a feature. A member requires this of its peers only while
 * such an entry is in its log.
 */
export const featureSwitches: Feature & Decoders = {
  ...featureSet,
  name: 'feature-switches',
  isInEtcd: false,
  decoders: new Map([[FEATURE_SWITCH_FIELD, decodeFeatureSwitch]]),
};
