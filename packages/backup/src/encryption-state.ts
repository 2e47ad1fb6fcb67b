/** What the names of a backup's files say about its encryption. Nothing here needs a key. */
import type { Recipients } from '@kv/age';
import type { BackupFile, AnyNote } from './file-name.js';
import type { BackupHistory } from './history.js';
import type { Run } from './runs.js';

const holdsData = ({ kind }: BackupFile): boolean => kind === 'db' || kind === 'log';

export const allNotesOf = ({
  notes,
  encryptionNotes,
  lagNotes,
}: BackupHistory): readonly AnyNote[] => [...notes, ...lagNotes, ...encryptionNotes];

/** Whether a restore of this run needs a key. */
export const isEncrypted = ({ image, logs }: Run): boolean =>
  [image, ...logs].some(({ encryption }) => encryption !== undefined);

/** Whether every file of the run was written for exactly these recipients, or as plain text if there are none. */
export const isWrittenFor = ({ image, logs }: Run, recipients: Recipients | undefined): boolean =>
  [image, ...logs].every(({ encryption }) => encryption?.recipients === recipients?.id);

const newest = (notes: readonly AnyNote[]): AnyNote | undefined =>
  notes.toSorted((a, b) => a.timeMs - b.timeMs).at(-1);

/** Returns the note of the leader's last successful check of the ciphertext. */
export const lastCheckOf = ({ encryptionNotes }: BackupHistory): AnyNote | undefined =>
  newest(encryptionNotes.filter(({ kind }) => kind === 'checked'));

/**
 * Returns the note of the last restore verification with a key. One that was made before the recipients changed does not count, because it
 * does not show that anybody has a key for the new files.
 */
export function lastKeyedVerificationOf({
  encryptionNotes,
  runs,
}: BackupHistory): AnyNote | undefined {
  const current = runs[0]?.end.encryption?.recipients;
  return newest(
    encryptionNotes.filter((note) => note.kind === 'verified' && note.recipients === current),
  );
}

/** A series of data files that were written for the same recipients. `recipients` is undefined for plain files. */
export interface EncryptionSpan {
  readonly recipients: string | undefined;
  readonly from: BackupFile;
  readonly to: BackupFile;
  readonly files: number;
}

/** Groups the full backups and log files of a history by their recipients, oldest first. */
export function encryptionSpansOf({ files }: BackupHistory): readonly EncryptionSpan[] {
  const spans: EncryptionSpan[] = [];
  for (const file of files.filter(holdsData)) {
    const recipients = file.encryption?.recipients;
    const last = spans.at(-1);
    if (last === undefined || last.recipients !== recipients) {
      spans.push({ recipients, from: file, to: file, files: 1 });
    } else spans[spans.length - 1] = { ...last, to: file, files: last.files + 1 };
  }
  return spans;
}
