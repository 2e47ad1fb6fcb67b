/**
 * The names of the files in a backup. The names alone say what follows what, so there is no manifest that a crash could leave wrong.
 *
 * ```
 *   CLUSTER/history-STARTED-ID/
 *     INDEX-TERM-CHECKSUM-REVISION-TIME.db                 a full backup, in the format of etcd's snapshots
 *     INDEX-TERM-SINCE-CHECKSUM-REVISION-TIME-FIRST.log    the log entries FIRST to INDEX, with time marks from SINCE to TIME
 *     INDEX-TERM-SINCE-CHECKSUM-REVISION-TIME.idle         this entry was the newest from SINCE to TIME
 *     INDEX-TERM-CHECKSUM-REVISION-TIME.ok                 a restore verification succeeded at TIME
 *     INDEX-TERM-CHECKSUM-REVISION-TIME-CAUSE-PARENT.origin   the history forked from this entry of PARENT
 *     INDEX-TERM-CHECKSUM-REVISION-TIME-OTHER.contains     the history includes the history OTHER, which ends with this entry
 *     INDEX-TERM-CHECKSUM-REVISION-TIME.resumed            the log resumes here, because the leader no longer had the entries before
 *     INDEX-TERM-CHECKSUM-REVISION-TIME.lagging            from TIME on, the member lagged behind the cluster that it follows
 *     INDEX-TERM-CHECKSUM-REVISION-TIME.current            at TIME, that lag had ended
 *
 *     NAME.db.age, NAME.log.age                            the file NAME.db or NAME.log, encrypted
 *     NAME.age.RECIPIENTS-SHA256.digest                    NAME.age is complete, has this SHA-256, and is for the recipients with this id
 *     INDEX-TERM-CHECKSUM-REVISION-TIME.checked            at TIME, the encrypted files that were read matched their digests
 *     INDEX-TERM-CHECKSUM-REVISION-TIME-RECIPIENTS.verified   a restore verification with a key succeeded at TIME
 * ```
 *
 * INDEX, TERM and CHECKSUM identify the last log entry, and REVISION is the store's revision after it. Only `.db`, `.log` and `.age` files have
 * content. The legacy layout has only the first four kinds, without SINCE, in folders named `STARTED-MEMBER`.
 */
import type { StoredFile } from './target/target.js';

/** Identifies a log entry across clusters whose ids, indexes and terms may all be equal. */
export interface EntryId {
  readonly index: number;
  readonly term: number;
  /**
   * The CRC-32C of the newest entry with data at or before `index`, or 0 if it is unknown. Every request carries a
   * unique id, so different clusters get different checksums.
   */
  readonly checksum: number;
}

/** A restore point: the state of a cluster after one log entry, and the time at which that state was observed. */
export interface Moment extends EntryId {
  readonly revision: number;
  readonly timeMs: number;
}

export type FileKind = 'db' | 'log' | 'ok' | 'idle';

interface Place {
  readonly name: string;
  readonly bytes: number;
  /** The path of the folder that holds the file, relative to the target. */
  readonly chain: string;
  /**
   * The part of the folder path `chain` above the backup history's own folder, normally the cluster id. It is empty if
   * there is no such part.
   */
  readonly cluster: string;
}

export interface BackupFile extends Moment, Place {
  readonly kind: FileKind;
  /** The index of the first entry in a log file. For other kinds of file it equals `index`. */
  readonly first: number;
  /** The earliest time that a log file or an idle file covers. A legacy history lacks it. */
  readonly sinceMs?: number;
  /** Absent for a plain file. */
  readonly encryption?: Encryption;
  /** Only in a member's outline: the number of consecutive log files that this one stands for. It has the name of the last. */
  readonly folded?: number;
}

/** What the digest files of an encrypted file say about it. */
export interface Encryption {
  /** The id of the set of recipients. */
  readonly recipients: string;
  /** The digest files. There are several only if a leader wrote the file again, not knowing that its first attempt had succeeded. */
  readonly digests: readonly { readonly name: string; readonly sha256: string }[];
  /** Whether the encrypted file itself is gone. Retention deletes the digest first, so this is always a loss. */
  readonly isMissing: boolean;
}

