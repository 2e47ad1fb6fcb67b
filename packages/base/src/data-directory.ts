/**
 * The data directory, declared once. The table below names every file that a member or a tool keeps there. The paths, what a repair sets
 * aside or removes, what a restore tolerates, and `docs/reference/data-directory.md` all follow from it. The layout is etcd's, so that
 * existing runbooks and tools work.
 *
 * **Why may a member refuse to start?** Each reason that lies in the data directory is the `refusesStart` of a row. The remaining reasons
 * lie outside it: a setting or a certificate is invalid, a port is in use, a peer runs a release that is too old, the store differs from
 * the peers' stores at the initial corruption check, or a member without data learns from its peers or its backup that it has run before.
 * An embedded store also refuses etcd's files, and a store that lists other members.
 *
 * **What does a repair keep?** Every file whose row does not say otherwise; `fateInRepair` decides about unknown files.
 * A repair of the store (`storeRepair`) keeps the WAL and so the member's ID. A repair of the log (`logRepair`) replaces both the WAL and
 * the store, and the member gets a new ID.
 *
 * **What does a restore keep?** Nothing in `member`, because it builds that folder anew. It refuses a target with any name whose row lacks
 * `restore`. `kvutl cluster restore` therefore first moves `member` into a `set-aside-*` folder.
 *
 * **What does `--force-new-cluster` keep?** Every file whose row lacks `forcedStart`.
 */
import { join } from 'node:path';

/** The ways in which a small file is written. The functions that write one accept only the names that are declared with their way. */
export type Way =
  /** Written to `NAME.tmp`, synced and renamed. A crash leaves either the old or the new text. */
  | 'replaced'
  /** As safe as `replaced`, but overwritten in place while `NAME-journal` holds the new text, so that no name vanishes under `cp -r`. */
  | 'journaled'
  /** Written in place and synced. A crash can leave it incomplete. */
  | 'synced'
  /** Written in place and never synced. A crash can leave it outdated or incomplete, so the member must be safe without it. */
  | 'unsynced';

export interface DataFile {
  /** What the file holds. The texts of a row appear on the reference page. */
  readonly holds: string;
  /** Absent for folders, and for the files that the WAL and the store write by their own rules. */
  readonly written?: Way;
  /** Marks a folder whose contents the table does not list. */
  readonly isTree?: true;
  /** What it means if the file exists but its contents are damaged. */
  readonly unreadable?: string;
  /** When the file keeps the member from starting. */
  readonly refusesStart?: string;
  readonly storeRepair?: 'set aside' | 'removed';
  readonly logRepair?: 'set aside' | 'removed';
  readonly forcedStart?: 'removed';
  /** A restore or an export accepts a target that has this name, and leaves it there. */
  readonly restore?: 'tolerated';
  /** The daemon does not warn about this name at the top of the data directory. Like etcd, it warns about all others. */
  readonly isExpected?: true;
}

