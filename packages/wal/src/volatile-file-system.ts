/** The FileSystem port in memory, for a log that nobody needs afterwards. Nothing is durable, and every directory exists. */
import { basename, dirname } from 'node:path';
import type { FileHandle, FileSystem } from './file-system.js';

interface Contents {
  bytes: Uint8Array;
}

const nothing = (): void => undefined;
const done = (): Promise<void> => Promise.resolve();

function handleOf(path: string, contents: Contents): FileHandle {
  const truncate = (size: number): void => {
    const kept = contents.bytes.subarray(0, size);
    contents.bytes = new Uint8Array(size);
    contents.bytes.set(kept);
  };
  return {
    path,
    size: () => contents.bytes.length,
    read(target, position) {
      const part = contents.bytes.subarray(position, position + target.length);
      target.set(part);
      return part.length;
    },
    write(source, position) {
      if (position + source.length > contents.bytes.length) truncate(position + source.length);
      contents.bytes.set(source, position);
      return source.length;
    },
    truncate,
    sync: done,
    syncNow: nothing,
    close: nothing,
  };
}

/** An empty one. */
export function volatileFileSystem(): FileSystem {
  const files = new Map<string, Contents>();
  const get = (path: string): Contents => {
    const contents = files.get(path);
    if (contents !== undefined) return contents;
    throw Object.assign(new Error(`no such file: ${path}`), { code: 'ENOENT' });
  };
  return {
    makeDirectory: nothing,
    list: (directory) =>
      [...files.keys()].filter((path) => dirname(path) === directory).map((path) => basename(path)),
    open(path, mode) {
      if (mode === 'create') files.set(path, { bytes: new Uint8Array(0) });
      return handleOf(path, get(path));
    },
    rename(from, to) {
      const contents = get(from);
      files.delete(from);
      files.set(to, contents);
    },
    remove(path) {
      get(path);
      files.delete(path);
    },
    syncDirectory: done,
  };
}
