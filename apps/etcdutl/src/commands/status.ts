/** `snapshot status`: what is in a backup, after each page of it was checked. */
import { existsSync } from 'node:fs';
import { humanBytes } from '@kv/base';
import {
  BoltReader,
  checkDatabase,
  type BoltBucket,
  type BoltCursor,
  type FileSource,
} from '@kv/bolt';
import { ExitCode } from '@kv/ctl';
import { ExitError } from '@kv/ctl/internal';
import { RevisionReader } from '@kv/snapshot';
import { utf8Encoder, WireReader, WireType } from '@kv/wire';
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
  const hash = new SpanChecksum();
  for (const entry of database.root.entries()) {
    const name = Buffer.from(entry.key).toString('latin1');
    if (!entry.isBucket) throw failure(`nil bucket: ${JSON.stringify(name)}`);
    hash.add(entry.key, 0, entry.key.length);
    const pairs = database.root.open(entry).cursor();
    while (pairs.next()) {
      hash.add(pairs.bytes, pairs.keyStart, pairs.valueEnd);
      if (name === 'key') history.add(pairs);
    }
  }
  return {
    hash: hash.value,
    revision: history.revision,
    totalKey: history.live.size,
    totalSize: database.bytes,
    version: versionOf(database.root.bucket(utf8Encoder.encode('meta'))),
  };
}

const versionOf = (meta: BoltBucket | undefined): string =>
  Buffer.from(meta?.get(utf8Encoder.encode('storageVersion')) ?? '').toString('latin1');

/** A CRC-32C that joins adjacent spans, such as the pairs of a page, because long input is several times cheaper for each byte. */
class SpanChecksum {
  #before = 0;
  #bytes: Uint8Array = new Uint8Array(0);
  #start = 0;
  #end = 0;

  /** `bytes` must not change afterwards. */
  add(bytes: Uint8Array, start: number, end: number): void {
    if (bytes !== this.#bytes || start !== this.#end) {
      this.#before = this.value;
      this.#bytes = bytes;
      this.#start = start;
    }
    this.#end = end;
  }

  get value(): number {
    return crc32c(this.#bytes, this.#start, this.#end, this.#before);
  }
}

class History {
  revision = 0;
  readonly live = new Set<string>();
  readonly #key = new RevisionReader();

  add({ bytes, keyStart, valueStart, valueEnd }: BoltCursor): void {
    if (!this.#key.read(bytes, keyStart, valueStart)) {
      const what = `error during bucket key iteration, name: "key" err: cannot parse revision key: `;
      throw failure(what + bytes.toString('hex', keyStart, valueStart));
    }
    this.revision = this.#key.main;
    const name = keyOf(bytes, valueStart, valueEnd);
    if (this.#key.isTombstone) this.live.delete(name);
    else this.live.add(name);
  }
}

const KEY_FIELD = 1;

/** The key of the `mvccpb.KeyValue` in `bytes[start, end)`, one character for each byte. */
function keyOf(bytes: Buffer, start: number, end: number): string {
  const reader = new WireReader(bytes, start, end);
  while (reader.next()) {
    if (reader.is(KEY_FIELD, WireType.length))
      return bytes.toString('latin1', reader.from, reader.to);
  }
  return '';
}