/** The keys are paths from the data directory, in which `*` stands for any part of a name. An exact key takes precedence over a pattern. */
const TABLE = {
  member: {
    holds: 'Everything that makes up the member.',
    refusesStart:
      'It cannot be read or written, or the store lies a folder above or below the place that --data-dir names.',
    isExpected: true,
  },

  // The write-ahead log.
  'member/wal': {
    holds: 'The write-ahead log (WAL). --wal-dir puts it elsewhere.',
    refusesStart:
      'It has no segments although the store has data, or although --force-new-cluster is given.',
  },
  'member/wal/*.wal': {
    holds: "The segments of the WAL: Raft's entries, term and vote.",
    unreadable: 'An incomplete write at the WAL tail is cut off. Other damage is a lost log.',
    refusesStart: 'A segment is damaged or missing, or the WAL ends before the store does.',
    logRepair: 'set aside',
  },
  'member/wal/*.broken': {
    holds:
      'A copy of a segment, from before an incomplete write was cut off its end. With little free space, only that end is kept, as `*.tail.broken`.',
    logRepair: 'set aside',
  },
  'member/wal/*.tmp': {
    holds: "A segment that is being prepared, and the lock of the WAL's writer.",
    logRepair: 'set aside',
  },
  'member/wal/.lock.tmp': {
    holds: 'The lock that keeps two members from sharing a WAL. A repair holds it.',
    refusesStart: 'Another member holds it.',
  },

  // The store.
  'member/snap': { holds: 'The store and its snapshots.' },
  'member/snap/db': {
    holds:
      'The store: keys with their revisions, leases, users and members. With SQLite it is a file. With RocksDB or LevelDB it is a folder that holds the file `engine` and the folder `data`.',
    isTree: true,
    unreadable: 'The store is lost.',
    refusesStart:
      'It is damaged, is older than the WAL, has the data format of a newer release, belongs to another member, or records that this member was removed.',
    storeRepair: 'set aside',
    logRepair: 'set aside',
  },
  'member/snap/db-*': {
    holds: "SQLite's own files. `db-wal` holds the newest part of the store.",
    storeRepair: 'set aside',
    logRepair: 'set aside',
  },
  'member/snap/db.*': {
    holds: 'Copies of a store that is being sent, received, installed or converted.',
    isTree: true,
    storeRepair: 'set aside',
    logRepair: 'set aside',
  },
  'member/snap/db.lock': {
    holds: 'The lock on the data directory. A repair may hold it.',
    refusesStart: 'Another process holds it.',
  },
  'member/snap/*.snap.db*': {
    holds:
      'A store that has arrived from the leader and is not installed yet. A repair of the store fetches its replacement under this name.',
    logRepair: 'set aside',
  },
  'member/snap/*.snap*': {
    holds: 'The log index and the membership at which the WAL may be cut.',
    unreadable: 'It is renamed to `*.snap.broken`, and an older one is used.',
    refusesStart: 'None is left at which the WAL can begin.',
    logRepair: 'set aside',
  },
  'member/snap/key-index*': {
    holds: 'A checkpoint of the key index of a large store. It may be deleted at any time.',
    unreadable: 'The start reads every record.',
    logRepair: 'set aside',
  },
  'member/snap/.space-*': {
    holds: 'A test of whether the disk is full, which is deleted at once.',
    logRepair: 'set aside',
  },

  // Verdicts, which keep a member from serving wrong data after a restart.
  'member/finding.json': {
    holds: 'The damage, rollback or differing data because of which the member has stopped.',
    written: 'replaced',
    unreadable: 'The member assumes that its disk was rolled back.',
    refusesStart: 'It exists, unless it names another member.',
    storeRepair: 'removed',
    logRepair: 'removed',
    forcedStart: 'removed',
  },
  'member/repair.json': {
    holds: 'What a repair in progress is replacing. The repair removes it as its last step.',
    written: 'replaced',
    unreadable: 'The log counts as lost.',
    refusesStart: 'It exists, and the member lacks --autopilot, which would complete the repair.',
  },
  'member/conflict': {
    holds: 'The evidence that the member holds committed writes that its cluster lacks.',
    written: 'replaced',
    unreadable: 'It counts as a conflict.',
    refusesStart: 'It exists and the member is damaged, because a repair would lose those writes.',
  },
  'member/founded-twice': {
    holds: 'The ID of a member that has founded its cluster again after it lost its data.',
    written: 'synced',
    unreadable: 'Only its existence matters.',
    refusesStart: 'It exists.',
  },
  'member/followed-twice': {
    holds: 'The name of a promoted member that has lost its data and begun to follow again.',
    written: 'synced',
    unreadable: 'It is ignored.',
    refusesStart: "It holds the member's --name, and the member has --follow.",
  },
  'member/superseded': {
    holds: "The record of a restore or a recovery that has replaced the member's cluster.",
    written: 'replaced',
    unreadable: 'It is ignored until a peer or the backup shows the record again.',
    refusesStart: 'It holds a record.',
  },
  'member/overruled': {
    holds:
      'The records of `superseded` that the operator has overruled with `kvutl cluster start`.',
    written: 'replaced',
    unreadable: 'Nothing is overruled.',
  },
  'member/supersedes': {
    holds:
      'The clusters that a forced start or a restore of this member has replaced, beyond those in its settings.',
    written: 'replaced',
    unreadable: 'The member does not tell those clusters to stop.',
  },
  'member/force-flag': {
    holds:
      'Whether --force-new-cluster acted or was refused at the previous start. A start without the flag removes it.',
    written: 'replaced',
    unreadable: 'The flag counts as having acted.',
    refusesStart:
      'The member has --force-new-cluster, and the other members have a leader or had one at an earlier start with the flag.',
  },
  'member/label': {
    holds: 'The installation of `kvutl cluster` that has created these data.',
    written: 'replaced',
    unreadable: "It counts as another installation's.",
    refusesStart:
      '`kvutl cluster` has installed the member, and the directory has data but not its label.',
  },
  'member/wal-dir': {
    holds: 'The --wal-dir of the last start.',
    written: 'replaced',
    unreadable: 'It still shows that the member has had a WAL.',
    refusesStart: 'It exists, and the configured WAL directory has no segments.',
    logRepair: 'removed',
  },
  'member/follower': {
    holds: 'A mark that --follow has built this folder.',
    written: 'synced',
    unreadable: 'Only its existence matters.',
    refusesStart:
      'The member has --follow and other data without this mark, or lacks --follow and has not been promoted.',
  },

  // Founding and joining.
  'member/cluster.json': {
    holds: "The IDs of the cluster and the member, and the peers' URLs, which a repair needs.",
    written: 'journaled',
    unreadable: 'It names no ID and no peer, so a repair cannot keep the log.',
    refusesStart:
      'It shows that a member without a WAL has had a cluster, and neither --join nor --autopilot brings the member back.',
  },
  'member/founding.json': {
    holds: 'The progress of a strict founding.',
    written: 'replaced',
    unreadable: 'The member counts as one that has run.',
  },
  'member/initial-state': {
    holds: 'The restored backup or the user root with which a founding will begin.',
    isTree: true,
    refusesStart: 'It is missing, although the founders have agreed to begin with it.',
  },
  'member/join.json': {
    holds: 'The progress of --join.',
    written: 'replaced',
    unreadable: 'The operator must delete it.',
    refusesStart: 'It is damaged.',
  },
  'member/instance': {
    holds: 'The --instance-id that last had a place in the cluster.',
    written: 'replaced',
    unreadable: 'The instance counts as new.',
    refusesStart: 'It names this instance, and the cluster has removed the member.',
  },

  // What a running member has learned.
  'member/beside-etcd': {
    holds:
      'A mark that the member has run beside etcd and not agreed with a majority since, so that it does not exit if its data differ.',
    written: 'replaced',
    unreadable: 'Only its existence matters.',
  },
  'member/peer-states': {
    holds: 'How far the log of each peer has come, which reveals a rollback.',
    written: 'unsynced',
    unreadable: 'It is ignored.',
  },
  'member/commit-history': {
    holds: 'An outline of the committed entries, which reveals a conflict.',
    written: 'unsynced',
    unreadable: 'The outline begins with the WAL.',
  },
  'member/holder.json': {
    holds: 'The process that uses the directory, for the error of a second one.',
    written: 'unsynced',
    unreadable: 'That error names no process.',
    refusesStart: 'The process that it names has `db.lock` open.',
  },
  // Tools such as nodemon restart an application whenever a `.json` file in its folder changes, so an embedded store writes none.
  'member/holder': { holds: '`holder.json` of an embedded store.', written: 'unsynced' },
  'member/lease-times': {
    holds: 'The remaining time of the leases of an embedded store. Renewals are appended to it.',
    written: 'replaced',
    unreadable: 'Leases start with their full TTL.',
  },
  'member/lease-times.json': { holds: 'The first format of `lease-times`, which is only read.' },
  'member/owner': {
    holds: "The socket at which the owner of a follower's files acts as root.",
    isTree: true,
  },

  // The continuous backup.
  'member/backup-lineage.json': {
    holds: "Which of the backup's histories the log continues.",
    written: 'unsynced',
    unreadable: 'The backup may begin a new history.',
    logRepair: 'set aside',
  },
  'member/backup-lineage': {
    holds: '`backup-lineage.json` of an embedded store.',
    written: 'unsynced',
    logRepair: 'set aside',
  },
  'member/backup-outline': {
    holds: 'A cache of the listing of a large backup.',
    written: 'unsynced',
    unreadable: 'The backup is listed again.',
  },
  'member/backup-trial': { holds: 'The store of a restore verification.', isTree: true },
  'member/backup-trial-begun': {
    holds: 'When an unfinished restore verification began.',
    written: 'unsynced',
    unreadable: 'The next verification is not delayed.',
  },

  // Earlier data, and work in progress.
  'member/set-aside': { holds: 'The damaged data of the last two repairs.', isTree: true },
  'member/*/set-aside': {
    holds: 'The same, if the store or the WAL has a disk of its own.',
    isTree: true,
  },
  'member/*/lost+found': { holds: "The file system's own folder on such a disk.", isTree: true },
  'lost+found': { holds: "The file system's own folder.", isTree: true, restore: 'tolerated' },
  'set-aside-*': {
    holds: 'Data that `kvutl cluster` has set aside. Only you delete them.',
    isTree: true,
    restore: 'tolerated',
    isExpected: true,
  },
  'member.etcd': {
    holds:
      "etcd's original files after a takeover. Further takeovers append `.2`, `.3` and so on. Never start etcd on them.",
    isTree: true,
    restore: 'tolerated',
    isExpected: true,
  },
  'member.staging': {
    holds: 'The `member` folder that a restore, an export or a takeover is building.',
    isTree: true,
    refusesStart: 'An interrupted restore or export has left it, and there is no `member`.',
    restore: 'tolerated',
  },
  kept: {
    holds: 'The earlier stores of a follower, as snapshot files. Only you delete them.',
    isTree: true,
    isExpected: true,
  },
  'follow.tmp': {
    holds: 'The store that a follower is receiving.',
    isTree: true,
    isExpected: true,
  },
  'fixtures/client': { holds: 'The certificate and the key of --auto-tls.', isTree: true },
  'fixtures/peer': { holds: 'The certificate and the key of --peer-auto-tls.', isTree: true },
  '.touch': { holds: 'A test of whether the directory is writable, which is deleted at once.' },
  proxy: { holds: 'The data of an etcd 2 proxy.', refusesStart: 'It exists.' },
} as const;

