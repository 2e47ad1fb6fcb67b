/** Replaces a store whose history the source can no longer continue. */
import { createHash } from 'node:crypto';
import { appendDigest, errorOf, hexOf } from '@kv/base';
import { databaseImage } from '@kv/snapshot';
import type { Feed } from './feed.js';
import { snapshotBackoffMs, stageNewStore } from './new-store.js';
import { recordOf, type FollowerParts } from './parts.js';
import { FollowError } from './ports.js';

/** The watch of the staged store, or why there is none and when to try again. */
export type Rebuilt =
  | { readonly feed: Feed }
  | { readonly problem: FollowError; readonly pauseMs: number };

export class Rebuilder {
  readonly #parts: FollowerParts;
  #failures = 0;
  /** A repeated attempt does not save the same store again. */
  #kept: { readonly revision: number; readonly path: string } | undefined;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
  }

  /** Saves the store as a snapshot file, and stages a new store. The old one serves reads meanwhile. */
  async stage(gap: Error): Promise<Rebuilt> {
    const parts = this.#parts;
    const { context, logger, settings } = parts;
    const { store } = context.state;
    try {
      if (this.#kept?.revision !== store.revision) {
        this.#kept = { revision: store.revision, path: await this.#keep() };
      }
      logger.log('warn', 'the follower cannot continue its history, and begins a new store', {
        reason: gap.message,
        revision: store.revision,
        'kept-file': this.#kept.path,
        hint: 'the file holds the old store and is never deleted. If the source was restored, it may hold writes that the source has lost',
      });
      const { earlierRevisions, snapshotRevision, sinceMs, differences } = recordOf(parts);
      const { hashesCompared, hashRevision, hashMs, scanMs } = recordOf(parts);
      const earlier = { sinceMs, differences, hashesCompared, hashRevision, hashMs, scanMs };
      const revisions = earlierRevisions + store.revision - snapshotRevision;
      // A `false` is not handed on, because the source may become protected while the store is staged.
      const protection = recordOf(parts).isProtected === true && { isProtected: true };
      const { config, ports } = context;
      const feed = await stageNewStore(
        { ...parts, config, random: ports.random },
        { ...earlier, ...protection, earlierRevisions: revisions, hasGap: true },
      );
      return { feed };
    } catch (cause) {
      const error = errorOf(cause);
      const hint =
        'code' in error && (error.code === 'ENOSPC' || error.code === 'disk-full')
          ? 'free some space on the disk of the data directory. The follower then continues by itself, or at its next start if a failed write has made it exit'
          : error instanceof FollowError
            ? error.hint
            : undefined;
      const text = `${gap.message}, and a new store could not be built: ${error.message}`;
      const pauseMs = snapshotBackoffMs(settings, ++this.#failures);
      return { problem: new FollowError('gap', text, { hint }), pauseMs };
    }
  }

  async #keep(): Promise<string> {
    const { context, files, signal } = this.#parts;
    const image = await context.state.store.exportImage(signal, databaseImage);
    try {
      const name = `revision-${image.revision}-${hexOf(context.storage.identity.clusterId)}.db`;
      return await files.keep(name, appendDigest(image.chunks, createHash('sha256')));
    } finally {
      await image.close();
    }
  }
}
