/** A planted defect in the WAL's disk: syncs report success too early. */
import type { FileSystem } from '@kv/wal';

/** Wraps a file system so that a sync returns before the data is on stable storage. */
export function eagerSync(fileSystem: FileSystem): FileSystem {
  return {
    makeDirectory: (path) => {
      fileSystem.makeDirectory(path);
    },
    list: (path) => fileSystem.list(path),
    rename: (from, to) => {
      fileSystem.rename(from, to);
    },
    remove: (path) => {
      fileSystem.remove(path);
    },
    syncDirectory: (path) => fileSystem.syncDirectory(path),
    open: (path, mode) => {
      const handle = fileSystem.open(path, mode);
      return {
        path,
        size: () => handle.size(),
        read: (target, position) => handle.read(target, position),
        write: (source, position) => handle.write(source, position),
        truncate: (size) => {
          handle.truncate(size);
        },
        sync: () => {
          handle.sync().catch(() => undefined);
          return Promise.resolve();
        },
        syncNow: () => {
          handle.sync().catch(() => undefined);
        },
        close: () => {
          handle.close();
        },
      };
    },
  };
}
