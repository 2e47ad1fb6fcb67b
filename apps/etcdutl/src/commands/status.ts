/** `snapshot status`: what is in a backup, after each page of it was checked. */
import { existsSync } from 'node:fs';
import { humanBytes } from '@kv/base';
import { BoltReader, checkDatabase, type BoltBucket, type FileSource } from '@kv/bolt';
import { ExitCode } from '@kv/ctl';
import { ExitError } from '@kv/ctl/internal';
import { readRevisionKey } from '@kv/snapshot';
import { utf8Encoder, WireReader } from '@kv/wire';
import { crc32c } from '@kv/wire/crc32c';
import { withDatabase } from '../database-file.js';
import { outputOf } from '../output.js';
import { isPipe } from '../piped-input.js';
import { withUnpacked } from '../unpack.js';
import { failure, type UtilityCommand } from '../utility.js';

/** What etcdutl says about a backup. */
interface BackupStatus {
  readonly hash: number;
  readonly revision: number;
  readonly totalKey: number;
  readonly totalSize: number;
  readonly version: string;
}

export const status: UtilityCommand = async (utility) => {
  const [path] = utility.args;
  if (path === undefined || utility.args.length !== 1) {
    throw new ExitError(ExitCode.badArgs, 'snapshot status requires exactly one argument');
  }
  if (!isPipe(path) && !existsSync(path)) throw failure(`stat ${path}: no such file or directory`);
  const output = outputOf(utility);
  const found = await withUnpacked(path, (file) =>
    withDatabase(file, (database) => Promise.resolve(statusOf(database))),
  );
  output.print([
    { title: 'hash', key: 'hash', field: 'Hash', value: found.hash, text: found.hash.toString(16) },
    { title: 'revision', key: 'revision', field: 'Revision', value: found.revision },
    { title: 'total keys', key: 'totalKey', field: 'Keys', value: found.totalKey },
    {
      title: 'total size',
      key: 'totalSize',
      field: 'Size',
      value: found.totalSize,
      text: humanBytes(found.totalSize),
    },
    { title: 'version', key: 'version', field: 'Version', value: found.version },
  ]);
  return ExitCode.success;
};

function statusOf(source: FileSource): BackupStatus {
  const database = new BoltReader(source);
  const problems = checkDatabase(database);
  if (problems.length > 0) {
    const head = `snapshot file integrity check failed. ${problems.length} errors found.`;
    throw failure([head, ...problems].join('\n'));
  }
  const history = new History();
  let hash = 0;
  const add = (bytes: Uint8Array): void => {
    hash = crc32c(bytes, 0, bytes.length, hash);
  };
  for (const entry of database.root.entries()) {
    const name = Buffer.from(entry.key).toString('latin1');
    if (!entry.isBucket) throw failure(`nil bucket: ${JSON.stringify(name)}`);
    add(entry.key);
    for (const { key, value } of database.root.open(entry).entries()) {
      add(key);
      add(value);
      if (name === 'key') history.add(key, value);
    }
  }
  return {
    hash,
    revision: history.revision,
    totalKey: history.live.size,
    totalSize: database.bytes,
    version: versionOf(database.root.bucket(utf8Encoder.encode('meta'))),
  };
}

const versionOf = (meta: BoltBucket | undefined): string =>
  Buffer.from(meta?.get(utf8Encoder.encode('storageVersion')) ?? '').toString('latin1');

class History {
  revision = 0;
  readonly live = new Set<string>();

  add(key: Uint8Array, value: Uint8Array): void {
    const revision = readRevisionKey(key);
    if (revision === undefined) {
      const what = `error during bucket key iteration, name: "key" err: cannot parse revision key: `;
      throw failure(what + Buffer.from(key).toString('hex'));
    }
    this.revision = revision.main;
    const name = keyOf(value);
    if (revision.isTombstone) this.live.delete(name);
    else this.live.add(name);
  }
}

const KEY_FIELD = 0x0a;

/** The key of an encoded `mvccpb.KeyValue`, one character for each byte. */
function keyOf(keyValue: Uint8Array): string {
  const reader = new WireReader(keyValue);
  while (!reader.done) {
    const tag = reader.fieldTag();
    if (tag === KEY_FIELD) return Buffer.from(reader.bytes()).toString('latin1');
    reader.skip(tag);
  }
  return '';
}
