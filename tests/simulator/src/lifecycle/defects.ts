/** Defects that are planted from outside the product, to show that the simulation finds them. Most imitate a fault that has been fixed. */
import { existsSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { openStore } from '@kv/engine';
import { MvccStore, type BucketName } from '@kv/mvcc';
import type { StepName } from './simulate.js';
import type { Defect, RunKvutl } from './world/defect.js';

export interface LifecycleDefect extends Defect {
  /** The steps that a seed needs to find the defect. */
  readonly steps: readonly StepName[];
}

/** Members do not tell each other which state they were restored from. */
const noFingerprints: LifecycleDefect = {
  name: 'no-fingerprints',
  steps: ['recover a cluster'],
  peers: (real) => ({
    ...real,
    start: (local, receiver) => {
      real.start({ ...local, fingerprint: () => undefined }, receiver);
    },
  }),
};

/** Each new full backup expires the oldest one in the folder, whichever history that belongs to. */
const retentionAcrossHistories: LifecycleDefect = {
  name: 'retention-across-histories',
  steps: ['wipe the disks'],
  target: (real) => ({
    ...real,
    write: async (name, chunks, signal) => {
      await real.write(name, chunks, signal);
      if (!name.endsWith('.db')) return;
      const oldest = (await real.list()).find((file) => file.name.endsWith('.db'))?.name ?? name;
      if (dirname(oldest) !== dirname(name)) await real.remove(oldest);
    },
  }),
};

const CHECKED_BUCKETS: readonly BucketName[] = ['lease', 'auth', 'authUsers', 'members'];

/** Readers do not notice a damaged row. To get that effect, the damage is written through the store, which updates its checksums. */
const rowsUnchecked: LifecycleDefect = {
  name: 'rows-unchecked',
  steps: ['damage a store row'],
  damageRow: (real) => async (path, row, value) => {
    const bucket = CHECKED_BUCKETS.find((name) => name === row.bucket);
    if (bucket === undefined) return real(path, row, value);
    const store = await MvccStore.open(await openStore(path));
    const txn = store.begin();
    txn.bucket(bucket).delete(row.key);
    txn.end();
    await store.close();
  },
};

/** A kvutl that, instead of refusing, restores the point that the first group of `advice` finds in its error message. */
function silentlyFollowing(advice: RegExp): (real: RunKvutl) => RunKvutl {
  return (real) => async (args) => {
    const result = await real(args);
    const point = advice.exec(result.stderr)?.[1];
    return args.includes('restore') && point !== undefined
      ? real([...args, '--at', point])
      : result;
  };
}

/** A restore stops at a missing log file, and reports success. */
const gapIgnored: LifecycleDefect = {
  name: 'gap-ignored',
  steps: ['back up', 'harm a backup file', 'restore'],
  kvutl: silentlyFollowing(/add --at (entry:\d+)/),
};

/** A restore by time takes writes whose time was lost in a crash to be later than they were, and so omits them. */
const writesDatedLate: LifecycleDefect = {
  name: 'writes-dated-late',
  steps: ['crash', 'restore'],
  kvutl: silentlyFollowing(/It has revision (\d+) as of/),
};

/** The takeover has moved etcd's files aside by the time that it finds out that it cannot finish. */
const renameBeforeCheck: LifecycleDefect = {
  name: 'rename-before-check',
  steps: ['export and take over'],
  takeOver: (real) => async (config) => {
    const result = await real(config);
    const member = join(config.dataDir, 'member');
    const original = `${member}.etcd`;
    if (result.code !== 0 && !existsSync(original)) renameSync(member, original);
    return result;
  },
};

/** A member loses its recipients, and does not notice that the backup is encrypted. */
const recipientsDropped: LifecycleDefect = {
  name: 'recipients-dropped',
  steps: ['write'],
  backup: (real) => ({
    ...real,
    recipients: undefined,
    settings: { ...real.settings, allowsPlaintext: true },
  }),
};

export const lifecycleDefects: readonly LifecycleDefect[] = [
  noFingerprints,
  retentionAcrossHistories,
  rowsUnchecked,
  gapIgnored,
  writesDatedLate,
  renameBeforeCheck,
  recipientsDropped,
];
