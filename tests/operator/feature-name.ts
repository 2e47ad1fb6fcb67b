/** The rows of the table in `features.ts`. They are named here because that table depends on `Site`, which asks for features by name. */
export type FeatureName =
  | 'recipe'
  | 'join'
  | 'strict-founding'
  | 'static-list'
  | 'safe-flags'
  | 'tls'
  | 'users'
  | 'autopilot'
  | 'backup'
  | 'compression'
  | 'rocksdb'
  | 'leveldb'
  | 'etcd-member'
  | 'previous-release'
  | 'quotas'
  | 'encryption'
  | 'aged';

/** The recipe brings its own flags for these features. Actions and remedies treat them as present. */
const IN_RECIPE: readonly FeatureName[] = [
  'strict-founding',
  'tls',
  'users',
  'autopilot',
  'backup',
  'compression',
  'encryption',
];

export const hasFeature = (features: readonly FeatureName[], name: FeatureName): boolean =>
  features.includes(name) || (features.includes('recipe') && IN_RECIPE.includes(name));
