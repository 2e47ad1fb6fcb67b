/**
 * The feature `compression`: each member compresses the values that it stores from now on. It has no entries of its own, because the
 * store follows its set of features by itself. It is a feature so that no member is sent a snapshot that it cannot read.
 */
import { COMPRESSION_FEATURE, featureSetFormat, HAS_ZSTD, releaseOf } from '@kv/mvcc';
import { defineFeature, type Decoders } from './define.js';
import type { SwitchableFeature } from '../feature.js';

export const compression: SwitchableFeature & Decoders = defineFeature({
  name: COMPRESSION_FEATURE,
  release: releaseOf(featureSetFormat),
  flag: '--compression',
  needs: { what: 'Node 22.15, 23.8 or newer', isPresent: HAS_ZSTD },
  isWanted: (config) => config.compression === true,
  turnOnField: 20_030,
  entries: [],
  tables: [],
});
