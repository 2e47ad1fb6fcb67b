/** A value that is loaded from files, and loaded again when they change. It keeps its last good state while they are unusable. */
import { statSync } from 'node:fs';
import { errorOf, type Logger } from '@kv/base';
import { TlsError } from './tls-error.js';

interface FileState {
  readonly path: string;
  /** A text that changes whenever the file does. If `stat` fails, it is the error, which the reload then meets too. */
  readonly version: string;
  /** Whether it is a pipe or a device. */
  readonly isStream: boolean;
}

function stateOf(path: string): FileState {
  try {
    const stats = statSync(path, { bigint: true });
    const isStream = stats.isFIFO() || stats.isCharacterDevice();
    return { path, version: [stats.ino, stats.size, stats.ctimeNs].join('/'), isStream };
  } catch (error) {
    return { path, version: errorOf(error).message, isStream: false };
  }
}

export class ReloadedFiles<T> {
  readonly #paths: Readonly<Record<string, string>>;
  readonly #load: () => T;
  readonly #logger: Logger;
  readonly #allowsStreams: boolean;
  #states: readonly FileState[];
  #value: T;
  #failure: Error | undefined;

  /** `paths` has each file under the name of its log field; empty paths are ignored. Throws what `load` throws. */
  constructor(paths: Readonly<Record<string, string>>, load: () => T, logger: Logger) {
    this.#paths = paths;
    this.#load = load;
    this.#logger = logger;
    this.#states = Object.values(paths)
      .filter((path) => path !== '')
      .map(stateOf);
    this.#allowsStreams = this.#states.some(({ isStream }) => isStream);
    this.#value = load();
  }

  get value(): T {
    return this.#value;
  }

  /** Whether the last reload failed. */
  get isStale(): boolean {
    return this.#failure !== undefined;
  }

  /** Reloads the files if one has changed, and returns whether there is a new value. A failure is logged once per change. */
  refresh(): boolean {
    const states = this.#states.map(({ path }) => stateOf(path));
    const hasChanged = states.some(({ version }, at) => version !== this.#states[at]?.version);
    // A read can fail while the file is fine, for example for lack of file descriptors.
    const mustRetry = this.#failure instanceof TlsError && this.#failure.code === 'unreadable';
    if (!hasChanged && !mustRetry) return false;
    this.#states = states;
    try {
      this.#refuseNewStream();
      this.#value = this.#load();
      this.#failure = undefined;
      return true;
    } catch (error) {
      this.#failure = errorOf(error);
      if (!hasChanged) return false;
      this.#logger.log('warn', 'failed to reload certificates; the previous ones stay in use', {
        ...this.#paths,
        error: this.#failure.message,
        ...(error instanceof TlsError && { hint: error.hint }),
      });
      return false;
    }
  }

  /** Reading a pipe that has no writer would block the thread for good. One that was there at the start has shown that it has a writer. */
  #refuseNewStream(): void {
    const stream = this.#states.find(({ isStream }) => isStream);
    if (stream === undefined || this.#allowsStreams) return;
    const text = `${stream.path} has become a pipe or a device`;
    throw new TlsError('unreadable', text, 'replace it with a regular file');
  }
}