/**
 * The reasons for which a backup history can begin. `log` means that the leader's log did not continue any existing
 * history. `verification` means that restoring the parent history gave other data than the member has.
 */
export const FORK_CAUSES = [
  'new',
  'restore',
  'force-new-cluster',
  'log',
  'upgrade',
  'verification',
] as const;
export type ForkCause = (typeof FORK_CAUSES)[number];

/**
 * The fact that a note (an empty marker file) records about its backup history. `parent` and `other` are ids of
 * histories.
 */
export type NoteSubject =
  | { readonly kind: 'origin'; readonly cause: ForkCause; readonly parent: string | undefined }
  | { readonly kind: 'contains'; readonly other: string }
  | { readonly kind: 'resumed' };

/** A note is a file without contents whose name records a fact about its backup history, such as its origin. */
export type Note = Moment & Place & NoteSubject;

/** The record of a check of the digests, or of a restore verification with a key of these recipients. */
type CheckSubject =
  | { readonly kind: 'checked' }
  | { readonly kind: 'verified'; readonly recipients: string };

/**
 * The notes that only an encrypted backup has. An encrypted file without a digest file is listed among them as `unfinished`, so that it is
 * deleted in time but never read.
 */
export type EncryptionNote = Moment & Place & (CheckSubject | { readonly kind: 'unfinished' });

/** The beginning or the end of a period in which the member lagged behind the cluster that it follows. */
export type LagChange = Moment & { readonly kind: 'lagging' | 'current' };
export type LagNote = LagChange & Place;

export type AnyNote = Note | EncryptionNote | LagNote;

export const isLagNote = (note: AnyNote): note is LagNote =>
  note.kind === 'lagging' || note.kind === 'current';

export const isEncryptionNote = (note: AnyNote): note is EncryptionNote =>
  note.kind === 'checked' || note.kind === 'verified' || note.kind === 'unfinished';

const INDEX_DIGITS = 16;
const TIME = String.raw`\d{8}T\d{9}Z`;
const ID = String.raw`[\da-f]{8}|legacy-${TIME}`;
const NO_PARENT = 'none';
const ENCRYPTED = '.age';

const chainPattern = new RegExp(
  String.raw`^(?:(.*)/)?(?:history-${TIME}-[\da-f]{8}|${TIME}-[\da-f]+)$`,
);
const filePattern = new RegExp(
  String.raw`^(\d{16})-(\d+)(?:-(${TIME}))?-([\da-f]{8})-(\d+)-(${TIME})(?:-(\d{16})\.log|([^/]*))$`,
);
const originPattern = new RegExp(
  String.raw`^-(${FORK_CAUSES.join('|')})-(${ID}|${NO_PARENT})\.origin$`,
);
const containsPattern = new RegExp(String.raw`^-(${ID})\.contains$`);
const VERIFIED = /^-([\da-f]{8})\.verified$/;
const DIGEST = /^(.*\.age)\.([\da-f]{8})-([\da-f]{64})\.digest$/;
const folderPattern = new RegExp(String.raw`(?:history-${TIME}-([\da-f]{8})|(${TIME})-[\da-f]+)$`);

export const indexText = (index: number): string => index.toString().padStart(INDEX_DIGITS, '0');
const hexText = (value: number): string => value.toString(16).padStart(8, '0');

/** Formats a time as `20300131T120000123Z`, so that file names sort in time order. */
const timeText = (timeMs: number): string => new Date(timeMs).toISOString().replace(/[-:.]/g, '');

/** A backup can have a million names. Neighbours share their folder and their hour, which are therefore parsed and stored only once. */
function rememberingLast<T>(parse: (text: string) => T): (text: string) => T {
  let last: { readonly text: string; readonly value: T } | undefined;
  return (text) => {
    if (last?.text !== text) last = { text, value: parse(text) };
    return last.value;
  };
}

const hourOf = rememberingLast((text) =>
  Date.parse(text.replace(/^(....)(..)(..)T(..)$/, '$1-$2-$3T$4:00:00Z')),
);

function timeOf(text: string): number {
  const [minutes, ms] = [Number(text.slice(11, 13)), Number(text.slice(13, 18))];
  return minutes < 60 && ms < 60_000 ? hourOf(text.slice(0, 11)) + minutes * 60_000 + ms : NaN;
}

