/** Declares the flags of the continuous backup. etcd has none of them. */

export const BACKUP_FLAGS = [
  {
    name: 'backup-dir',
    type: 'string',
    default: '',
    text: 'Directory, or s3://bucket/prefix, for a continuous backup of the cluster. Set it on all members; the current leader writes the backup. If empty, there is no continuous backup.',
    isOwn: true,
  },
  {
    name: 'backup-interval',
    type: 'duration',
    default: '1m',
    text: 'Longest time for which an acknowledged write may be missing from the continuous backup.',
    isOwn: true,
    fields: { backup: 'intervalMs' },
    min: '1s',
  },
  {
    name: 'backup-full-interval',
    type: 'duration',
    default: '24h',
    text: 'Time between two full backups. A full backup is written earlier if the log since the last one has grown larger than that backup. Must be at least --backup-interval.',
    isOwn: true,
    fields: { backup: 'fullIntervalMs' },
  },
  {
    name: 'backup-keep',
    type: 'uint',
    default: '7',
    text: 'Number of full backups to keep. The log is kept back to the oldest of them.',
    isOwn: true,
    fields: { backup: 'keep' },
    min: '1',
  },
  {
    name: 'backup-verify-interval',
    type: 'duration',
    default: '24h',
    text: 'Time between two restore verifications, in which the member restores the backup into a temporary store and compares that with its own. With 0, the backup is not verified.',
    isOwn: true,
    fields: { backup: 'verifyIntervalMs' },
    min: '1s',
    allowsZero: true,
  },
] as const;
