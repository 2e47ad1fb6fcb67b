/**
 * Writes a snapshot of a store as an SQLite database, which every member and tool can read. Other formats are converted
 * from that database.
 */
import { createRequire } from 'node:module';
import { rm } from 'node:fs/promises';
import { MvccError, type RowAddress } from '@kv/mvcc';
import { writeCopy, type CopyPlan } from '@kv/mvcc/backend';
import { RequestThread, ThreadError } from '@kv/threads';
import type { ImageRequest, ImageTask } from './image-protocol.js';
import { sendStore } from './send-store.js';
import type { Snapshot } from './snapshot.js';

export async function writeImage(
  snapshot: Snapshot,
  target: string,
  rows: readonly RowAddress[],
  plan: CopyPlan,
): Promise<readonly (Uint8Array | undefined)[]> {
  if (plan.form === undefined) return writeStore(snapshot, target, rows, plan);
  // With this name, the cleanup after a crash removes the file together with the copy.
  const store = `${target}.store`;
  try {
    await writeStore(snapshot, store, [], plan);
    return await writeCopy(store, target, rows, plan);
  } finally {
    for (const suffix of ['', '-wal', '-shm']) await rm(`${store}${suffix}`, { force: true });
  }
}

async function writeStore(
  snapshot: Snapshot,
  target: string,
  wanted: readonly RowAddress[],
  { room, check }: CopyPlan,
): Promise<readonly (Uint8Array | undefined)[]> {
  const workerData: ImageTask = { target };
  const thread = new RequestThread<ImageRequest, number>({
    // The module is resolved by its package name, because a worker thread runs compiled code only.
    module: createRequire(import.meta.url).resolve('@kv/engine/image-thread'),
    name: `the thread that writes ${target}`,
    workerData,
  });
  try {
    return await sendStore(snapshot, wanted, async (part) => {
      room.written(await thread.request(part).catch(throwCopyError));
      await check();
    });
  } finally {
    await thread.terminate();
  }
}

/** Rethrows an error of the thread as an MvccError. Only a full disk and damage keep their code, because callers react to those. */
function throwCopyError(error: unknown): never {
  // A crash keeps its original error, which the caller classifies like any other error of the copy.
  if (error instanceof ThreadError && error.code === 'crashed') throw error.cause;
  const { code, message } = error as NodeJS.ErrnoException;
  throw new MvccError(code === 'disk-full' || code === 'corrupt' ? code : 'io', message);
}
