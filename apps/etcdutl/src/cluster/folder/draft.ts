/** The changes that a command will make. It collects them all first, so that an error in its input changes no file. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { failure } from '../../utility.js';
import { asArgument } from '../model/env-file.js';
import { requireMerged } from '../model/merge.js';
import type { Ports } from './ports.js';

export const digestOf = (text: string): string =>
  createHash('sha256').update(text).digest('hex').slice(0, 16);

interface Change {
  readonly path: string;
  readonly text: string | undefined;
  /** The large file of which `path` becomes a copy. */
  readonly source?: string;
}

export class Draft {
  readonly ports: Ports;
  /** What the operator should know about these changes. */
  readonly notes: string[] = [];
  readonly #changes: Change[] = [];

  constructor(ports: Ports) {
    this.ports = ports;
  }

  /** The path as the operator would type it. */
  shown(path: string): string {
    return join(this.ports.dir, path);
  }

  /** A command on this folder, as the operator would type it. */
  command(name: string, ...args: string[]): string {
    return ['kvutl cluster', name, ...[this.ports.dir, ...args].map(asArgument)].join(' ');
  }

  read(path: string): string | undefined {
    const change = this.#changes.findLast((each) => each.path === path);
    if (change !== undefined) return change.text;
    const text = this.ports.files.read(path);
    // The list of issued certificates is read line by line, so it needs no resolving, and `client.env` is simply rewritten.
    if (/\.(crt|key)$|\/etcd\.env$/.test(path)) requireMerged(text ?? '', this.shown(path));
    return text;
  }

  need(path: string): string {
    const text = this.read(path);
    if (text !== undefined) return text;
    throw failure(
      `this command needs ${this.shown(path)}; put it back from your copy of the folder`,
    );
  }

  /** Undefined removes the file. */
  put(path: string, text: string | undefined): void {
    if (this.read(path) !== text) this.#changes.push({ path, text });
  }

  /** Like `put`, for a file that is too large to read. Without `source`, the file is removed. */
  putLarge(path: string, source?: string): void {
    this.#changes.push({ path, text: undefined, ...(source !== undefined && { source }) });
  }

  /** Like `put`, but first saves the present content in `retired`. Every key is written this way. */
  supersede(path: string, text: string | undefined): void {
    const old = this.read(path);
    if (old !== undefined && old !== text) {
      this.put(`retired/${digestOf(old)}-${path.replaceAll('/', '-')}`, old);
    }
    this.put(path, text);
  }

  /** The changes in a subfolder that are not written yet, by the files' names in it. Undefined is a removal, and a large file is empty. */
  pendingIn(folder: string): Map<string, Buffer | undefined> {
    const inside = this.#changes.filter(({ path }) => path.startsWith(`${folder}/`));
    return new Map(
      inside.map(({ path, text, source }) => {
        const content = source === undefined ? text : '';
        const encoding = path.endsWith('.crl') ? 'base64' : 'utf8';
        return [
          path.slice(folder.length + 1),
          content === undefined ? undefined : Buffer.from(content, encoding),
        ];
      }),
    );
  }

  /** Makes the changes in the order in which they were collected. */
  write(): void {
    for (const { path, text, source } of this.#changes.splice(0)) {
      if (source !== undefined) this.ports.files.link(source, path);
      else if (text === undefined) this.ports.files.remove(path);
      else this.ports.files.write(path, text);
    }
  }
}
