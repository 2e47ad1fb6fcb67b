/** What the careless operator does. To add an action, add a row: the plans, the command line and the table of counts follow from it. */
import { mixUpRecipients } from './encryption.js';
import type { FeatureName } from './feature-name.js';
import type { Machine } from './machine.js';
import * as membership from './membership.js';
import * as mishaps from './mishaps.js';
import { moveToFollower } from './moving.js';
import { recover, runAdvice } from './recovery.js';
import type { Site } from './site.js';

export interface Action {
  /** How often plans choose it, relative to the others. */
  readonly weight: number;
  /** How many variants it has. The default is one. */
  readonly variants?: number;
  /** Whether it begins on a healthy cluster. The other actions may also hit a cluster that is still broken. */
  readonly needsHealth?: boolean;
  /** Whether it replaces the cluster that the other actions expect, and so comes only in an additional last episode. */
  readonly endsPlan?: boolean;
  /** Whether the machines need disks that can be filled. */
  readonly needsDisks?: boolean;
  /** Whether it makes sense with these features. */
  readonly fits?: (has: (feature: FeatureName) => boolean) => boolean;
  /** Whether it may hit a member of etcd or of the previous release, which keep fewer promises about lost data. */
  readonly hitsAnyProgram?: boolean;
  /** Resolves with false if it found nothing to act on. */
  readonly run: (site: Site, victim: Machine, variant: number) => Promise<boolean>;
}

/** A member of etcd keeps the feature `repair` off. */
const repairs: Action['fits'] = (has) => has('autopilot') && !has('etcd-member');

const TABLE = {
  kill: { weight: 2, variants: 2, hitsAnyProgram: true, run: mishaps.kill },
  pause: { weight: 2, hitsAnyProgram: true, run: mishaps.pause },
  partition: { weight: 2, hitsAnyProgram: true, run: mishaps.partition },
  wipe: { weight: 3, variants: 2, run: mishaps.wipe },
  'wipe-all-running': { weight: 5, needsHealth: true, run: mishaps.wipeAllRunning },
  'roll-back': { weight: 5, variants: 2, needsHealth: true, run: mishaps.rollBack },
  damage: { weight: 2, variants: 2, run: mishaps.damage },
  'fill-disk': { weight: 2, needsDisks: true, run: mishaps.fillDisk },
  'damage-on-full-disk': {
    weight: 7,
    needsHealth: true,
    needsDisks: true,
    fits: repairs,
    run: mishaps.damageOnFullDisk,
  },
  'mount-late': { weight: 2, variants: 2, run: mishaps.mountLate },
  'recreate-pods': { weight: 2, variants: 3, run: mishaps.recreatePods },
  add: { weight: 3, needsHealth: true, run: membership.add },
  promote: { weight: 3, needsHealth: true, run: membership.promote },
  remove: {
    weight: 3,
    variants: 2,
    needsHealth: true,
    hitsAnyProgram: true,
    run: membership.remove,
  },
  'remove-waiting': { weight: 9, needsHealth: true, fits: repairs, run: membership.removeWaiting },
  rename: { weight: 2, variants: 2, run: membership.rename },
  'reuse-address': { weight: 3, variants: 2, needsHealth: true, run: membership.reuseAddress },
  'restore-beside-old': {
    weight: 4,
    variants: 3,
    needsHealth: true,
    run: membership.restoreBesideOld,
  },
  'move-to-follower': {
    weight: 1,
    variants: 3,
    needsHealth: true,
    endsPlan: true,
    fits: (has) => !has('rocksdb') && !has('leveldb'),
    run: moveToFollower,
  },
  'mix-up-recipients': {
    weight: 16,
    variants: 2,
    needsHealth: true,
    fits: (has) => has('encryption'),
    run: mixUpRecipients,
  },
  // Plans put these two after the others, so they have no weight.
  'run-advice': { weight: 0, hitsAnyProgram: true, run: runAdvice },
  recover: { weight: 0, hitsAnyProgram: true, run: (site) => recover(site).then(() => true) },
} satisfies Record<string, Action>;

export type ActionName = keyof typeof TABLE;
export const ACTIONS: Readonly<Record<ActionName, Action>> = TABLE;
export const ACTION_NAMES = Object.keys(ACTIONS) as readonly ActionName[];
