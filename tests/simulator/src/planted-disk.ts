/** A planted defect in the WAL's disk: syncs report success too early. */
import type { FileSystem } from '@kv/wal';
import { changed } from './sabotage.js';

/** Wraps a file system so that a sync returns before the data is on stable storage. */
export function eagerSync(fileSystem: FileSystem): FileSystem {
  return changed(fileSystem, {
    open: (path, mode) => {
      const handle = fileSystem.open(path, mode);
      const syncNow = (): void => void handle.sync().catch(() => undefined);
      const sync = (): Promise<void> => {
        syncNow();
        return Promise.resolve();
      };
      return changed(handle, { sync, syncNow });
    },
  });
}
