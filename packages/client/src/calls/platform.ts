/**
 * Everything that the client's shared code needs from Node. Bundlers for browsers replace this file with `platform-browser.ts`, as the field `browser`
 * of package.json tells them to. No other module that the browser entry point reaches may use Node.
 */
import { AsyncResource } from 'node:async_hooks';
import { wireTransport, type TlsOptions, type Transport } from '@kv/rpc/client';
import { withTlsFiles, type ClientTlsOptions } from './tls-files.js';

export interface Platform {
  /** The transport of a client whose options name none. */
  readonly transport: Transport;
  /** Returns milliseconds on a clock that never goes back. */
  monotonicMs(): number;
  /** Calls `callback` after the other work of this event-loop iteration. */
  readonly soon: (callback: () => void) => void;
  /** Captures the current async context. Each function that is run in it starts with that context, and cannot change it for others. */
  asyncContext(): { runInAsyncScope<Result>(run: () => Result): Result };
  warn(text: string): void;
  /** Replaces the file names in `options` by the files' contents. */
  withTlsFiles(options: ClientTlsOptions): TlsOptions;
  /** Lets the process exit while this timer is pending. */
  unref(timer: ReturnType<typeof setTimeout>): void;
  /** Returns a string with one character for each byte, so that strings compare as the bytes do. */
  latin1(bytes: Uint8Array): string;
}

export const platform: Platform = {
  transport: wireTransport,
  // The first use of `performance` would load a dozen of Node's modules, which takes 3 ms, and `hrtime.bigint` allocates a bigint for each reading.
  monotonicMs: () => {
    const time = process.hrtime();
    return time[0] * 1e3 + time[1] / 1e6;
  },
  // The function is looked up only once, so that a test that fakes timers later does not stop a worker.
  soon: setImmediate.bind(undefined),
  asyncContext: () => new AsyncResource('KvCallback'),
  warn: (text) => {
    process.emitWarning(text, 'KvClientWarning');
  },
  withTlsFiles,
  unref: (timer) => {
    timer.unref();
  },
  latin1: (bytes) =>
    Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1'),
};
