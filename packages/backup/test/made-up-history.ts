/** Makes the names of long histories without a member, in a target that counts what is listed. */
import type { Random } from '@kv/base';
import {
  digestName,
  fullBackupName,
  historyFolder,
  idleName,
  logName,
  noteName,
  verifiedName,
  type Moment,
} from '../src/file-name.js';
import type { ScanRange, StoredFile } from '../src/target/target.js';
import { MemoryTarget } from '../src/testing/memory-target.js';

/** Its pages are short, so that they often separate an encrypted file from its digest file. */
const PAGE_FILES = 7;
const CONTENT = Buffer.alloc(3);

export class PagedTarget extends MemoryTarget {
  requests = 0;
  listed = 0;

  async *scan({
    folder,
    after = '',
    before = '~',
    limit,
  }: ScanRange): AsyncGenerator<readonly StoredFile[]> {
    await this.obstacle();
    const [from, to] = [`${folder}/${after}`, `${folder}/${before}`];
    const names = [...this.files.keys()]
      .filter((name) => from < name && name < to)
      .sort()
      .slice(0, limit);
    const files = names.map((name) => ({ name, bytes: this.files.get(name)?.length ?? 0 }));
    this.requests += 1;
    this.listed += files.length;
    while (files.length > 0) yield files.splice(0, PAGE_FILES);
  }

  folders(): Promise<readonly string[]> {
    this.requests += 1;
    return Promise.resolve([
      ...new Set(Array.from(this.files.keys(), (name) => name.slice(0, name.indexOf('/')))),
    ]);
  }
}

export class MadeUpHistory {
  readonly folder: string;
  readonly #target: MemoryTarget;
  #recipients: string | undefined;
  #end: Moment = { index: 100, term: 2, checksum: 7, revision: 100, timeMs: 1e12 };

  constructor(target: MemoryTarget, id = 1) {
    this.#target = target;
    this.folder = historyFolder(0, id);
    this.#add(
      noteName(this.folder, this.#end, { kind: 'origin', cause: 'new', parent: undefined }),
    );
  }

  days(count: number, logs: number): this {
    for (let day = 0; day < count; day++) {
      this.fullBackup();
      for (let n = 0; n < logs; n++) this.log();
    }
    return this;
  }

  log(overlap = 0): string {
    const base = this.#end;
    const index = base.index + 2;
    this.#end = { ...base, index, revision: index, timeMs: base.timeMs + 30_000 };
    return this.#addData(logName(this.folder, this.#end, base.timeMs, base.index + 1 - overlap));
  }

  fullBackup(entriesAgo = 0): string {
    return this.#addData(
      fullBackupName(this.folder, { ...this.#end, index: this.#end.index - entriesAgo }),
    );
  }

  /** Adds something other than a plain continuation. */
  event(random: Random): void {
    const [folder, end] = [this.folder, this.#end];
    const note = (subject: Parameters<typeof noteName>[2]) => () =>
      this.#add(noteName(folder, end, subject));
    const events = [
      () => this.log(1 + random(5)),
      () => this.#add(idleName(folder, end, end.timeMs)),
      () => this.#add(verifiedName(folder, end)),
      () => (this.#recipients = [undefined, '0000000a', '0000000b'][random(3)]),
      () => (this.#end = { ...end, timeMs: end.timeMs + (random(3) - 1) * 3_600_000 }),
      note({ kind: 'checked' }),
      note({ kind: 'verified', recipients: '0000000a' }),
      note({ kind: random(2) === 0 ? 'lagging' : 'current' }),
    ];
    events[random(events.length)]?.();
  }

  #addData(name: string): string {
    if (this.#recipients === undefined) return this.#add(name);
    this.#add(digestName(`${name}.age`, this.#recipients, 'a'.repeat(64)));
    return this.#add(`${name}.age`);
  }

  #add(name: string): string {
    this.#target.files.set(name, CONTENT);
    return name;
  }
}
