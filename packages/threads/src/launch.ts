/** Decides from where a new thread or helper process gets its code. */
import type { ChildProcess, ForkOptions } from 'node:child_process';

export type HelperOptions = ForkOptions & { readonly stdio: unknown[] };

/** The daemon keeps its code open, so that it outlives an upgrade of the installed files. Other programs load the files themselves. */
interface CodeHolder {
  /** Returns a module that runs the held copy of `module`. */
  threadModule(module: string | URL): URL;
  /** Runs the held copy of `module` on the Node of this process. */
  fork(module: string, args: readonly string[], options: HelperOptions): ChildProcess;
}

/** It is global, because it exists before this package is loaded. */
const holder = (): CodeHolder | undefined =>
  Reflect.get(globalThis, Symbol.for('kv.held-code')) as CodeHolder | undefined;

export function threadModule(module: string | URL): string | URL {
  return holder()?.threadModule(module) ?? module;
}

/** Like `fork` of Node, but the helper of a daemon runs the daemon's release, whatever is installed by now. */
export function forkHelper(
  module: string,
  args: readonly string[],
  options: HelperOptions,
): ChildProcess {
  return (
    holder()?.fork(module, args, options) ??
    process.getBuiltinModule('node:child_process').fork(module, args, options)
  );
}
