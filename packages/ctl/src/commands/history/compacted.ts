/** Reads keys at a revision that was compacted. A compaction keeps the last version of each key, however old that is. */
import { fromBytes, quote, type ByteString } from '@kv/cli';
import type { RangeRequest } from '@kv/proto/kv';
import { scan } from '../../changes/scan.js';
import type { Session } from '../../connect/session.js';
import { ExitCode, ExitError } from '../../exit.js';
import { askStatus } from '../../follower/ask.js';
import { refuseBeforeGap } from '../../follower/gap.js';
import type { Io } from '../../io.js';
import { quotedForShell } from '../../print/words.js';
import { Cluster } from './cluster.js';
import { scopeOfKey, type Scope } from './scope.js';

/**
 * Returns the revision at which to read the scopes as they were at `wanted`. If `wanted` was compacted, that is the oldest revision that
 * is left, provided that no key has changed between the two. If no version from `wanted` has survived, this returns `wanted`, so that
 * the read fails as usual. Keys with a prefix in `excluded` do not count.
 */
export async function readableRevision(
  cluster: Cluster,
  scopes: readonly Scope[],
  wanted: bigint,
  { excluded = [], io }: { readonly excluded?: readonly ByteString[]; readonly io: Io },
): Promise<bigint> {
  const oldest = await cluster.oldestRevision(scopes[0]?.span.start ?? '', wanted);
  if (oldest === wanted) return wanted;
  const isExcluded = (key: ByteString): boolean => excluded.some((each) => key.startsWith(each));
  let hasSurvivor = false;
  let lost: ByteString | undefined;
  for (const { span, isKey } of scopes) {
    let isEmpty = true;
    for await (const { key, modRevision } of scan(cluster, span, oldest, true)) {
      isEmpty = false;
      if (isExcluded(key)) continue;
      if (modRevision <= wanted) hasSurvivor = true;
      else lost ??= key;
      if (hasSurvivor && lost !== undefined) break;
    }
    // The key may have been deleted between the two revisions.
    if (isKey && isEmpty && !isExcluded(span.start)) lost ??= span.start;
  }
  if (!hasSurvivor) return wanted;
  if (lost !== undefined) {
    throw new ExitError(
      ExitCode.error,
      `revision ${wanted} was compacted, so it is unknown whether ${quote(lost)} existed then, and with which value. Give revision ${oldest} instead, which has the oldest versions that are left\nHint: --exclude ${quotedForShell(lost)} leaves the keys with that prefix as they are.`,
    );
  }
  if (!scopes.every(({ isKey }) => isKey)) {
    io.stderr(
      `Warning: Revision ${wanted} was compacted. Its versions have survived, except for any key that was deleted by revision ${oldest}. Only a backup has such a key.\n`,
    );
  }
  return oldest;
}

/** `readableRevision` for a request that reads one key. */
export async function readableRevisionOfKey(
  session: Session,
  { key, revision, serializable }: RangeRequest,
  io: Io,
): Promise<bigint> {
  // The search takes linearizable reads, and a serializable request must work without a quorum.
  if (serializable) return revision;
  const scopes = [scopeOfKey(fromBytes(key))];
  const readable = await readableRevision(new Cluster(session), scopes, revision, { io });
  const follower = readable === revision ? undefined : await askStatus(session);
  if (follower !== undefined) refuseBeforeGap(follower, revision);
  return readable;
}
