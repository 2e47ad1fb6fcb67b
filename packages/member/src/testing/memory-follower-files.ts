/** The files of a follower in memory, for tests and the simulator. */
import type { Random } from '@kv/base';
import { MemoryBackend } from '@kv/mvcc/testing';
import { readDatabase, readRows, type ByteSource } from '@kv/snapshot';
import { FaultyDisk } from '@kv/wal/testing';
import type { FollowerFiles, ReceivedSnapshot } from '../follow/ports.js';
import { foundOn } from '../startup/restore.js';

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Buffer[] = [];
  for await (const chunk of chunks) all.push(Buffer.from(chunk));
  return Buffer.concat(all);
}

export class MemoryFollowerFiles implements FollowerFiles {
  /** The disk and the store of the member that was staged last. Its data directory is `/data`. */
  staged: { readonly disk: FaultyDisk; readonly memory: MemoryBackend } | undefined;
  readonly keptFiles: Map<string, Buffer> = new Map();
  /** While it is set, nothing can be written. */
  failure: Error | undefined;
  snapshots = 0;
  readonly #random: Random;
  readonly #segmentBytes: number;

  constructor(random: Random, segmentBytes: number) {
    this.#random = random;
    this.#segmentBytes = segmentBytes;
  }

  async receive(database: AsyncIterable<Uint8Array>): Promise<ReceivedSnapshot> {
    if (this.failure !== undefined) throw this.failure;
    const bytes = await collect(database);
    this.snapshots++;
    const source: ByteSource = {
      name: 'snapshot',
      bytes: bytes.length,
      read: (at, length) => bytes.subarray(at, at + length),
    };
    return {
      rows: (bucket) => readRows(source, bucket),
      stage: async (founder, adapt) => {
        const disk = new FaultyDisk(this.#random);
        const memory = new MemoryBackend({ readFile: (path) => disk.content(path) });
        const config = { ...founder, dataDir: '/data', walDir: '' };
        const wal = { fileSystem: disk, segmentBytes: this.#segmentBytes };
        await foundOn(wal, { config }, (_, founded) =>
          readDatabase(source, memory, adapt(founded)),
        );
        this.staged = { disk, memory };
      },
      discard: () => Promise.resolve(),
    };
  }

  async keep(name: string, snapshot: AsyncIterable<Uint8Array>): Promise<string> {
    if (this.failure !== undefined) throw this.failure;
    this.keptFiles.set(name, await collect(snapshot));
    return name;
  }

  kept(): readonly string[] {
    return [...this.keptFiles.keys()];
  }
}
