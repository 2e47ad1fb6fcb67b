/** Leaves a note of a restore verification that was made with a key. The members read it for their status, their metrics and `doctor`. */
import { writeEmpty } from '../encrypted-files.js';
import { noteName } from '../file-name.js';
import type { BackupHistory } from '../history.js';
import type { BackupTarget } from '../target/target.js';

/** Call it after the newest state of the history has been restored. It writes nothing if the newest file is not encrypted. */
export async function recordVerification(
  target: BackupTarget,
  { folder, runs }: BackupHistory,
  timeMs: number,
): Promise<void> {
  const end = runs[0]?.end;
  if (end?.encryption === undefined) return;
  const { recipients } = end.encryption;
  const name = noteName(folder, { ...end, timeMs }, { kind: 'verified', recipients });
  await writeEmpty(target, name, new AbortController().signal);
}