const placeOf = rememberingLast((chain) => {
  const parts = chainPattern.exec(chain);
  return parts && { chain, cluster: parts[1] ?? '' };
});

export const isHistoryFolder = (folder: string): boolean => chainPattern.test(folder);

/** Returns the folder name for a new backup history. `id` is a random 32-bit number. */
export const historyFolder = (timeMs: number, id: number): string =>
  `history-${timeText(timeMs)}-${hexText(id)}`;

/**
 * Returns the id of the backup history in this folder. A legacy folder has no id, so one is derived from the
 * time in its name.
 */
export function historyIdOf(folder: string): string {
  const [, id, started = ''] = folderPattern.exec(folder) ?? [];
  return id ?? `legacy-${started}`;
}

export const isLegacyFolder = (folder: string): boolean =>
  historyIdOf(folder).startsWith('legacy-');

function stem(folder: string, state: Moment, sinceMs?: number): string {
  const since = sinceMs === undefined ? '' : `-${timeText(sinceMs)}`;
  const { index, term, checksum, revision, timeMs } = state;
  return `${folder}/${indexText(index)}-${term}${since}-${hexText(checksum)}-${revision}-${timeText(timeMs)}`;
}

export const fullBackupName = (folder: string, state: Moment): string =>
  `${stem(folder, state)}.db`;

export const verifiedName = (folder: string, state: Moment): string => `${stem(folder, state)}.ok`;

export const idleName = (folder: string, state: Moment, sinceMs: number): string =>
  `${stem(folder, state, sinceMs)}.idle`;

export const logName = (folder: string, state: Moment, sinceMs: number, first: number): string =>
  `${stem(folder, state, sinceMs)}-${indexText(first)}.log`;

export const encryptedName = (plainName: string): string => plainName + ENCRYPTED;

export const digestName = (name: string, recipients: string, sha256: string): string =>
  `${name}.${recipients}-${sha256}.digest`;

export function noteName(
  folder: string,
  state: Moment,
  subject: NoteSubject | CheckSubject | Pick<LagChange, 'kind'>,
): string {
  const start = stem(folder, state);
  switch (subject.kind) {
    case 'origin':
      return `${start}-${subject.cause}-${subject.parent ?? NO_PARENT}.origin`;
    case 'contains':
      return `${start}-${subject.other}.contains`;
    case 'resumed':
    case 'checked':
    case 'lagging':
    case 'current':
      return `${start}.${subject.kind}`;
    case 'verified':
      return `${start}-${subject.recipients}.verified`;
  }
}

/** Parses the names of a listing in their byte order, and joins each encrypted file with its digest files. Other names are left out. */
export function parseNames(stored: readonly StoredFile[]): readonly (BackupFile | AnyNote)[] {
  const parsed: (BackupFile | AnyNote | undefined)[] = [];
  // In sorted order, digest files follow their encrypted file. A listing is sorted already, which makes this cheap.
  const sorted = stored.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  let open: EncryptedFile | undefined;
  for (const { name, bytes } of sorted) {
    const [, subject, recipients = '', sha256 = ''] =
      (name.endsWith('.digest') ? DIGEST.exec(name) : null) ?? [];
    if (open !== undefined && open.name !== subject) {
      // A stray copy such as `NAME.age.1` can sort between a file and its digest file.
      if (name.startsWith(`${open.name}.`) && !name.includes('/', open.name.length)) continue;
      parsed.push(parseEncrypted(open));
      open = undefined;
    }
    if (subject === undefined) {
      if (name.endsWith(ENCRYPTED)) open = { name, bytes };
      else parsed.push(parseName(name, bytes));
      continue;
    }
    open ??= { name: subject, bytes: undefined };
    const digests = (open.encryption?.digests ?? []).concat({ name, sha256 });
    open.encryption = { recipients, digests, isMissing: open.bytes === undefined };
  }
  if (open !== undefined) parsed.push(parseEncrypted(open));
  return parsed.filter((each) => each !== undefined);
}

interface EncryptedFile {
  readonly name: string;
  /** Undefined if only digest files are listed. */
  readonly bytes: number | undefined;
  encryption?: Encryption;
}

