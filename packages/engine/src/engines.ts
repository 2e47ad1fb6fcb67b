/** The storage engines that users can choose, and how the package of one is found. */
import { createRequire } from 'node:module';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { system } from '@kv/base/system';
import { brandError, CodedError } from '@kv/wire';
import type { EngineModule } from './port.js';

export type EngineName = 'sqlite' | 'rocksdb' | 'leveldb';

export const engineNames: readonly EngineName[] = ['sqlite', 'rocksdb', 'leveldb'];

export function isEngineName(name: string): name is EngineName {
  return engineNames.some((known) => known === name);
}

/**
 * - `otherEngine`: the data directory is on another engine than the one that was asked for.
 * - `notInstalled`: the package of the engine is missing.
 */
export type StorageEngineErrorCode = 'otherEngine' | 'notInstalled';

/** An error that the operator can fix. The message names the command to run. */
export class StorageEngineError extends CodedError<StorageEngineErrorCode> {
  static {
    brandError(this, '@kv/engine.StorageEngineError');
  }
}

/** Loads the module of an engine that has a package of its own. */
export type LoadEngine = (name: Exclude<EngineName, 'sqlite'>) => Promise<EngineModule>;

/** A member opens its store again after a repair, and an upgrade may have removed the engine's files by then. */
const loaded = new Map<EngineName, EngineModule>();

/**
 * Looks for the engine's package beside this package and beside the running program. Throws `StorageEngineError` with
 * `notInstalled`.
 */
export const loadEngine: LoadEngine = async (name) => {
  const known = loaded.get(name);
  if (known !== undefined) return known;
  const specifier = `@kv/engine-${name}`;
  const module = findModule(specifier);
  const missing = (remedy: string, cause?: unknown): StorageEngineError =>
    new StorageEngineError(
      'notInstalled',
      `the storage engine ${name} is not installed: ${remedy}`,
      { cause },
    );
  // No message names a package of ours: the scope `@kv` of the public registry belongs to someone else.
  if (module === undefined) throw missing('use the release archive or the container image');
  try {
    const engine = (await import(pathToFileURL(module).href)) as EngineModule;
    loaded.set(name, engine);
    return engine;
  } catch (error) {
    const lacksBinary =
      error instanceof Error && /^Unable to locate .* binding/.test(error.message);
    if (lacksBinary || codeOf(error) === 'ERR_MODULE_NOT_FOUND')
      throw missing(bindingRemedy(module), error);
    throw error;
  }
};

/**
 * RocksDB's binding gets its binary from an optional package for each platform. npm silently leaves that out if npm itself runs on an older
 * Node than the member does, unless the command names it.
 */
function withBinary(name: string): readonly string[] {
  if (name !== '@harperfast/rocksdb-js') return [name];
  const { platform, arch } = process;
  if (!system.hasLinuxInterfaces) return [name, `${name}-${platform}-${arch}`];
  const { header } = process.report.getReport() as { readonly header: object };
  return [name, `${name}-linux-${arch}-${'glibcVersionRuntime' in header ? 'glibc' : 'musl'}`];
}

/** How to get the native binding that the engine in `module` imports. */
function bindingRemedy(module: string): string {
  const manifest = readFileSync(join(dirname(dirname(module)), 'package.json'), 'utf8');
  const { dependencies = {} } = JSON.parse(manifest) as {
    readonly dependencies?: Readonly<Record<string, string>>;
  };
  const bindings = Object.entries(dependencies)
    .filter(([name]) => !name.startsWith('@kv/'))
    .flatMap(([name, version]) => withBinary(name).map((each) => `${each}@${version}`));
  // Only a clone of the repository refers to pnpm's catalog.
  if (bindings.some((binding) => binding.endsWith('@catalog:'))) return 'run "npm run build"';
  return `run "npm install ${bindings.join(' ')}" in the project that has kv, or with --global if kv is installed globally`;
}

function findModule(specifier: string): string | undefined {
  const program = process.argv[1];
  const places = [import.meta.url, ...(program === undefined ? [] : [realpathSync(program)])];
  for (const place of places) {
    try {
      return createRequire(place).resolve(specifier);
    } catch (error) {
      if (codeOf(error) !== 'MODULE_NOT_FOUND') throw error;
    }
  }
  // In a clone of the repository and in the packed package `kv`, it is the folder next to this package.
  const [, folder = ''] = specifier.split('/');
  const module = fileURLToPath(new URL(`../../${folder}/dist/index.js`, import.meta.url));
  return existsSync(dirname(dirname(module))) ? module : undefined;
}

function codeOf(error: unknown): unknown {
  return typeof error === 'object' && error !== null && 'code' in error ? error.code : undefined;
}
