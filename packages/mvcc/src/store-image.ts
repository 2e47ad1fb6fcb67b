/**
 * Exports a copy of the store as a byte stream, with its consistent index, revision and Raft configuration. These are
 * read from the copy itself, because it may include batches that ended after it was requested.
 */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { invariant } from '@kv/wire';
import type { ImageCheck, ImageForm } from './backend/image-form.js';
import { Bucket } from './bucket.js';
import type { StoreImage } from './options.js';
import { confStateKey, STATE_BUCKET, stateKey } from './store-core.js';
import type { StoreCore } from './store-core.js';
import { StoreState } from './store-state.js';
import { runToCompletion, verifyStore } from './verification.js';

const fullCheck: ImageCheck = {
  // The module is resolved by its package name, because a worker thread runs compiled code only.
  get module() {
    return pathToFileURL(createRequire(import.meta.url).resolve('@kv/mvcc/copying')).href;
  },
  verify(source) {
    runToCompletion(verifyStore(source));
  },
};

/**
 * Implements `MvccStore.exportImage` for the store's current database. Fails with `replaced` if a snapshot replaces
 * that database meanwhile.
 */
export async function exportStoreImage(
  core: StoreCore,
  signal: AbortSignal | undefined,
  form: ImageForm | undefined,
): Promise<StoreImage> {
  core.guard();
  invariant(!core.inTransaction, 'an image is taken between batches');
  core.commitGroup();
  const rows = [
    { bucket: STATE_BUCKET, key: stateKey },
    { bucket: 'meta', key: confStateKey },
  ];
  const image = await core.backend.exportImage(rows, signal, form, fullCheck);
  const [stored, conf] = image.rows;
  invariant(stored !== undefined, 'a store has its state row', { image: image.bytes });
  const { consistentIndex: index, term, revision } = StoreState.decode(stored, core.backend.name);
  const confState =
    conf === undefined ? undefined : new Bucket(core, 'meta').opened(confStateKey, conf);
  return { ...image, consistentIndex: { index, term }, revision, confState };
}
