/**
 * A storage engine on a simulated disk, which keeps the contract of the port and promises nothing beyond it: a write is one record of a log,
 * so that a crash leaves all of it or nothing. Whoever breaks the contract is told.
 *
 * ```
 *   checksum of the rest (4) | length of the rest (4) | for each change: length of the key (4), of the value (4) | key | value
 * ```
 */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { Change, Listing, Pair, StorageEngine } from '@kv/engine';
import { keysOf, listPairs } from '@kv/engine/testing';
import { invariant } from '@kv/wire';
import type { FileHandle, FileSystem } from '@kv/wal';

const NUMBER_BYTES = 4;
const HEAD_BYTES = 2 * NUMBER_BYTES;
/** In the place of a length: the pair is removed. */
const REMOVED = 0xffff_ffff;
const PART_PAIRS_MAX = 16;

export interface LogEngineParts {
  readonly fileSystem: FileSystem;
  /** The folder of the engine. */
  readonly path: string;
  /** Whether a write can be read before it is durable. */
  readonly showsEarly: boolean;
  /** Resolves in a later turn of the process. */
  readonly turn: () => Promise<void>;
}

export class LogEngine implements StorageEngine {
  readonly #parts: LogEngineParts;
  readonly #file: FileHandle;
  readonly #pairsByKey: Map<string, Pair>;
  #size = 0;
  #state: 'idle' | 'writing' | 'failed' | 'closed' = 'idle';
  #openListings = 0;

  /** Begins a new log: a disk that failed shows what it will not keep. */
  static async open(parts: LogEngineParts): Promise<LogEngine> {
    const { fileSystem, path } = parts;
    fileSystem.makeDirectory(path);
    const [log, next] = [join(path, 'log'), join(path, 'next')];
    const pairs = fileSystem.list(path).includes('log')
      ? replay(fileSystem, log)
      : new Map<string, Pair>();
    const engine = new LogEngine(parts, fileSystem.open(next, 'create'), pairs);
    await engine.#append([...pairs.values()]);
    fileSystem.rename(next, log);
    await fileSystem.syncDirectory(path);
    return engine;
  }

  private constructor(parts: LogEngineParts, file: FileHandle, pairs: Map<string, Pair>) {
    this.#parts = parts;
    this.#file = file;
    this.#pairsByKey = pairs;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    invariant(this.#state !== 'closed', 'an engine is read until it is closed');
    return this.#pairsByKey.get(textOf(key))?.value.slice();
  }

  async write(changes: readonly Change[]): Promise<void> {
    invariant(this.#state === 'idle', 'writes follow each other, until one fails', {
      state: this.#state,
    });
    this.#state = 'writing';
    try {
      await this.#parts.turn();
      if (this.#parts.showsEarly) apply(this.#pairsByKey, changes);
      await this.#append(changes);
      if (!this.#parts.showsEarly) apply(this.#pairsByKey, changes);
      await this.#parts.turn();
      this.#state = 'idle';
    } catch (error) {
      this.#state = 'failed';
      throw error;
    }
  }

  pairs(from: Uint8Array, to: Uint8Array): Listing<Pair> {
    this.#openListings++;
    return listPairs(this.#pairsByKey, from, to, {
      partLength: PART_PAIRS_MAX,
      turn: this.#parts.turn,
      onClose: () => {
        this.#openListings--;
      },
    });
  }

  keys(from: Uint8Array, to: Uint8Array): Listing<Uint8Array> {
    return keysOf(this.pairs(from, to));
  }

  compact(): Promise<void> {
    return this.#parts.turn();
  }

  close(): Promise<void> {
    const state = this.#state;
    const openListings = this.#openListings;
    const isQuiet = state !== 'writing' && state !== 'closed' && openListings === 0;
    invariant(isQuiet, 'an engine is closed once, with nothing under way', { state, openListings });
    this.#state = 'closed';
    this.#file.close();
    return Promise.resolve();
  }

  /** Durable once it resolves. */
  async #append(changes: readonly Change[]): Promise<void> {
    const record = encode(changes);
    for (let at = 0; at < record.length;) {
      at += this.#file.write(record.subarray(at), this.#size + at);
    }
    this.#size += record.length;
    await this.#file.sync();
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

function apply(pairs: Map<string, Pair>, changes: readonly Change[]): void {
  for (const { key, value } of changes) {
    if (value === undefined) pairs.delete(textOf(key));
    else pairs.set(textOf(key), { key: new Uint8Array(key), value: new Uint8Array(value) });
  }
}

function encode(changes: readonly Change[]): Buffer {
  const parts = changes.flatMap(({ key, value }) => {
    const lengths = Buffer.alloc(2 * NUMBER_BYTES);
    lengths.writeUInt32LE(key.length);
    lengths.writeUInt32LE(value?.length ?? REMOVED, NUMBER_BYTES);
    return [lengths, key, value ?? new Uint8Array(0)];
  });
  const record = Buffer.concat([Buffer.alloc(HEAD_BYTES), ...parts]);
  record.writeUInt32LE(record.length - HEAD_BYTES, NUMBER_BYTES);
  record.writeUInt32LE(crc32(record.subarray(NUMBER_BYTES)));
  return record;
}

/** Up to the first record that a crash has left incomplete. */
function replay(fileSystem: FileSystem, path: string): Map<string, Pair> {
  const pairs = new Map<string, Pair>();
  const file = fileSystem.open(path, 'read');
  const log = Buffer.alloc(file.size());
  file.read(log, 0);
  file.close();
  for (let at = 0; at + HEAD_BYTES <= log.length;) {
    const end = at + HEAD_BYTES + log.readUInt32LE(at + NUMBER_BYTES);
    if (end > log.length) break;
    if (crc32(log.subarray(at + NUMBER_BYTES, end)) !== log.readUInt32LE(at)) break;
    apply(pairs, decode(log.subarray(at + HEAD_BYTES, end)));
    at = end;
  }
  return pairs;
}

function decode(bytes: Buffer): Change[] {
  const changes: Change[] = [];
  for (let at = 0; at < bytes.length;) {
    const keyAt = at + 2 * NUMBER_BYTES;
    const valueAt = keyAt + bytes.readUInt32LE(at);
    const length = bytes.readUInt32LE(at + NUMBER_BYTES);
    at = length === REMOVED ? valueAt : valueAt + length;
    const value = length === REMOVED ? undefined : bytes.subarray(valueAt, at);
    changes.push({ key: bytes.subarray(keyAt, valueAt), value });
  }
  return changes;
}
