/** What the careless operator does. The statistics count each action when it is carried out, and not when it is merely drawn. */
export const operatorActions = [
  /** A member's disk is emptied, and it is restarted with the flags of a founder that lists all founders. */
  'wipeFounder',
  /** The same for a founder that lists only itself, as the first member of kubeadm does. */
  'wipeLoneFounder',
  /** The same for a member with `--initial-cluster-state=existing`. */
  'wipeJoiner',
  /** The same for a founder with `--strict-founding`. */
  'wipeStrictFounder',
  /** A founder loses power during the first founding. */
  'crashFounding',
  /** The same with `--strict-founding`. */
  'crashStrictFounding',
  /** A member whose process is down is removed. */
  'removeDown',
  /** A member that waits for its repair is removed. */
  'removeWaiting',
  /** A member that was removed is started again, with or without its data. */
  'restartRemoved',
  'addLearner',
  'addVoter',
  /** A member that was added is started with its old disk, or with the flags of a founder. */
  'startAddedWrongly',
  'promote',
  /** A member is restarted with another `--name`. */
  'rename',
  /** All processes are killed at once, and return in a random order. */
  'recreateAll',
  /** A member starts on an empty disk, and gets its old one later. */
  'mountLate',
  'fillDisk',
  /** The data directory is deleted under a running member. */
  'deleteDirectory',
  /** A member's machine is reused for another cluster, with another name, token and list. */
  'startStranger',
  /** The operator does what the error of a member that has exited advises. */
  'followAdvice',
] as const;

export type OperatorAction = (typeof operatorActions)[number];

/** The mistakes from which the operator picks. Each seed has some of them, so that the others do not cut their consequences short. */
export const mistakes = [
  'wipe',
  'remove',
  'stranger',
  'mountLate',
  'deleteDirectory',
  'fillDisk',
  'rename',
  'recreateAll',
  'grow',
] as const;

export type Mistake = (typeof mistakes)[number];

/** The settings of the careless operator in one seed. */
export interface OperatorOptions {
  readonly mistakes: readonly Mistake[];
  /** The mean time between two mistakes. */
  readonly everyMs: number;
  /** Whether one member founds the cluster alone, and the operator adds the others. */
  readonly foundsAlone: boolean;
  /** Whether the members have a backup, which shows that the cluster exists once it has accepted a write. */
  readonly hasBackup: boolean;
}
