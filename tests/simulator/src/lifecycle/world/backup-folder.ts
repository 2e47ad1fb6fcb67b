/**
 * The real folder that all clusters of a seed back up to. Members reach it through a target whose requests take simulated time, so that a
 * crash can fall between any two of them. kvutl reads the same files through the product's own target.
 */
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { BackupTarget } from '@kv/backup';
import type { Author } from '../model/backup-history.js';
import { BackupModel } from '../model/backup-model.js';
import { demand } from '../violation.js';
import { filesBelow, streamOf } from './disk.js';
import { SECRET } from './keys.js';
import type { SimulatedTime } from './time.js';

/** The process that uses a target. */
export interface TargetUser {
  /** Whether the process has recipients. */
  readonly encrypts: boolean;
  /** Resolves when a request has reached the folder. Rejects if the process is killed before that. */
  travel(): Promise<void>;
  author(): Author;
}

/**
 * Returns the name under which the model and the trace know a file, or undefined if they do not. An encrypted file counts for as long as
 * its digest file exists, whose own name is random. A note of kvutl has the real time in its name.
 */
function modelNameOf(name: string): string | undefined {
  return /\.(age|verified)$/.test(name) ? undefined : name.replace(/\.[\da-f-]+\.digest$/, '');
}

export class BackupFolder {
  readonly path: string;
  readonly model: BackupModel = new BackupModel();
  /** While this is false, every request of a member fails. */
  isReachable = true;
  /** The size of each file. Members list the folder every second, which would be slow on the disk. */
  readonly #sizes = new Map<string, number>();
  readonly #time: SimulatedTime;
  readonly #log: (line: string) => void;

  constructor(path: string, time: SimulatedTime, log: (line: string) => void) {
    this.path = path;
    this.#time = time;
    this.#log = log;
    mkdirSync(path);
  }

  /** Must be called after anything but a member has changed the folder. */
  rescan(): void {
    this.#sizes.clear();
    for (const name of filesBelow(this.path)) {
      this.#sizes.set(name, statSync(join(this.path, name)).size);
    }
  }

  /** The target of one process. `below` is the folder of its cluster. */
  target(below: string, user: TargetUser): BackupTarget {
    const prefix = `${below}/`;
    const request = async (): Promise<void> => {
      await user.travel();
      if (!this.isReachable) throw new Error('the backup folder cannot be reached');
    };
    const read = (name: string): Uint8Array => readFileSync(join(this.path, prefix + name));
    return {
      address: join(this.path, below),
      list: async (after = '') => {
        await request();
        return [...this.#sizes]
          .filter(([name]) => name.startsWith(prefix) && name > prefix + after)
          .map(([name, bytes]) => ({ name: name.slice(prefix.length), bytes }))
          .sort((a, b) => (a.name < b.name ? -1 : 1));
      },
      async *read(name) {
        await request();
        yield* streamOf(read(name));
      },
      write: async (name, chunks, signal) => {
        const parts: Uint8Array[] = [];
        for await (const chunk of chunks) parts.push(Buffer.from(chunk));
        const author = user.author();
        await request();
        signal.throwIfAborted();
        const bytes = Buffer.concat(parts);
        this.#time.check(() => {
          const isPlain = bytes.includes(SECRET) || /\.(db|log)$/.test(name);
          demand(!user.encrypts || !isPlain, 'secrecy', `${name} is plain text`);
        });
        this.#write(prefix + name, bytes, author);
      },
      remove: async (name) => {
        await request();
        this.#remove(prefix + name, user.author());
      },
      sweep: request,
      close: () => undefined,
    };
  }

  #write(name: string, bytes: Uint8Array, author: Author): void {
    const path = join(this.path, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, bytes);
    this.#sizes.set(name, bytes.length);
    const known = modelNameOf(name);
    if (known === undefined) return;
    this.#log(`    + ${known.slice(known.indexOf('/') + 1)}`);
    this.#time.check(() => {
      this.model.written(known, author);
    });
  }

  #remove(name: string, author: Author): void {
    if (!this.#sizes.delete(name)) return;
    rmSync(join(this.path, name));
    const known = modelNameOf(name);
    if (known === undefined) return;
    this.#log(`    - ${known.slice(known.indexOf('/') + 1)}`);
    this.#time.check(() => {
      this.model.removed(known, author);
    });
  }
}
