/**
 * The real files of a simulated member. Nothing is synced, because a crash here is a killed process: the cluster simulator covers power
 * loss. What would start a worker thread in every seed is done on the main thread, since a thread costs more than the rest of a step.
 */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, statSync, truncateSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { openStore } from '@kv/engine';
import type { Backend, BackendImage } from '@kv/mvcc';
import { nodeFileSystem, type FileSystem } from '@kv/wal';
import type { SimulatedTime } from './time.js';

/** More rows, records and bytes than a store of a seed has. */
const ALL = 1_000_000;

export const storeIn = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db');

/** Where a takeover with a new `--wal-dir` puts the log. It lies in the data directory, so that copies of a disk include it. */
export const separateLogIn = (dataDir: string): string => join(dataDir, 'log');

/** The `--wal-dir` that the member of this data directory needs; empty for the default. */
export const walDirOf = (dataDir: string): string =>
  existsSync(separateLogIn(dataDir)) ? separateLogIn(dataDir) : '';

/** The real file system, without the calls that go through the thread pool. */
export const immediateFileSystem: FileSystem = {
  makeDirectory: (path) => {
    nodeFileSystem.makeDirectory(path);
  },
  list: (path) => nodeFileSystem.list(path).toSorted(),
  open: (path, mode) =>
    Object.assign(nodeFileSystem.open(path, mode), {
      writeLarge: undefined,
      sync: () => Promise.resolve(),
      syncNow: () => undefined,
    }),
  rename: (from, to) => {
    nodeFileSystem.rename(from, to);
  },
  remove: (path) => {
    nodeFileSystem.remove(path);
  },
  syncDirectory: () => Promise.resolve(),
};

/** Changes a real backend so that its asynchronous methods end at a repeatable moment. */
export function repeatable(backend: Backend, time: SimulatedTime): Backend {
  const close = backend.close.bind(backend);
  const exportImage = backend.exportImage.bind(backend);
  const prepareReplacement = backend.prepareReplacement.bind(backend);
  const replace = backend.replace.bind(backend);
  const methods: Partial<Backend> = {
    checkpoint: () => Promise.resolve(),
    assertRoom: () => Promise.resolve(),
    // A writer thread would commit whenever it likes.
    writeInThread: () => undefined,
    close: () => time.alone(close),
    prepareReplacement: (path) => time.alone(() => prepareReplacement(path)),
    replace: () => repeatable(replace(), time),
    exportImage: (rows = [], signal, form) => {
      if (form !== undefined) {
        const found = rows.map(({ bucket, key }) => backend.readRow(bucket, key));
        return Promise.resolve(imageOf(form.copy(backend), found));
      }
      return time.alone(async () => {
        const image = await exportImage(rows, signal);
        try {
          return imageOf(await buffer(Readable.from(image.chunks)), image.rows);
        } finally {
          await image.close();
        }
      });
    },
  };
  return Object.assign(backend, methods);
}

function imageOf(bytes: Uint8Array, rows: BackendImage['rows']): BackendImage {
  return { bytes: bytes.length, rows, chunks: streamOf(bytes), close: () => Promise.resolve() };
}

export async function* streamOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes);
}

/** The paths of all files below a directory, relative to it and sorted. */
export function filesBelow(directory: string): readonly string[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(directory, join(entry.parentPath, entry.name)))
    .sort();
}

/** More than any log segment of a seed holds. */
const SEGMENT_CONTENT_BYTES_MAX: number = 32 * 1024;

/**
 * The offline operations leave zeros at the end of a log segment. Reading, copying and hashing them would slow down each seed, so they are
 * cut off, as if the operation had been built with smaller segments.
 */
export function trimLogSegments(directory: string): void {
  for (const name of filesBelow(directory).filter((each) => each.endsWith('.wal'))) {
    const path = join(directory, name);
    if (statSync(path).size > SEGMENT_CONTENT_BYTES_MAX)
      truncateSync(path, SEGMENT_CONTENT_BYTES_MAX);
  }
}

/** Lock files and SQLite's shared-memory index hold no data, and even a reader may create them. */
const HOLDS_NO_DATA = /\.lock$|-shm$/;

/** The digest of each file below a directory, by its relative path. */
export type Tree = ReadonlyMap<string, string>;

export function readTree(directory: string): Tree {
  const digestOf = (name: string): string =>
    createHash('sha1')
      .update(readFileSync(join(directory, name)))
      .digest('hex');
  const names = filesBelow(directory).filter((name) => !HOLDS_NO_DATA.test(name));
  return new Map(names.map((name) => [name, digestOf(name)]));
}

/** The files that were added, changed or removed since `before` was read. */
export function changesSince(before: Tree, directory: string): readonly string[] {
  const after = readTree(directory);
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name));
}

/** Every record and row of the store in a data directory, without any check. A copy in `scratch` is read, since opening changes files. */
export async function dumpStore(dataDir: string, scratch: string): Promise<string> {
  cpSync(dirname(storeIn(dataDir)), dirname(storeIn(scratch)), { recursive: true });
  const backend = await openStore(storeIn(scratch));
  try {
    const rows = backend
      .bucketNames()
      .map((name) => [name, backend.scanRows(name, undefined, ALL)]);
    return JSON.stringify([rows, backend.scanRecords(0, ALL, ALL)]);
  } finally {
    await backend.close();
  }
}
