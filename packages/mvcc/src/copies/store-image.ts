/**
 * Exports a copy of the store as a byte stream, with its consistent index, revision and Raft configuration. These are
 * read from the copy itself, because it may include batches that ended after it was requested.
 */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { invariant } from '@kv/wire';
import type { BackendImage, RowAddress } from '../backend/backend.js';
import type { ImageCheck, ImageForm } from '../backend/image-form.js';
import { Bucket } from '../state/bucket.js';
import type { StoreImage } from '../api/options.js';
import { confStateKey, STATE_BUCKET, stateKey } from '../core/store-core.js';
import type { StoreCore } from '../core/store-core.js';
import { StoreState } from '../state/store-state.js';
import { runToCompletion, verifyStore } from '../state/verification.js';

export const fullCheck: ImageCheck = {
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
  const streaming = mayStream(core, form) ? streamImage(core, rows, signal, form) : undefined;
  const image = await (streaming ?? core.backend.exportImage(rows, signal, form, fullCheck));
  const [stored, conf] = image.rows;
  invariant(stored !== undefined, 'a store has its state row', { image: image.bytes });
  const { consistentIndex: index, term, revision } = StoreState.decode(stored, core.backend.name);
  const confState =
    conf === undefined ? undefined : new Bucket(core, 'meta').opened(confStateKey, conf);
  return { ...image, consistentIndex: { index, term }, revision, confState };
}

/**
 * A stream holds back compaction, so there is one at a time, and a compaction waits for one at most. Otherwise a series of snapshots could
 * hold it back for ever.
 */
function mayStream(core: StoreCore, form: ImageForm | undefined): boolean {
  const { backend, limits, state } = core;
  if (backend.streamImage === undefined || (form !== undefined && form.canStream !== true))
    return false;
  if (core.isStreaming || core.heldBackAfter === state.finishedCompactRevision) return false;
  return backend.size().inUseBytes >= limits.streamedImageBytesMin;
}

function streamImage(
  core: StoreCore,
  rows: readonly RowAddress[],
  signal: AbortSignal | undefined,
  form: ImageForm | undefined,
): Promise<BackendImage & Pick<StoreImage, 'isStreamed'>> | undefined {
  let isHolding = true;
  const release = (): void => {
    if (isHolding) core.isStreaming = false;
    isHolding = false;
  };
  core.isStreaming = true;
  return core.backend.streamImage?.(rows, signal, (form ?? fullCheck).module).then(
    (image) => ({ ...image, isStreamed: true, close: () => image.close().finally(release) }),
    (error: unknown) => {
      release();
      throw error;
    },
  );
}
