/** The worker thread that writes a copy of a store as an SQLite database. `writeImage` starts it, and sends it the store in parts. */
import { getPriority, setPriority } from 'node:os';
import { isMainThread, workerData } from 'node:worker_threads';
import { system } from '@kv/base/system';
import { SqliteBackend } from '@kv/mvcc';
import { followCompression } from '@kv/mvcc/internal';
import { copyNiceness } from '@kv/mvcc/backend';
import { serveRequests } from '@kv/threads/worker';
import { takePart, type ImageRequest, type ImageTask } from './image-protocol.js';

/** Writes one part in a transaction, and returns the size of the copy so far. */
async function write(backend: SqliteBackend, request: ImageRequest): Promise<number> {
  if (request.type === 'runs') followCompression(backend);
  backend.begin();
  takePart(backend, request);
  backend.commit();
  const { bytes } = backend.size();
  if (request.type === 'end') await backend.close();
  return bytes;
}

if (!isMainThread) {
  if (system.hasThreadPriorities) setPriority(Math.min(19, getPriority() + copyNiceness));
  const { target } = workerData as ImageTask;
  // The copy is opened as a draft, because it is not needed after a crash.
  const backend = await SqliteBackend.open(target, { locked: false, isDraft: true });
  serveRequests((request: ImageRequest) => write(backend, request));
}
