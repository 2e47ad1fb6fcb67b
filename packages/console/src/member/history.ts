/** Reads the versions of one key, newest first. */
import { hasCode, spanOfKey, type Bytes, type Pair } from '@kv/ctl/browser';
import { historyService } from '@kv/proto/history';
import { toBytes } from '../data/bytes.js';
import { gapIf, type Listed } from './listed.js';
import { isAbsent } from './problems.js';
import { readPage } from './reads.js';
import type { Session } from './session.js';

export interface Change {
  readonly revision: bigint;
  readonly isDeletion: boolean;
  /** 0 if no time is recorded. */
  readonly timeMs: number;
  /** The revision at which this version can be read. That of a version which survived a compaction is the compact revision. */
  readonly readableAt: bigint;
}

export interface History extends Listed<Change> {
  /** The change before the last item, with which that is compared. */
  readonly older: Change | undefined;
  readonly compactRevision: bigint;
}

interface Versions {
  readonly changes: readonly Change[];
  readonly more: boolean;
  readonly compactRevision: bigint;
  /** Set if the list ends where the key did not exist, and the member cannot say whether it existed before. */
  readonly mayHaveEarlier?: boolean;
}

interface HistoryRequest {
  readonly key: Bytes;
  /** The list has at least this many changes if there are that many. */
  readonly wanted: number;
  readonly signal: AbortSignal;
}

/** Lists the changes without reading their values. */
export async function historyOf(session: Session, request: HistoryRequest): Promise<History> {
  // The member lists a history linearizably, which without a leader would only end in a timeout.
  const { hasLeader } = session.status.value;
  const versions = hasLeader
    ? await listed(session, request).catch((error: unknown) => {
        if (!isAbsent(error)) throw error;
        return walked(session, request);
      })
    : await walked(session, request);
  const { changes, compactRevision, mayHaveEarlier = false } = versions;
  const more = versions.more || changes.length > request.wanted;
  return {
    items: changes.slice(0, request.wanted),
    older: changes[request.wanted],
    compactRevision,
    gaps: [
      ...gapIf(more, 'cutOff', 'There are older versions.'),
      ...gapIf(
        mayHaveEarlier,
        'unavailable',
        `Versions from before a deletion are absent, because ${hasLeader ? 'etcd cannot list them' : 'this member knows no leader'}.`,
      ),
      ...gapIf(
        !more && compactRevision > 0n,
        'unavailable',
        `History before revision ${compactRevision} was compacted.`,
      ),
    ],
  };
}

/** For etcd, and for a member without a leader. A read just before a version finds the version before it, but that does not lead across a deletion. */
async function walked(
  session: Session,
  { key, wanted, signal }: HistoryRequest,
): Promise<Versions> {
  const changes: Change[] = [];
  const read = (revision: bigint): ReturnType<typeof readPage> =>
    readPage(session, spanOfKey(key), { revision, keysOnly: true }, signal);
  let page = await read(0n);
  for (let readAt = page.revision; changes.length <= wanted;) {
    const revision = page.pairs[0]?.modRevision;
    if (revision === undefined) {
      // Revision 1 is the empty store.
      return { changes, more: false, compactRevision: 0n, mayHaveEarlier: readAt > 1n };
    }
    const change = { revision, isDeletion: false, timeMs: 0, readableAt: revision };
    try {
      page = await read(revision - 1n);
    } catch (error) {
      if (!hasCode(error, 'compacted')) throw error;
      changes.push({ ...change, readableAt: readAt });
      return { changes, more: false, compactRevision: revision };
    }
    changes.push(change);
    readAt = revision - 1n;
  }
  return { changes, more: true, compactRevision: 0n };
}

async function listed(
  session: Session,
  { key, wanted, signal }: HistoryRequest,
): Promise<Versions> {
  const changes: Change[] = [];
  for (let revision = 0n; ;) {
    const page = await session.client.raw.call(
      historyService.changes,
      { key: toBytes(key), revision },
      { signal },
    );
    const { compactRevision } = page;
    for (const change of page.changes) {
      changes.push({
        revision: change.revision,
        isDeletion: change.deleted,
        timeMs: Number(change.timeMs),
        readableAt: change.revision < compactRevision ? compactRevision : change.revision,
      });
      revision = change.revision - 1n;
    }
    const more = changes.length > wanted;
    if (more || page.changes.length === 0) return { changes, more, compactRevision };
  }
}

export async function versionOf(
  session: Session,
  key: Bytes,
  change: Change | undefined,
): Promise<Pair | undefined> {
  if (change === undefined || change.isDeletion) return undefined;
  const options = { revision: change.readableAt };
  return (await readPage(session, spanOfKey(key), options, session.closed)).pairs[0];
}
