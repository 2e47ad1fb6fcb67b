/**
 * A backup folder that is used only while its file system is mounted. An empty mount point would otherwise look like an empty backup, and the
 * leader would begin a new history on its own disk. With `UNKNOWN_MOUNT`, the only sign of the share is a backup that another member has
 * begun, so nothing is written before that.
 */
import { isMounted, UNKNOWN_MOUNT } from '@kv/base/mounts';
import type { BackupTarget, ScanRange, StoredFile } from './target.js';

type Folder = BackupTarget & Required<Pick<BackupTarget, 'scan' | 'folders'>>;

export class MountedFolder implements BackupTarget {
  readonly address: string;
  readonly folder: Folder;
  readonly #point: string;
  readonly #isMounted: (point: string) => boolean;

  constructor(folder: Folder, point: string, check: (point: string) => boolean = isMounted) {
    this.address = folder.address;
    this.folder = folder;
    this.#point = point;
    this.#isMounted = check;
  }

  list(after?: string): Promise<readonly StoredFile[]> {
    return this.#guarded(() => this.folder.list(after));
  }

  async *scan(range: ScanRange): AsyncGenerator<readonly StoredFile[]> {
    await this.#awaitMount();
    yield* this.folder.scan(range);
    this.#requireMount();
  }

  folders(): Promise<readonly string[]> {
    return this.#guarded(() => this.folder.folders());
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    await this.#awaitMount();
    yield* this.folder.read(name);
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    if (this.#point === UNKNOWN_MOUNT && (await this.folder.folders()).length === 0) {
      throw new Error(
        `${this.address} has no backup and is on no mount, so the other members may not share it. Mount the share, or set KV_BACKUP_MOUNT=/ if they do`,
      );
    }
    await this.#guarded(() => this.folder.write(name, chunks, signal));
  }

  remove(name: string): Promise<void> {
    return this.#guarded(() => this.folder.remove(name));
  }

  sweep(beforeMs: number): Promise<void> {
    return this.#guarded(() => this.folder.sweep(beforeMs));
  }

  close(): void {
    this.folder.close();
  }

  /** The second check rejects a result that may come from the disk below, because the mount went away meanwhile. */
  async #guarded<T>(work: () => Promise<T>): Promise<T> {
    await this.#awaitMount();
    const result = await work();
    this.#requireMount();
    return result;
  }

  /** autofs drops an idle mount from the kernel's table, and mounts it again only when a process looks at its path. */
  async #awaitMount(): Promise<void> {
    if (this.#hasMount()) return;
    await this.folder.folders().catch(() => undefined);
    this.#requireMount();
  }

  #hasMount(): boolean {
    return this.#point === UNKNOWN_MOUNT || this.#isMounted(this.#point);
  }

  #requireMount(): void {
    if (!this.#hasMount()) throw new Error(`${this.#point} is not mounted`);
  }
}
