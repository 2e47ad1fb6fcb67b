/** Indexes the list of features. Loading this module fails if two features claim the same name, field number or table. */
import { invariant } from '@kv/wire';
import type { Feature, SwitchableFeature } from '../feature.js';
import type { Decoders } from './define.js';
import { FEATURES } from './list.js';

/** The features that an operator can disable, which are all that store data which etcd lacks. */
export const switchableFeatures: readonly SwitchableFeature[] = FEATURES.filter(
  (feature): feature is SwitchableFeature & Decoders => 'turnOnField' in feature,
);

export const EXTENSIONS: readonly Feature[] = switchableFeatures.flatMap(
  ({ extension }) => extension ?? [],
);

const FEATURES_BY_FIELD: ReadonlyMap<number, Feature & Decoders> = new Map(
  FEATURES.flatMap((feature) => Array.from(feature.decoders.keys(), (field) => [field, feature])),
);

/** Returns the feature whose log entry has this field number in `InternalRaftRequest`, if there is one. */
export function featureOfField(field: number): (Feature & Decoders) | undefined {
  return FEATURES_BY_FIELD.get(field);
}

function assertDistinct(claims: readonly (string | number)[]): void {
  const repeated = claims.find((claim, at) => claims.indexOf(claim) !== at);
  invariant(repeated === undefined, 'no two features share a name, field number or table', {
    repeated: String(repeated),
  });
}

assertDistinct(FEATURES.map(({ name }) => name));
assertDistinct(FEATURES.flatMap(({ decoders }) => [...decoders.keys()]));
assertDistinct(switchableFeatures.flatMap(({ tables }) => tables));