type Table = typeof TABLE;

/** A path that the table declares exactly. */
export type DataName = Exclude<keyof Table, `${string}*${string}`>;

/** The paths of the files that are written in this way. */
export type Written<W extends Way> = {
  [Name in DataName]: Table[Name] extends { readonly written: W } ? Name : never;
}[DataName];

/** The same paths, from the `member` folder. */
export type InMember<Name extends string = DataName> = Name extends `member/${infer Rest}`
  ? Rest
  : never;

export const DATA_FILES: Readonly<Record<keyof Table, DataFile>> = TABLE;

export const dataPath = (dataDir: string, name: DataName): string => join(dataDir, name);

/** Like `dataPath`, for a `member` folder that may be staged or be the target of a link. */
export const memberPath = (memberDir: string, name: InMember): string => join(memberDir, name);

/** `walDir` is the value of `--wal-dir`, which is empty by default. */
export const walPath = (dataDir: string, walDir: string): string =>
  walDir || dataPath(dataDir, 'member/wal');

/** Whether a takeover has kept etcd's files under this name. */
export const isKeptOriginal = (name: string): boolean => /^member\.etcd(\.\d+)?$/.test(name);

let patterns: readonly (readonly [RegExp, DataFile])[] | undefined;

/** Returns the row for a path from the data directory, with `/` as the separator. Of several patterns that match, the first applies. */
export function rowOf(path: string): DataFile | undefined {
  const name = isKeptOriginal(path) ? 'member.etcd' : path;
  if (Object.hasOwn(TABLE, name)) return DATA_FILES[name as DataName];
  patterns ??= Object.entries(DATA_FILES)
    .filter(([key]) => key.includes('*'))
    .map(([key, row]) => [
      new RegExp(`^${key.replace(/[.+]/g, '\\$&').replaceAll('*', '[^/]*')}$`),
      row,
    ]);
  return patterns.find(([pattern]) => pattern.test(name))?.[1];
}

/**
 * Says what a repair does with a file. An unknown file in `member/snap` goes with the log, because the new member must find that folder
 * empty. Other unknown files stay, because the directory of `--wal-dir` may hold the files of other programs.
 */
export function fateInRepair(
  path: string,
  lost: 'store' | 'log',
): 'kept' | 'set aside' | 'removed' {
  const row = rowOf(path);
  if (row !== undefined) return (lost === 'store' ? row.storeRepair : row.logRepair) ?? 'kept';
  return lost === 'log' && path.startsWith('member/snap/') ? 'set aside' : 'kept';
}

/** Whether the table has this path from the data directory, as a row, as the draft or journal of one, or inside a folder that is one. */
export function isDeclared(path: string): boolean {
  const parts = path.split('/');
  return (
    rowOf(path) !== undefined ||
    rowOf(path.replace(/\.tmp$/, ''))?.written === 'replaced' ||
    rowOf(path.replace(/-journal$/, ''))?.written === 'journaled' ||
    parts.some((_, count) => rowOf(parts.slice(0, count).join('/'))?.isTree)
  );
}
