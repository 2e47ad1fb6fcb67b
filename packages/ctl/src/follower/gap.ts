/** Keeps commands from drawing conclusions about the revisions before a follower's gap. */
import type { FollowStatusResponse } from '@kv/proto/follow';
import { ExitCode, ExitError } from '../exit.js';
import { revisionIn, shown } from './ask.js';

/**
 * Throws if `compacted`, a revision that can no longer be read, lies before the gap. A version that has survived a compaction normally
 * shows the key's state at every later revision. After a restore it does not, because the restore has dropped the writes in between.
 */
export function refuseBeforeGap(status: FollowStatusResponse, compacted: bigint): void {
  // A new store learns the revision of its snapshot a moment after it opens.
  const start = status.snapshotRevision || revisionIn(status);
  if (!status.hasGap || compacted >= start) return;
  const files = status.keptFiles.map(shown).join(', ');
  const where =
    files === ''
      ? "the file that was moved out of the folder `kept` in the follower's data directory"
      : `${files} on the follower's machine`;
  throw new ExitError(
    ExitCode.error,
    `revision ${compacted} is from before a gap in the follower's history, which continues at revision ${start}. The source may have been restored in that gap, so the versions that are left need not be those of revision ${compacted}\nHint: The history before the gap is in ${where}. \`kvutl snapshot dump\` reads keys from such a file.`,
  );
}
