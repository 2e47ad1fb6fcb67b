/** The features that a seed can choose. To add one, add a row here and its name to `FeatureName`: the plans, the command line and the table of counts follow from it. */
import { join } from 'node:path';
import { ageFirstBackup, ageFounders } from './aged.js';
import { recipientFlags } from './backup-keys.js';
import type { FeatureName } from './feature-name.js';
import { ROOT } from './gateway.js';
import type { Machine } from './machine.js';
import { checkQuotas, setQuotas } from './quotas.js';
import { addClientUser, checkLogins, recipeFlags } from './recipe.js';
import type { Site } from './site.js';

export interface Feature {
  /** The probability that a seed has the feature, unless it already has one of those in `excludes`. A function names the seeds instead. */
  readonly chance: number | ((seed: number) => boolean);
  /** Features in earlier rows that rule this one out. */
  readonly excludes?: readonly FeatureName[];
  /** Whether the seed decides about it after the steps. No action may depend on it, and adding it changes no other part of a plan. */
  readonly isChosenLast?: boolean;
  /** Whether it is drawn like a feature with `needs`, which leaves the rest of each plan as it is. */
  readonly isDrawnApart?: boolean;
  /** A feature in an earlier row without which this one makes no sense. */
  readonly needs?: FeatureName;
  /** The flags that it adds on a machine. */
  readonly flags?: (site: Site, machine: Machine) => readonly string[];
  /** Runs once, before the first member starts. */
  readonly beforeFounding?: (site: Site) => Promise<void>;
  /** Runs once, when the founders have been started. */
  readonly duringFounding?: (site: Site) => Promise<void>;
  /** Runs whenever a cluster has been founded and serves. */
  readonly afterFounding?: (site: Site) => Promise<void> | void;
  /** Runs after each recovery, and throws a `Violation` if the feature has broken its promise. */
  readonly check?: (site: Site) => Promise<void> | void;
}

/** etcd refuses the flags that only this store has. */
const ours = ({ program }: Machine, ...flags: readonly string[]): readonly string[] =>
  program === 'etcd' ? [] : flags;

const engine =
  (name: string): NonNullable<Feature['flags']> =>
  (_, { program }) =>
    program === 'current' ? [`--storage-engine=${name}`] : [];

const QUICK_BACKUP = ['--backup-interval=2s', '--backup-verify-interval=0'];

export const FEATURES: Readonly<Record<FeatureName, Feature>> = {
  recipe: {
    // It decides most other features, so it has seeds of its own: the last ten of every fifty.
    chance: (seed) => (seed - 1) % 50 >= 40,
    flags: (site, machine) => [...recipeFlags(site, machine), ...QUICK_BACKUP, '--bcrypt-cost=4'],
    duringFounding: addClientUser,
    check: checkLogins,
  },
  // Exactly one of the next three says how the cluster is founded. `Site` derives the flags from it.
  join: { chance: 0.36, excludes: ['recipe'] },
  'strict-founding': { chance: 0.36, excludes: ['join'] },
  'static-list': { chance: 1, excludes: ['join', 'strict-founding'] },
  /** After the founding, the operator gives every member flags with which it cannot found a cluster. */
  'safe-flags': {
    chance: 0.35,
    excludes: ['strict-founding'],
    afterFounding(site) {
      for (const machine of site.fleet) machine.clusterFlags = site.flagsToJoin(machine);
    },
  },
  tls: {
    chance: 0.35,
    // `Site` gives the members their certificates. With this flag a client needs one too, but it does not log the client in.
    flags: ({ directory }) => [`--trusted-ca-file=${join(directory, 'authority.pem')}`],
  },
  users: {
    chance: 0.3,
    flags(site, machine): readonly string[] {
      const logsIn =
        site.has('autopilot') || machine.clusterFlags.some((flag) => flag.startsWith('--join='));
      return [
        '--bcrypt-cost=4',
        ...(logsIn ? ours(machine, `--join-user=${ROOT.name}:${ROOT.password}`) : []),
      ];
    },
    async afterFounding(site) {
      await site.insist('auth/user/add', ROOT, /already exists/);
      await site.insist('auth/user/grant', { user: ROOT.name, role: 'root' });
      await site.insist('auth/enable', {});
    },
  },
  autopilot: { chance: 0.65, flags: (_, machine) => ours(machine, '--autopilot') },
  backup: {
    chance: 0.4,
    flags: ({ backupDir }, machine) => ours(machine, `--backup-dir=${backupDir}`, ...QUICK_BACKUP),
  },
  compression: { chance: 0.25, flags: (_, machine) => ours(machine, '--compression') },
  rocksdb: { chance: 0.25, excludes: ['compression'], flags: engine('rocksdb') },
  leveldb: { chance: 0.35, excludes: ['compression', 'rocksdb'], flags: engine('leveldb') },
  // etcd cannot say that it is empty, which a strict founding waits for.
  'etcd-member': { chance: 0.33, excludes: ['strict-founding'] },
  'previous-release': { chance: 0.4, excludes: ['etcd-member'] },
  quotas: {
    chance: 0.5,
    excludes: ['etcd-member'],
    isChosenLast: true,
    afterFounding: setQuotas,
    check: checkQuotas,
  },
  encryption: {
    chance: 0.8,
    needs: 'backup',
    flags: (_, machine) => ours(machine, ...recipientFlags(machine)),
  },
  aged: {
    chance: 0.35,
    excludes: ['etcd-member', 'previous-release', 'recipe'],
    isDrawnApart: true,
    flags: (site) => (site.has('backup') ? ['--backup-keep=400'] : []),
    beforeFounding: ageFounders,
    afterFounding: ageFirstBackup,
  },
};

export const FEATURE_NAMES = Object.keys(FEATURES) as readonly FeatureName[];
