/**
 * The error class for a failed start, and the hints that tell an operator what to do about an error of a start or of a
 * running member.
 */
import { causesOf, hexOf } from '@kv/base';
import type { MemberError } from '@kv/member';
import { brandError, systemLimitOf } from '@kv/wire';

/** The reasons for a failed start that a program needs to tell apart. The others have no code. */
export type StartErrorCode = 'in-use' | 'clustered' | 'etcd-data' | 'listen' | 'superseded';

export class StartError extends Error {
  static {
    brandError(this, '@kv/server.StartError');
  }

  /**
   * The `msg` of the fatal log line. As in etcd, it is `discovery failed` for most errors, even those unrelated to
   * discovery.
   */
  readonly title: string;
  readonly hint: string | undefined;
  readonly code: StartErrorCode | undefined;

  constructor(
    title: string,
    message: string,
    options: {
      readonly hint?: string;
      readonly cause?: unknown;
      readonly code?: StartErrorCode;
    } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.title = title;
    this.hint = options.hint;
    this.code = options.code;
  }
}

export const PERMISSION_HINT: string =
  'the user that runs this member must be able to read and write that path, and everything in the data directory: check the owner and ' +
  'the mode, especially after a restore or a copy as root';

const SET_ASIDE_HINT =
  'If the data directory has the folder member/set-aside, you may delete it: it holds only the damaged data of earlier repairs';

/** The way out for a member that has neither peers nor a backup. A store syncs at least every five seconds. */
const FROM_STORE_HINT =
  'If this is the only member and there is no recent backup, "kvutl snapshot restore member/snap/db --skip-hash-check" makes a new data ' +
  'directory from an intact store, which may lack the last five seconds of writes: see "Restore from a copy of the store" in the manual';

/** The errors after which the WAL is unusable, whereas the store may be intact. */
const LOG_DAMAGE: readonly string[] = [
  'WalError.crc-mismatch',
  'WalError.corrupt',
  'WalError.sequence-gap',
  'WalError.entry-gap',
  'WalError.commit-beyond-log',
  'WalError.snapshot-missing',
  'WalError.snapshot-mismatch',
];

/** Advice for the operator, indexed by error class and code. The error's own message says what happened and where. */
const HINTS: Readonly<Record<string, string>> = {
  'Error.EACCES': PERMISSION_HINT,
  'Error.ENOSPC': `free some space on the disk of the data directory, then start again. If it has space, check its inodes with "df -i". ${SET_ASIDE_HINT}`,
  'MvccError.disk-full': `free some space on the disk of the data directory, then start again; nothing that was acknowledged is lost. ${SET_ASIDE_HINT}`,
  'WalError.no-space':
    'free some space on the disk of the log, then start again; nothing that was acknowledged is lost. The cause may also be a lack of inodes (see "df -i"), a disk quota or a file ' +
    `size limit. ${SET_ASIDE_HINT}`,
  'MvccError.io': 'check the disk and the permissions of the data directory, then start again',
  'WalError.io': 'check the disk and the permissions of the log, then start again',
  'WalError.sync-failed':
    'the disk did not confirm a write: check it before you start again; earlier acknowledged writes are on the disk',
  'MvccError.corrupt':
    'the store is damaged: keep a copy of the data directory, then restore a backup or rebuild this member from the others',
  'WalError.crc-mismatch':
    'the log is damaged: keep a copy of the data directory, then restore a backup or rebuild this member from the others',
  'WalError.corrupt':
    'the log is damaged: keep a copy of the data directory, then restore a backup or rebuild this member from the others',
  'WalError.sequence-gap':
    'a file of the log is missing: put it back, or restore a backup; starting without it would lose acknowledged data',
  'WalError.entry-gap':
    'a part of the log is missing: put it back, or restore a backup; starting without it would lose acknowledged data',
  'WalError.unknown-record': 'a newer version wrote this log: start that version',
  'MvccError.newer-schema': 'a newer version wrote this store: start that version',
  'MvccError.not-a-store':
    'this file is not a kv store: use another data directory; to take over the data of an etcd, let this ' +
    'member join its cluster, or copy them with "etcdctl make-mirror"',
  'MvccError.old-engine':
    'install the newer version of Node or of better-sqlite3 that the error asks for',
  'MemberError.damaged_data': 'keep a copy of the data directory before you change anything in it',
  'MemberError.unsupported_data': 'start the version that wrote this data directory',
  'MemberError.removed':
    'to let it return, move its data directory away, and follow "Add a member" in the manual. Keep that directory if another member was ' +
    'started with --force-new-cluster, because it may hold the only copy of acknowledged writes',
  'MemberError.bootstrap_failed':
    '--initial-cluster must name this member with its peer URLs, and all other members. With --initial-cluster-state=existing, ' +
    'it must name exactly the members that "kvctl member list" shows. If that list lacks this member, run "kvctl member add" for it first',
  'MemberError.discovery_failed':
    'a discovery token works for one cluster only: write the size of the new cluster under /_etcd/registry/<token>/_config/size of a new token',
  'MemberError.discovery_denied':
    '--discovery-user and --discovery-password must be those of a user of the discovery service; --discovery-cert, --discovery-key ' +
    'and --discovery-cacert must name files that this user can read',
  'MemberError.config_mismatch': 'compare the flags with those of the last start',
};

