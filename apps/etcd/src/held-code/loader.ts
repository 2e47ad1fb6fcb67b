/**
 * Loads modules and addons through descriptors that the daemon opened at its start, so that it does not matter what an upgrade has done to
 * their paths since. Every thread and helper process starts from the text of this module, which therefore must not import anything.
 */
import type { ChildProcess, ForkOptions } from 'node:child_process';
import type { LoadHookSync, ResolveHookSync } from 'node:module';

const fs = process.getBuiltinModule('node:fs');
const modules = process.getBuiltinModule('node:module');

/** Where one file lies in the archive. */
export type Extent = readonly [offset: number, bytes: number, crc32: number];

/** A file of the installation. `stamp` is what `stampOf` returned at the start. */
export interface Original {
  readonly path: string;
  readonly stamp: string;
}

export interface Addon extends Original {
  readonly descriptor: number;
}

/** What the daemon holds. It is passed to threads and helper processes as JSON. */
export interface Holdings {
  readonly archive: Original;
  readonly descriptor: number;
  readonly index: Extent;
  /** The URL below which the files of the archive appear, with a final slash. */
  readonly base: string;
  /** The URLs of the installed folders of some of our packages. */
  readonly packages: Readonly<Record<string, string>>;
  readonly addons: Readonly<Record<string, Addon | undefined>>;
  readonly node: Original;
  /** The descriptors of the shared libraries that came with Node. */
  readonly libraries: readonly number[];
}

/** Returns a text that changes when the file is deleted, replaced or overwritten. */
export function stampOf(path: string): string {
  try {
    const { ino, size, mtimeNs } = fs.statSync(path, { bigint: true });
    return [ino, size, mtimeNs].join();
  } catch {
    return '';
  }
}

export const hasChanged = ({ path, stamp }: Original): boolean => stampOf(path) !== stamp;

const outdated = (what: string): Error =>
  new Error(`cannot load ${what}, because the installation has changed: restart the member`);

export class HeldCode {
  readonly #held: Holdings;
  readonly #index: Readonly<Record<string, Extent | undefined>>;
  readonly #addons = new Map<string, unknown>();

  /** The bundle and `@kv/threads` find the instance of their thread in the global object. */
  constructor(held: Holdings) {
    this.#held = held;
    this.#index = JSON.parse(this.#readExtent(held.index).toString()) as Record<string, Extent>;
    Object.assign(globalThis, { [Symbol.for('kv.held-code')]: this });
  }

