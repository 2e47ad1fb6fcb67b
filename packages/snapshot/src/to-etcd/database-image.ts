/** The `ImageForm` that makes `MvccStore.exportImage` produce its copy in etcd's file format. */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { MemoryFile } from '@kv/bolt';
import { StoreContents, type ImageForm } from '@kv/mvcc';
import { writeDatabase } from './write-database.js';

export const databaseImage: ImageForm = {
  // The module is resolved by its package name, because a worker thread runs compiled code only.
  get module() {
    const path = createRequire(import.meta.url).resolve('@kv/snapshot/copy');
    return pathToFileURL(path).href;
  },
  canStream: true,
  copy(source) {
    const file = new MemoryFile();
    for (const _ of writeDatabase(new StoreContents(source), file));
    return file.contents;
  },
};
