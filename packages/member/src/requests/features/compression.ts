/**
 * The feature `compression`: each member compresses the values that it stores from now on. It has no entries of its own, because the
 * store follows its set of features by itself. It is a feature so that no member is sent a snapshot that it cannot read.
 */
import {
  COMPRESSION_FEATURE,
  DICTIONARY_FEATURE,
  dictionaryFormat,
  featureSetFormat,
  releaseOf,
} from '@kv/mvcc/internal';
import { defineFeature, type Decoders } from './define.js';
import type { Feature, SwitchableFeature } from '../feature.js';

/**
 * The ability to read values that are compressed with the dictionary for Kubernetes. Such values stay in a store after compression is
 * disabled, so a member of data format 5 requires this of its peers for good. A member of etcd is sent plain values, and is accepted.
 */
export const compressionDictionary: Feature & Decoders = {
  name: DICTIONARY_FEATURE,
  release: releaseOf(dictionaryFormat),
  storeFormat: dictionaryFormat,
  isInEtcd: true,
  isImpliedBy: () => false,
  decoders: new Map(),
};

export const compression: SwitchableFeature & Decoders = defineFeature({
  name: COMPRESSION_FEATURE,
  release: releaseOf(featureSetFormat),
  flag: '--compression',
  isWanted: (config) => config.compression === true,
  extension: compressionDictionary,
  turnOnField: 20_030,
  entries: [],
  tables: [],
});
