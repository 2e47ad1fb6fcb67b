/**
 * Everything that the client's shared code needs from Node. Bundlers for browsers replace this file with `platform-browser.ts`, as the field `browser`
 * of package.json tells them to. No other module that the browser entry point reaches may use Node.
 */
import { AsyncResource } from 'node:async_hooks';
import { realTime, wireTransport, type TlsOptions, type Transport } from '@kv/rpc/client';
import type { CompleteClock } from './clock.js';
import { withTlsFiles, type ClientTlsOptions } from './tls-files.js';

export interface Platform {
  /** The transport of a client whose options name none. */
  readonly transport: Transport;
  /** The clock of the machine. Its delays are whole numbers from 0 to 2^31-1. */
  readonly clock: CompleteClock;
  /** Captures the current async context. Each function that is run in it starts with that context, and cannot change it for others. */
  asyncContext(): { runInAsyncScope<Result>(run: () => Result): Result };
  warn(text: string): void;
  /** Replaces the file names in `options` by the files' contents. */
  withTlsFiles(options: ClientTlsOptions): TlsOptions;
  /** Returns a string with one character for each byte, so that strings compare as the bytes do. */
  latin1(bytes: Uint8Array): string;
}

export const platform: Platform = {
  transport: wireTransport,
  clock: {
    monotonicMs: realTime.monotonicMs,
    wallMs: realTime.wallMs,
    after: (delayMs, callback, isBackground) => {
      const timer = realTime.setTimeout(callback, delayMs);
      if (isBackground === true) timer.unref();
      return {
        cancel: () => {
          realTime.clearTimeout(timer);
        },
      };
    },
    soon: (callback) => {
      realTime.setImmediate(callback);
    },
  },
  asyncContext: () => new AsyncResource('KvCallback'),
  warn: (text) => {
    process.emitWarning(text, 'KvClientWarning');
  },
  withTlsFiles,
  latin1: (bytes) =>
    Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1'),
};
