/** Converts the store of a stopped member to another storage engine, as an offline operation. */
import { createWriteStream } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pipeline } from 'node:stream/promises';
import { MvccError, MvccStore, type Backend } from '@kv/mvcc';
import { LockFile, verifyStore } from '@kv/mvcc/internal';
import { followLinks, runOperation, sizeOf } from '@kv/mvcc/offline';
import { loadEngine, type EngineName, type LoadEngine } from './engines.js';
import { completeConversion, findEngine, openStore, stagingFolderOf } from './member-store.js';
import { openEngineBackend } from './open-backend.js';

export interface ConvertOptions {
  readonly load?: LoadEngine;
  /** Called before each step. */
  readonly onStep?: (step: 'copying' | 'comparing' | 'replacing') => void;
}

export interface Converted {
  readonly from: EngineName;
  /** The hash of the whole store, which is the same before and after. */
  readonly hash: number;
  readonly revision: number;
}

/**
 * Converts the store at `path` to the engine `to`. It is replaced only by a durable copy with the same hash, so an
 * earlier failure or crash leaves it unchanged. Resolves with undefined if the store already uses that engine.
 *
 * @throws `MvccError` with `in-use` while a member has the store open, or with `corrupt`, `disk-full` or `io`.
 */
export async function convertStore(
  path: string,
  to: EngineName,
  { load = loadEngine, onStep = () => undefined }: ConvertOptions = {},
): Promise<Converted | undefined> {
  // The engine may not be installed, so load it before anything is written. Opening the store finishes an interrupted
  // conversion.
  const module = to === 'sqlite' ? undefined : await load(to);
  const opened = await openStore(path, { load });
  const { inUseBytes } = opened.size();
  await opened.close();
  const from = findEngine(path) ?? 'sqlite';
  if (from === to) return undefined;
  const real = followLinks(path);
  const open = (store: string): Promise<Backend> => openStore(store, { locked: false, load });
  // A store on another engine than SQLite is first written out as a file, which is then copied.
  const bytes = from === 'sqlite' ? inUseBytes : 2 * inUseBytes;
  return runOperation({
    command: `kvutl convert --storage-engine=${to}`,
    stage: stagingFolderOf(path),
    ownerLike: real,
    lock: () => {
      const lock = LockFile.acquireStore(path);
      return {
        [Symbol.dispose]: () => {
          lock.release();
        },
      };
    },
    check: () => {
      if (findEngine(path) !== from) {
        throw new MvccError('in-use', `another command has just converted ${path}`);
      }
      return [{ folder: dirname(real), bytes }];
    },
    build: async (stage) => {
      onStep('copying');
      const copy = join(stage.path, 'db');
      const file = module === undefined ? copy : join(stage.path, 'file');
      if (from !== 'sqlite') await exportFile(await open(path), file);
      if (module === undefined) return copy;
      let backend: Backend = await openEngineBackend(copy, to, module, { locked: false });
      try {
        await backend.prepareReplacement(from === 'sqlite' ? real : file);
        backend = backend.replace();
      } finally {
        await backend.close();
      }
      return copy;
    },
    verify: async (copy) => {
      onStep('comparing');
      const before = await summarize(await open(path));
      await verifyCopy(await open(copy));
      const after = await summarize(await open(copy));
      const [old, found] = [JSON.stringify(before), JSON.stringify(after)];
      if (old !== found) {
        throw new MvccError('corrupt', `the copy of ${path} differs: ${found} instead of ${old}`);
      }
      // Only the file itself is moved into place.
      if (sizeOf(`${copy}-wal`) > 0) throw new MvccError('io', `${copy} was not closed cleanly`);
      onStep('replacing');
      return { from, hash: before.hash, revision: before.revision };
    },
    moves: (copy) => [{ from: copy, to: `${real}.next` }],
    finish: () => {
      completeConversion(real);
    },
  });
}

async function exportFile(backend: Backend, target: string): Promise<void> {
  try {
    const image = await backend.exportImage();
    try {
      await pipeline(image.chunks, createWriteStream(target, { mode: 0o600 }));
    } finally {
      await image.close();
    }
  } finally {
    await backend.close();
  }
}

/** The hash reads records in their order. This also finds one that is stored under a damaged number, where no read would find it. */
async function verifyCopy(backend: Backend): Promise<void> {
  try {
    for (const _ of verifyStore(backend)) await nextTurn();
  } finally {
    await backend.close();
  }
}

interface Summary {
  readonly format: number;
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  readonly hash: number;
}

/** Opening the store verifies the checksum of every head, and the hash reads everything else. */
async function summarize(backend: Backend): Promise<Summary> {
  const store = await MvccStore.open(backend);
  try {
    const task = store.hash();
    let hash: number | undefined;
    while ((hash = task.step()) === undefined) await nextTurn();
    return { format: store.format, ...store.consistentIndex, revision: store.revision, hash };
  } finally {
    await store.close();
  }
}