/** Returns the codes of an error and of its chain of causes, each in the form `WalError.no-space`. */
export function codesOf(error: unknown): readonly string[] {
  return causesOf(error).flatMap((at) =>
    'code' in at && typeof at.code === 'string' ? [`${at.name}.${at.code}`] : [],
  );
}

/** `interrupted` is a reason of `MvccError`. */
type Reason = NonNullable<MemberError['reason']> | 'interrupted';

/** Hints for errors whose code is not specific enough. `{id}` stands for the error's `memberId`. */
const HINTS_BY_REASON: Readonly<Record<Reason, string>> = {
  repair_needs_login:
    'start this member again with --join-user and --join-password-file of a user that has the role root',
  repair_lacks_peers:
    'keep a copy of the data directory. If this was the only member, restore a backup: see "Restore a cluster" in the manual. ' +
    `Otherwise start the other members, and then this one again; or see "Replace a member" in the manual. ${FROM_STORE_HINT}`,
  repair_impossible:
    'keep a copy of the data directory, then replace the member: run "kvctl member remove" and "kvctl member add" for it, and start it ' +
    'with an empty data directory and --initial-cluster-state=existing. A member with --join needs only the removal and the empty directory. That needs a quorum of the other members; without one, see ' +
    '"Recover from a lost quorum" in the manual',
  already_bootstrapped:
    'the others know this member, and its data directory is empty: check --data-dir, and that its disk is mounted. ' +
    'If the data is lost, run "kvctl member remove {id}" and "kvctl member add" with its peer URLs, ' +
    'then start it with --initial-cluster-state=existing. If a majority has lost its data, see "Recover from a lost quorum" in the manual instead. ' +
    'If all members have lost their data, stop them, move the folder member out of each data directory, and restore a backup or found a new cluster',
  cluster_unreachable:
    'this member has no data, and no other member responded. If it should have data, check --data-dir and that its disk is mounted, and ' +
    'keep --initial-cluster-state=existing. If it is new, check that the other members of --initial-cluster are running. ' +
    'If all members have lost their data, see "Restore a cluster" in the manual',
  version_unknown:
    'check that the other members are running and can be reached, then start this member again with the same flags',
  data_of_another_member:
    "correct --data-dir or the member's settings. If this member has lost its own data, do not copy that of another: remove the member, " +
    'add it again, and start it with an empty data directory',
  interrupted: 'repeat the command that was interrupted, and then start this member again',
};

function hintByReason(error: unknown): string | undefined {
  for (const at of causesOf(error)) {
    const { reason, memberId = 0n } = at as { reason?: Reason; memberId?: bigint };
    if (reason !== undefined && Object.hasOwn(HINTS_BY_REASON, reason))
      return HINTS_BY_REASON[reason].replace('{id}', hexOf(memberId));
  }
  return undefined;
}

/** Returns advice for the operator about an error, or undefined if there is none. */
export function hintFor(error: unknown): string | undefined {
  const limit = systemLimitOf([String(error), ...codesOf(error)].join());
  if (limit !== undefined) return limit;
  if (error instanceof Error && 'hint' in error && typeof error.hint === 'string')
    return error.hint;
  const special = hintByReason(error);
  if (special !== undefined) return special;
  const general = codesOf(error)
    .map((code) => HINTS[code])
    .find((hint) => hint !== undefined);
  if (!hasLostLog(error)) return general;
  return general === undefined ? FROM_STORE_HINT : `${general}. ${FROM_STORE_HINT}`;
}

function hasLostLog(error: unknown): boolean {
  if (error instanceof Error && 'lost' in error && error.lost === 'log') return true;
  return codesOf(error).some((code) => LOG_DAMAGE.includes(code));
}
