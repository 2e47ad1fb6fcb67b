/**
 * Internal entry point. Simulates a power loss during an offline operation, on a real folder. It observes the operation's steps to learn what
 * has been synced.
 *
 * A file in a staging folder is durable only if the operation itself has synced it and it has not changed since. Syncs
 * by SQLite or the WAL do not count. A directory entry is durable once its folder has been synced. Other files keep
 * their contents, because the program that wrote them is responsible for them.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Step } from '../offline/steps.js';

const STAGING = /\.(staging|converting|rewriting)\//;

interface Node {
  readonly kind: 'file' | 'folder' | 'link';
  /**
   * An open descriptor, which keeps the contents readable after the file is unlinked, and keeps its inode number from
   * being reused.
   */
  readonly descriptor?: number;
  readonly target?: string;
  readonly isStaged: boolean;
  /** For a folder, its directory entries as of its last sync. */
  names: Map<string, Node>;
  /** For a file, its size and modification time as of its last sync. */
  synced?: string;
}

function stampOf(descriptor: number): string {
  const { size, mtimeNs } = fs.fstatSync(descriptor, { bigint: true });
  return `${size} ${mtimeNs}`;
}

export class VolatileTree implements Disposable {
  readonly #root: string;
  readonly #nodes = new Map<string, Node>();
  /** The current path of each file, folder or link that has not been removed. */
  #paths = new Map<Node, string>();

  /** Starts tracking `root`. Everything that it contains now counts as durable. */
  constructor(root: string) {
    this.#root = root;
    this.#scan(root, true);
    for (const [node, path] of this.#paths)
      if (node.kind === 'folder') node.names = this.#list(path);
  }

  /** Call this before each step of the offline operation, so that syncs are recorded. */
  observe({ call, path }: Step): void {
    this.#rescan();
    if (call !== 'sync' || !`${path}/`.startsWith(`${this.#root}/`)) return;
    const node = this.#nodeAt(path);
    if (node.kind === 'file' && node.descriptor !== undefined)
      node.synced = stampOf(node.descriptor);
    if (node.kind !== 'folder') return;
    const names = this.#list(path);
    // A rename is atomic: once the new name is durable, the old one is gone.
    const children = new Set(names.values());
    for (const other of this.#nodes.values()) {
      for (const [name, child] of other.names) if (children.has(child)) other.names.delete(name);
    }
    node.names = names;
  }

  /**
   * Rewrites the folder as a power loss would leave it. `all` loses every directory entry and all file contents that
   * were not synced. `contents` loses only the contents and keeps the entries, as a journaling file system might.
   */
  losePower(lost: 'all' | 'contents'): void {
    this.#rescan();
    if (lost === 'contents') {
      for (const [node, path] of this.#paths)
        if (node.kind === 'folder') node.names = this.#list(path);
    }
    const rebuilt = `${this.#root}.rebuilt`;
    this.#rebuild(this.#nodeAt(this.#root), rebuilt);
    fs.rmSync(this.#root, { recursive: true });
    fs.renameSync(rebuilt, this.#root);
  }

  [Symbol.dispose](): void {
    for (const { descriptor } of this.#nodes.values()) {
      if (descriptor !== undefined) fs.closeSync(descriptor);
    }
    this.#nodes.clear();
  }

  #rebuild(node: Node, path: string): void {
    const { descriptor, target = '' } = node;
    if (descriptor === undefined) fs.symlinkSync(target, path);
    else if (node.kind === 'folder') {
      fs.mkdirSync(path, { mode: 0o700 });
      for (const [name, child] of node.names) this.#rebuild(child, join(path, name));
    } else if (node.isStaged && node.synced !== stampOf(descriptor)) {
      fs.writeFileSync(path, '', { mode: 0o600 });
    } else {
      const current = this.#paths.get(node);
      if (current === undefined)
        fs.writeFileSync(path, fs.readFileSync(descriptor), { mode: 0o600 });
      else fs.linkSync(current, path);
    }
  }

  #rescan(): void {
    this.#paths = new Map();
    this.#scan(this.#root);
  }

  #scan(path: string, isInitial = false): void {
    try {
      const node = this.#nodeAt(path, isInitial);
      this.#paths.set(node, path);
      if (node.kind !== 'folder') return;
      for (const name of fs.readdirSync(path)) this.#scan(join(path, name), isInitial);
    } catch (error) {
      // Ignore a file that has disappeared, because the threads of a storage engine remove files at any time.
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
    }
  }

  #list(folder: string): Map<string, Node> {
    return new Map(fs.readdirSync(folder).map((name) => [name, this.#nodeAt(join(folder, name))]));
  }

  #nodeAt(path: string, isInitial = false): Node {
    const found = fs.lstatSync(path, { bigint: true });
    const target = found.isSymbolicLink() ? fs.readlinkSync(path) : undefined;
    const key = `${found.ino} ${target ?? ''}`;
    const node: Node = this.#nodes.get(key) ?? {
      ...(target === undefined
        ? { kind: found.isDirectory() ? 'folder' : 'file', descriptor: fs.openSync(path, 'r') }
        : { kind: 'link', target }),
      isStaged: !isInitial && STAGING.test(path),
      names: new Map(),
    };
    this.#nodes.set(key, node);
    return node;
  }
}
