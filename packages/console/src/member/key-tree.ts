/** The state of the key tree: which folders are open, and what they hold. */
import { ALL_KEYS, type Bytes } from '@kv/ctl/browser';
import { Cell } from '../data/cell.js';
import { nowMs } from '../data/clock.js';
import { hiddenIn, staleSince, type Listed } from './listed.js';
import { listChildren, type Child, type CountingSource, type Listing } from './listing.js';
import { countKeys, readPage } from './reads.js';
import type { Session } from './session.js';

const PAGE_CHILDREN = 100;
/** A key may consist of thousands of slashes, and each level takes a request. */
const AUTOMATIC_DEPTH_MAX = 16;

export type Row = { readonly id: string; readonly level: number; readonly parent: Bytes } & (
  | ({ readonly type: 'key' | 'folder'; readonly isOpen: boolean } & Child)
  /** Loads the next page, the first page again, or a listing that failed. */
  | { readonly type: 'more' | 'earlier' | 'loading' }
  | { readonly type: 'failed'; readonly error: unknown }
);

interface Folder {
  wanted: number;
  /** The key at which the listing starts. It is after the prefix if a link has led to a key beyond the first page. */
  from: Bytes;
  listing?: Listing;
  readAtMs?: number;
  error?: unknown;
  loading?: AbortController;
}

export class KeyTree {
  /** A folder that is cut off says so in a row of its own. */
  readonly rows = new Cell<Listed<Row>>({ items: [], gaps: [] });
  readonly #session: Session;
  /** The open folders. The root has the empty prefix. */
  readonly #folders = new Map<Bytes, Folder>();

  constructor(session: Session) {
    this.#session = session;
    // Without this first row, which says that the root is loading, the store would appear to be empty.
    this.#publish();
  }

  /** Opens a folder, and then its only child if that is a folder too. */
  async open(prefix: Bytes, depth = 0): Promise<void> {
    if (this.#folders.has(prefix)) return;
    const [only, second] = (await this.#add(prefix)).listing?.children ?? [];
    if (only?.count === undefined || second !== undefined || depth >= AUTOMATIC_DEPTH_MAX) return;
    if (this.#folders.has(prefix)) await this.open(only.path, depth + 1);
  }

  close(prefix: Bytes): void {
    for (const [each, folder] of this.#folders) {
      if (!each.startsWith(prefix)) continue;
      folder.loading?.abort();
      this.#folders.delete(each);
    }
    this.#publish();
  }

  /** Opens a folder and those above it, or those above a key, so that its row is among the rows. */
  async reveal(path: Bytes, isFolder: boolean, signal: AbortSignal): Promise<void> {
    for (let prefix = '', depth = 0; depth < AUTOMATIC_DEPTH_MAX && !signal.aborted; depth++) {
      const folder = this.#folders.get(prefix) ?? (await this.#add(prefix));
      const slash = path.indexOf('/', prefix.length);
      const next = slash < 0 ? path : path.slice(0, slash + 1);
      const { children = [], more = false } = folder.listing ?? {};
      if (next < folder.from || (more && next > (children.at(-1)?.path ?? ''))) {
        folder.from = next;
        folder.wanted = PAGE_CHILDREN;
        await this.#load(prefix, folder);
      }
      if (slash < 0) return;
      if (isFolder && next === path) return this.open(path);
      prefix = next;
    }
  }

  /** Carries out a row that stands for a request. */
  async load({ type, parent }: Row): Promise<void> {
    const folder = this.#folders.get(parent);
    if (folder === undefined) return;
    if (type === 'more') folder.wanted += PAGE_CHILDREN;
    if (type === 'earlier') folder.from = parent;
    await this.#load(parent, folder);
  }

  /** Reads the open folders again, one after the other. */
  async refresh(signal: AbortSignal): Promise<void> {
    for (const [prefix, folder] of [...this.#folders]) {
      if (signal.aborted) return;
      if (folder.loading === undefined && this.#folders.has(prefix))
        await this.#load(prefix, folder);
    }
  }

  async #add(prefix: Bytes): Promise<Folder> {
    const folder: Folder = { wanted: PAGE_CHILDREN, from: prefix };
    this.#folders.set(prefix, folder);
    this.#publish();
    await this.#load(prefix, folder);
    return folder;
  }

  async #load(prefix: Bytes, folder: Folder): Promise<void> {
    folder.loading?.abort();
    const { signal } = (folder.loading = new AbortController());
    const outcome = await listChildren(
      this.#source(signal),
      prefix,
      folder.wanted,
      folder.from,
    ).then(
      (listing) => ({ listing, readAtMs: nowMs(), error: undefined }),
      (error: unknown) => ({ error }),
    );
    if (signal.aborted) return;
    Object.assign(folder, outcome);
    delete folder.loading;
    this.#publish();
  }

  /** Reads at the newest revision: the tree is polled, and at an older one the member would walk all keys to count them. */
  #source(signal: AbortSignal): CountingSource {
    const session = this.#session;
    return {
      readable: session.grants.value.readable,
      async keys(span, limit) {
        const options = { keysOnly: true, limit: BigInt(limit) };
        const { pairs, more } = await readPage(session, span, options, signal);
        return { keys: pairs.map(({ key }) => key), more };
      },
      count: (span) => countKeys(session, span, signal),
    };
  }

  #publish(): void {
    const rows: Row[] = [];
    const add = (parent: Bytes, level: number): void => {
      const { listing, error, from = parent } = this.#folders.get(parent) ?? {};
      const row = <T extends Row['type']>(type: T, path = parent) => ({
        type,
        id: `${type}:${path}`,
        level,
        parent,
      });
      if (listing === undefined) {
        rows.push(error === undefined ? row('loading') : { ...row('failed'), error });
        return;
      }
      if (from !== parent) rows.push(row('earlier'));
      for (const child of listing.children) {
        const isOpen = child.count !== undefined && this.#folders.has(child.path);
        rows.push({
          ...row(child.count === undefined ? 'key' : 'folder', child.path),
          ...child,
          isOpen,
        });
        if (isOpen) add(child.path, level + 1);
      }
      if (listing.more) rows.push(row('more'));
    };
    add('', 1);
    const failed = [...this.#folders.values()].flatMap(({ error, readAtMs }) =>
      error === undefined ? [] : (readAtMs ?? []),
    );
    const stale = staleSince(failed.length === 0 ? undefined : Math.min(...failed));
    this.rows.set({ items: rows, gaps: [...stale, ...hiddenIn(this.#session, ALL_KEYS)] });
  }
}
