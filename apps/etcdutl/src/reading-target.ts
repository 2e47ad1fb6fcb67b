/** A backup target that remembers which read caused an error, so that a command can tell an expired file from other errors. */
import type { BackupTarget, StoredFile } from '@kv/backup';

export class ReadingTarget implements BackupTarget {
  readonly address: string;
  /** Reads overlap, so the one that failed need not be the last. */
  readonly #failed = new WeakMap<Error, string>();
  readonly #target: BackupTarget;

  constructor(target: BackupTarget) {
    this.address = target.address;
    this.#target = target;
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    try {
      yield* this.#target.read(name);
    } catch (error) {
      if (error instanceof Error) this.#failed.set(error, name);
      throw error;
    }
  }

  /** Returns the name of the file whose read threw this error or one of its causes. */
  fileOf(error: unknown): string | undefined {
    if (!(error instanceof Error)) return undefined;
    return this.#failed.get(error) ?? this.fileOf(error.cause);
  }

  list(after?: string): Promise<readonly StoredFile[]> {
    return this.#target.list(after);
  }

  write(...args: Parameters<BackupTarget['write']>): Promise<void> {
    return this.#target.write(...args);
  }

  remove(name: string): Promise<void> {
    return this.#target.remove(name);
  }

  sweep(beforeMs: number): Promise<void> {
    return this.#target.sweep(beforeMs);
  }

  close(): void {
    this.#target.close();
  }
}
