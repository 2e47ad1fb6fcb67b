/** Rewrites a database of etcd for `defrag` and `migrate`, as an offline operation. The caller holds etcd's lock. */
import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  BoltReader,
  BoltWriter,
  checkDatabase,
  FileSink,
  FileSource,
  type BoltBucket,
} from '@kv/bolt';
import type { Progress } from '@kv/ctl/grammar';
import { followLinks, runOperation } from '@kv/mvcc/offline';
import { importedBytes } from '@kv/snapshot';
import { utf8Encoder } from '@kv/wire';
import { WatchedSource } from './database-file.js';
import { failure } from './utility.js';

/** Pairs of the bucket `meta` that are to be different: undefined is none. */
export type MetaChanges = ReadonlyMap<string, Uint8Array | undefined>;

export async function rewriteDatabase(
  path: string,
  progress: Progress,
  changes: MetaChanges = new Map(),
): Promise<void> {
  const real = followLinks(path);
  const modifiedAt = (): bigint => statSync(real, { bigint: true }).mtimeNs;
  const before = modifiedAt();
  await runOperation({
    command: 'kvutl defrag or migrate',
    stage: `${real}.rewriting`,
    ownerLike: real,
    check: () => {
      using source = new FileSource(real);
      return [{ folder: dirname(real), bytes: importedBytes(source) }];
    },
    build: (stage) => {
      const next = join(stage.path, 'db');
      using source = new WatchedSource(real, progress);
      write(source, next, changes);
      return Promise.resolve(next);
    },
    verify: (next) => {
      using source = new FileSource(next);
      const problems = checkDatabase(new BoltReader(source));
      if (problems.length > 0) throw failure(problems.join('\n'));
      // No lock keeps etcd out on Windows, or with --assume-etcd-stopped.
      if (modifiedAt() !== before)
        throw failure(`${real} has changed while it was read: stop the etcd that runs there first`);
      return Promise.resolve(true);
    },
    moves: (next) => [{ from: next, to: real, replaces: true }],
    // The one rename completes the work, and the next run may ask for other changes.
    isCurrent: () => false,
  });
}

function write(source: FileSource, path: string, changes: MetaChanges): void {
  using sink = new FileSink(path);
  const writer = new BoltWriter(sink);
  const { root } = new BoltReader(source);
  for (const entry of root.entries()) {
    writer.openBucket(entry.key);
    const isMeta = Buffer.from(entry.key).toString('latin1') === 'meta';
    copyPairs(root.open(entry), writer, isMeta ? changes : new Map());
    writer.closeBucket();
  }
  writer.finish();
}

function copyPairs(from: BoltBucket, writer: BoltWriter, changes: MetaChanges): void {
  const added = [...changes].sort(([a], [b]) => (a < b ? -1 : 1));
  const putUntil = (name: string | undefined): void => {
    while (added[0] !== undefined && (name === undefined || added[0][0] <= name)) {
      const [key, value] = added.shift() ?? [''];
      if (value !== undefined) writer.put(utf8Encoder.encode(key), value);
    }
  };
  for (const { key, value } of from.entries()) {
    const name = changes.size === 0 ? '' : Buffer.from(key).toString('latin1');
    putUntil(name);
    if (!changes.has(name)) writer.put(key, value);
  }
  putUntil(undefined);
}
