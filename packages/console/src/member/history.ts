/** Reads the versions of one key, newest first. */
import type { Bytes, Pair } from '@kv/ctl/browser';
import { historyService } from '@kv/proto/history';
import { toBytes } from '../data/bytes.js';
import type { Session } from './session.js';

export interface Change {
  readonly revision: bigint;
  readonly isDeletion: boolean;
  /** 0 if no time is recorded. */
  readonly timeMs: number;
  /** The revision at which this version can be read. That of a version which survived a compaction is the compact revision. */
  readonly readableAt: bigint;
}

export interface History {
  readonly changes: readonly Change[];
  readonly more: boolean;
  readonly compactRevision: bigint;
}

/** Returns at least `wanted` changes if there are that many. Values are not read. */
export async function historyOf(
  session: Session,
  key: Bytes,
  wanted: number,
  signal: AbortSignal,
): Promise<History> {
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
  return change === undefined || change.isDeletion
    ? undefined
    : session.store.get(key, change.readableAt);
}
