/** The `Examiner` of this machine: it reads the member's disk, and the backup as it looks from here. */
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import {
  Catalogue,
  formatSupersession,
  highestRevision,
  openPlace,
  readAllRevocations,
  readAllSupersessions,
  type BackupHistory,
} from '@kv/backup';
import type { FileSource } from '@kv/bolt';
import { withBucketSettings } from '../../bucket-settings.js';
import { withRestorePoint } from '../../continuous-backup.js';
import { failure } from '../../utility.js';
import { withBackupOf } from '../folder/try-restore.js';
import {
  comparePositions,
  type BackupContents,
  type BackupSource,
  type Examiner,
  type ExportOrder,
  type HistoryCopy,
  type Position,
} from '../model/copies.js';
import type { Places } from '../model/places.js';
import { inspectDisk, withDiskDatabase } from './disk-copy.js';

/** A backup of a year has a million files, so a listing may take any time while it makes progress. */
export const SILENCE_MS_MAX = 120_000;
const CHUNK_BYTES: number = 256 * 1024;

function copyOf(history: BackupHistory): HistoryCopy[] {
  const end = history.spans().at(-1)?.to;
  if (end === undefined) return [];
  const last = { term: end.term, index: end.index, revision: end.revision };
  const parent = history.origin?.parent;
  return [
    {
      id: history.id,
      etcdId: history.cluster,
      last,
      committed: last,
      timeMs: end.timeMs,
      firstIndex: history.files[0]?.index ?? 0,
      parent: parent && { id: parent.id, revision: parent.at.revision },
      highestRevision: highestRevision([history]),
    },
  ];
}

export function inspectBackup({ target, settings }: BackupSource): Promise<BackupContents> {
  return withBucketSettings(settings, async () => {
    // A call into a dead mount never returns, so a helper process makes it.
    const opened = await openPlace({ address: target, below: '', isIsolated: true });
    let timer: NodeJS.Timeout | undefined;
    const overdue = new Promise<never>((_, reject) => {
      timer = setTimeout(
        reject,
        SILENCE_MS_MAX,
        new Error(`the listing has made no progress for ${SILENCE_MS_MAX / 1000} s`),
      );
    });
    try {
      const stored = await Promise.race([opened.list('', () => timer?.refresh()), overdue]);
      return {
        histories: new Catalogue(stored).histories.flatMap(copyOf),
        records: (await readAllSupersessions(opened, stored)).map(formatSupersession),
        revocations: await readAllRevocations(opened, stored),
      };
    } finally {
      clearTimeout(timer);
      opened.close();
    }
  });
}

/** Yields the database and then its hash, as `snapshot save` writes them. */
function* snapshotOf(database: FileSource): Generator<Uint8Array> {
  const hash = createHash('sha256');
  for (let at = 0; at < database.bytes; at += CHUNK_BYTES) {
    const chunk = Buffer.from(database.read(at, Math.min(CHUNK_BYTES, database.bytes - at)));
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

/** Hands `sink` a snapshot of the copy. The workstation has no `places`, and reads only the backup. */
export function streamCopy(
  order: ExportOrder,
  places: Places | undefined,
  sink: (chunks: Iterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  const send = (database: FileSource, last: Position): Promise<void> => {
    if (comparePositions(last, order.last) === 0) return sink(snapshotOf(database));
    throw failure(`it now ends at entry ${last.index}, and no longer at ${order.last.index}`);
  };
  if (order.from === 'disk') {
    if (places === undefined) throw failure('this machine has no member');
    return withDiskDatabase(order, places, send);
  }
  const request = { history: order.history, at: { index: order.last.index } };
  return withBackupOf(
    { ...order, from: order.target },
    (backup) => withRestorePoint(backup, request, send),
    'mount it, and repeat the command.',
  );
}

/** The file has all keys and values, so only its owner may read it. */
export async function saveSnapshot(
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  path: string,
): Promise<void> {
  await using file = await open(path, 'w', 0o600);
  for await (const chunk of chunks) await file.writeFile(chunk);
}

export const localExaminer = (places?: Places): Examiner => ({
  inspectDisk: (source) => (places ? inspectDisk(source, places) : Promise.resolve(null)),
  inspectBackup,
  exportCopy: (order, path) => streamCopy(order, places, (chunks) => saveSnapshot(chunks, path)),
});
