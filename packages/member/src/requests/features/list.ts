/** Lists every feature that this release has. */
import { compression, compressionDictionary } from './compression.js';
import { featureSet, featureSwitches } from './feature-switches.js';
import type { Feature } from '../feature.js';
import type { Decoders } from './define.js';
import { following } from './following.js';
import { idempotencyKeys } from './idempotency-keys.js';
import { quotas } from './quotas.js';
import { repair } from './repair.js';
import { revisionTimes } from './revision-times.js';
import { usersAndRoles } from './users-and-roles.js';

/** The features in the order of their releases and data formats. Add a new one after the last that has its format. */
export const FEATURES: readonly (Feature & Decoders)[] = [
  revisionTimes,
  usersAndRoles,
  featureSet,
  featureSwitches,
  idempotencyKeys,
  repair,
  compression,
  following,
  quotas,
  compressionDictionary,
];