function parseEncrypted({
  name,
  bytes = 0,
  encryption,
}: EncryptedFile): BackupFile | AnyNote | undefined {
  const file = parseName(name.slice(0, -ENCRYPTED.length), bytes);
  if (file?.kind !== 'db' && file?.kind !== 'log') return undefined;
  return encryption === undefined
    ? { ...file, name, kind: 'unfinished' }
    : Object.assign(file, { name, encryption });
}

/** Returns the names to delete for a file, in this order. An interruption then leaves an unfinished file, which is no sign of a loss. */
export const storedNamesOf = (file: BackupFile | AnyNote): readonly string[] => [
  ...digestNamesOf(file),
  file.name,
];

export const digestNamesOf = (file: BackupFile | AnyNote): readonly string[] =>
  (isBackupFile(file) ? file.encryption?.digests : undefined)?.map(({ name }) => name) ?? [];

/** Parses the name of a plain backup file or of a note. Returns undefined for any other name. */
export function parseName(name: string, bytes: number): BackupFile | AnyNote | undefined {
  const slash = name.lastIndexOf('/');
  const place = placeOf(name.slice(0, Math.max(0, slash)));
  const parts = filePattern.exec(name.slice(slash + 1));
  if (place === null || parts === null) return undefined;
  const { chain, cluster } = place;
  const { 3: since, 4: checksumText = '', 6: time = '', 7: firstText, 8: rest = '' } = parts;
  const [index, term, revision] = [Number(parts[1]), Number(parts[2]), Number(parts[5])];
  const [checksum, timeMs, first] = [
    parseInt(checksumText, 16),
    timeOf(time),
    Number(firstText ?? 0),
  ];
  const sinceMs = since === undefined ? undefined : timeOf(since);
  if (![index, term, revision, first, timeMs, sinceMs ?? 0].every(Number.isSafeInteger))
    return undefined;
  // Nearly all files take this path. One literal is several times faster and smaller than the spreads below.
  if (firstText !== undefined && sinceMs !== undefined) {
    return {
      name,
      bytes,
      chain,
      cluster,
      index,
      term,
      checksum,
      revision,
      timeMs,
      sinceMs,
      kind: 'log',
      first,
    };
  }
  const common = { name, bytes, chain, cluster, index, term, checksum, revision, timeMs };
  const times = sinceMs === undefined ? {} : { sinceMs };
  if (firstText !== undefined) return { ...common, kind: 'log', first };
  if (rest === '.db' || rest === '.ok' || rest === '.idle') {
    return { ...common, ...times, kind: rest.slice(1) as FileKind, first: common.index };
  }
  const subject = parseSubject(rest);
  return subject && { ...common, ...subject };
}

function parseSubject(
  rest: string,
): NoteSubject | CheckSubject | Pick<LagChange, 'kind'> | undefined {
  if (rest === '.lagging') return { kind: 'lagging' };
  if (rest === '.current') return { kind: 'current' };
  if (rest === '.resumed') return { kind: 'resumed' };
  if (rest === '.checked') return { kind: 'checked' };
  const [, recipients] = VERIFIED.exec(rest) ?? [];
  if (recipients !== undefined) return { kind: 'verified', recipients };
  const [, other] = containsPattern.exec(rest) ?? [];
  if (other !== undefined) return { kind: 'contains', other };
  const [, cause, parent] = originPattern.exec(rest) ?? [];
  if (cause === undefined) return undefined;
  return {
    kind: 'origin',
    cause: cause as ForkCause,
    parent: parent === NO_PARENT ? undefined : parent,
  };
}

export const isBackupFile = (parsed: BackupFile | AnyNote): parsed is BackupFile =>
  parsed.kind !== 'unfinished' && 'first' in parsed;

/**
 * Whether two entry ids (index, term and checksum) may denote the same log entry. An unknown checksum (0) matches any
 * checksum, so only `false` is certain.
 */
export const isSameEntry = (a: EntryId, b: EntryId): boolean =>
  a.index === b.index &&
  a.term === b.term &&
  (a.checksum === b.checksum || a.checksum === 0 || b.checksum === 0);
