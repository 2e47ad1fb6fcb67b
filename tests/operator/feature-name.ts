/** The rows of the table in `features.ts`. They are named here because that table depends on `Site`, which asks for features by name. */
export type FeatureName =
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
