/**
 * Makes one consistent, compact copy of a running database. A worker thread writes it to a file, which is then read as
 * a stream.
 */
import { dirname } from 'node:path';
import { invariant } from '@kv/wire';
import { MvccError } from '../../errors.js';
import type { RowAddress } from '../backend.js';
import type { CopyRoom } from '../disk-space.js';
import type { ImageCheck, ImageForm } from '../image-form.js';
import { engineError } from './sqlite-errors.js';
import { WorkerHost } from './worker-host.js';
import type { CopyOutline } from './worker-protocol.js';

/**
 * How to make a snapshot copy of the database: its file format, its reserved disk space, and the callback that can
 * cancel it.
 */
export interface CopyPlan {
  /** The file format of the copy. If undefined, the copy is an SQLite database. */
  readonly form: ImageForm | undefined;
  readonly room: CopyRoom;
  /** Called after each part of the copy. It rejects to cancel the copy. */
  readonly check: () => Promise<void>;
  /** If this is given, the copy is written from front to back, and it is called whenever the file has grown to `bytes`. */
  readonly onGrown?: (bytes: number, outline: CopyOutline) => void;
}

/**
 * Copies the database at `path` into the empty file `target`. Returns the values that the requested rows have in the
 * copy.
 */
export async function writeCopy(
  path: string,
  target: string,
  rows: readonly RowAddress[],
  { form, room, check, onGrown }: CopyPlan,
): Promise<readonly (Uint8Array | undefined)[]> {
  const worker = new WorkerHost(path);
  const ask: WorkerHost['ask'] = (request) =>
    worker.ask(request).catch((error: unknown) => {
      throw copyError(error, target);
    });
  try {
    const isInOrder = onGrown !== undefined;
    let reply = await ask({ type: 'export', target, rows, module: form?.module, isInOrder });
    while (reply.type === 'exporting') {
      room.written(reply.bytes);
      if (reply.outline !== undefined) onGrown?.(reply.bytes, reply.outline);
      await check();
      reply = await ask({ type: 'export-more' });
    }
    invariant(reply.type === 'exported', 'an export is answered by one', { reply: reply.type });
    return reply.rows;
  } finally {
    await worker.close();
  }
}

/** With half of this, a verification spends a quarter of its time in full garbage collections. */
const VERIFYING_HEAP_MEBIBYTES = 64;

/**
 * Verifies the complete database copy at `path` in a worker thread. `check` can cancel the verification by throwing.
 * Rejects with MvccError `corrupt` if the copy is damaged.
 */
export async function verifyCopy(
  path: string,
  { module }: ImageCheck,
  check: CopyPlan['check'],
): Promise<void> {
  const worker = new WorkerHost(path, VERIFYING_HEAP_MEBIBYTES);
  try {
    let reply = await worker.ask({ type: 'verify', module });
    while (reply.type === 'verifying') {
      await check();
      reply = await worker.ask({ type: 'verify-more' });
    }
    invariant(reply.type === 'verified', 'a verification is answered by one', {
      reply: reply.type,
    });
  } finally {
    await worker.close();
  }
}

/** Rewords `disk-full` so that it refers to the copy. The store itself is unaffected and keeps working. */
export function copyError(error: unknown, target: string): MvccError {
  const found = engineError(error, target, 'copying the database');
  if (found.code !== 'disk-full') return found;
  const what = `${dirname(target)}: no space left on device for a copy of the store`;
  return new MvccError('disk-full', what, { cause: found });
}