  /** Returns the files in a folder of the archive, by their paths within that folder. */
  readFolder(folder: string): ReadonlyMap<string, Uint8Array> {
    const names = Object.keys(this.#index).filter((name) => name.startsWith(`${folder}/`));
    return new Map(names.map((name) => [name.slice(folder.length + 1), this.#read(name)]));
  }

  /** Returns the URL of a file in the archive. */
  urlOf(name: string): string {
    return this.#held.base + name;
  }

  /** Returns the URL of an installed file, which may be used only during the start. */
  installedUrlOf(packageName: string, path: string): string {
    return new URL(path, this.#held.packages[packageName]).href;
  }

  /** Returns the text of a script in the archive. */
  readScript(name: string): string {
    return this.#read(name).toString('latin1');
  }

  /** Takes the place of `import()` in the bundle. */
  async import(parentUrl: string, specifier: string): Promise<unknown> {
    if (modules.isBuiltin(specifier)) return import(specifier);
    const url = new URL(specifier, parentUrl).href;
    if (!url.startsWith(this.#held.base)) {
      if (hasChanged(this.#held.archive)) throw outdated(url);
      return import(url);
    }
    const hooks = modules.registerHooks({ resolve: this.resolve, load: this.load });
    try {
      return (await import(url)) as unknown;
    } finally {
      hooks.deregister();
    }
  }

  readonly resolve: ResolveHookSync = (specifier, context, next) => {
    const url = specifier.startsWith('.')
      ? URL.parse(specifier, context.parentURL)?.href
      : specifier;
    if (url?.startsWith(this.#held.base) !== true) return next(specifier, context);
    return { url, format: 'module', shortCircuit: true };
  };

  readonly load: LoadHookSync = (url, context, next) => {
    if (!url.startsWith(this.#held.base)) return next(url, context);
    const source = this.#read(url.slice(this.#held.base.length));
    return { source, format: 'module', shortCircuit: true };
  };

  /** Returns the exports of a package's native addon. */
  addon(name: string): unknown {
    if (this.#addons.has(name)) return this.#addons.get(name);
    const addon = this.#held.addons[name];
    if (addon === undefined) throw new Error(`${name} has no addon for this system`);
    const byDescriptor = `/proc/self/fd/${addon.descriptor}`;
    // Without /proc, the system's loader still recognizes the path of a library that the process has loaded.
    const path = fs.existsSync(byDescriptor) ? byDescriptor : addon.path;
    const module = { exports: {} };
    process.dlopen(module, process.getBuiltinModule('node:path').toNamespacedPath(path));
    this.#addons.set(name, module.exports);
    return module.exports;
  }

  /** See `CodeHolder` of `@kv/threads`. */
  threadModule(module: string | URL): URL {
    return new URL(this.#starter(this.#held, module));
  }

  /** See `CodeHolder` of `@kv/threads`. A helper cannot load addons. */
  fork(
    module: string,
    args: readonly string[],
    options: ForkOptions & { stdio: unknown[] },
  ): ChildProcess {
    const { node, libraries, descriptor } = this.#held;
    const first = options.stdio.length;
    const env = { ...(options.env ?? process.env) };
    env['KV_HELPER'] = this.#starter({ ...this.#held, descriptor: first, addons: {} }, module);
    // Until it calls exec, the child is a copy of this process, so the link leads to our Node even if that was deleted.
    const usesLink = hasChanged(node) && fs.existsSync('/proc/self/exe');
    if (libraries.length > 0 && fs.existsSync('/proc/self/fd')) {
      const paths = libraries.map((_, at) => `/proc/self/fd/${first + 1 + at}`);
      env['LD_PRELOAD'] = [env['LD_PRELOAD'] ?? '', ...paths].join(' ').trim();
    }
    return process.getBuiltinModule('node:child_process').fork(module, args, {
      ...options,
      env,
      execPath: usesLink ? '/proc/self/exe' : node.path,
      execArgv: [...(options.execArgv ?? []), '--eval', 'import(process.env.KV_HELPER)'],
      stdio: [...(options.stdio as 'ipc'[]), descriptor, ...libraries],
    });
  }

  #starter(held: Holdings, module: string | URL): string {
    const url =
      typeof module === 'string'
        ? process.getBuiltinModule('node:url').pathToFileURL(module)
        : module;
    const [holdings, address] = [JSON.stringify(held), JSON.stringify(url)];
    return this.#selfWith(`await new HeldCode(${holdings}).import(${address}, ${address});`);
  }

  /** Returns the URL of a module that consists of this one and a further statement. */
  #selfWith(statement: string): string {
    const text = `${this.#read('loader.js').toString()}\n${statement}\n//# sourceURL=held-code/loader.js`;
    return `data:text/javascript;base64,${Buffer.from(text).toString('base64')}`;
  }

  #read(name: string): Buffer {
    const extent = this.#index[name];
    if (extent === undefined)
      throw new Error(`${this.#held.archive.path} does not contain ${name}`);
    return this.#readExtent(extent);
  }

  #readExtent([offset, length, crc32]: Extent): Buffer {
    const bytes = Buffer.alloc(length);
    fs.readSync(this.#held.descriptor, bytes, 0, length, offset);
    // A descriptor does not protect against a tool that writes into the existing file, as `cp` does.
    if (process.getBuiltinModule('node:zlib').crc32(bytes) !== crc32)
      throw outdated(this.#held.archive.path);
    return bytes;
  }
}
