/**
 * Finds out whether the old cluster still writes its backup. Only a leader that a quorum has confirmed does, once in every interval and also
 * while no client writes. So a backup that grows proves a quorum, even if no member can be reached. One that does not grow proves nothing.
 */
import { errorOf } from '@kv/base';
import { failure } from '../../utility.js';
import { comparePositions, type HistoryCopy } from '../model/copies.js';
import { configOf } from '../model/settings.js';
import type { Findings, Reader } from './gather.js';
import { clusterIdsOf } from './remains.js';

export interface Timing {
  readonly wallMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

/** How much later than its interval a round of the backup may end. */
const MARGIN_MS = 5000;
const POLL_MS = 5000;

interface Watched {
  readonly copy: HistoryCopy;
  readonly reader: Reader;
}

function watchedIn(findings: Findings): Watched[] {
  const ids = clusterIdsOf(findings);
  return findings.ranking.all
    .flatMap(({ candidate, lineage }) => {
      const [reader] = findings.readers.get(candidate) ?? [];
      const isOwn = lineage !== 'superseded' && ids.includes(candidate.copy.etcdId);
      return candidate.kind === 'history' && isOwn && reader
        ? [{ copy: candidate.copy, reader }]
        : [];
    })
    .sort((a, b) => b.copy.timeMs - a.copy.timeMs);
}

/** Lists the backup once more, and resolves with the new end of a history that has grown since `findings`. */
export async function growthSince(findings: Findings): Promise<HistoryCopy | undefined> {
  const watched = watchedIn(findings);
  if (watched[0] === undefined) return undefined;
  const { examiner, settings, target = '' } = watched[0].reader;
  const { histories } = await examiner
    .inspectBackup({ target, settings })
    .catch((error: unknown) => {
      throw failure(
        `nothing was changed, because the backup could not be read again: ${errorOf(error).message}`,
        error,
      );
    });
  return histories.find((now) => {
    if (!watched.some(({ copy }) => copy.etcdId === now.etcdId)) return false;
    const before = findings.ranking.all.find(({ candidate }) => candidate.id === now.id)?.candidate;
    if (before === undefined) return true;
    return (comparePositions(now.last, before.copy.last) || now.timeMs - before.copy.timeMs) > 0;
  });
}

/** Like `growthSince`, but waits until the next round of the backup is overdue. That takes no time if the cluster has been down for longer. */
export async function watchBackup(
  findings: Findings,
  { wallMs, sleep }: Timing,
  print: (line: string) => void,
): Promise<HistoryCopy | undefined> {
  const [newest] = watchedIn(findings);
  if (newest === undefined) return undefined;
  const { backupIntervalMs } = configOf(new Map(Object.entries(newest.reader.settings)));
  // The leader's clock may be ahead of the workstation's.
  const endMs = Math.min(newest.copy.timeMs, wallMs()) + backupIntervalMs + MARGIN_MS;
  if (endMs - wallMs() > 2 * POLL_MS)
    print(
      `The backup was written a moment ago. Watching it for ${Math.ceil((endMs - wallMs()) / 1000)} s, to see whether a quorum is alive.`,
    );
  for (;;) {
    const leftMs = endMs - wallMs();
    const grown = await growthSince(findings);
    if (grown !== undefined || leftMs <= 0) return grown;
    await sleep(Math.min(leftMs, backupIntervalMs, POLL_MS));
  }
}
