/** Takes the place of `platform.ts` in bundles for browsers. */
import { toByteString } from '@kv/wire';
import type { Platform } from './platform.js';

export const platform: Platform = {
  transport: {
    channel: () => {
      throw new TypeError('in a browser, import the client from `@kv/client/browser`');
    },
  },
  clock: {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
    after: (delayMs, callback) => {
      const timer = setTimeout(callback, delayMs);
      return {
        cancel: () => {
          clearTimeout(timer);
        },
      };
    },
    // Browsers lack `setImmediate`, and they throttle the timers of a page in the background.
    soon: (callback) => {
      queueMicrotask(callback);
    },
  },
  asyncContext: () => ({ runInAsyncScope: (run) => run() }),
  warn: (text) => {
    console.warn(`KvClientWarning: ${text}`);
  },
  // The browser client has already refused the option `tls`.
  withTlsFiles: (options) => options,
  latin1: toByteString,
};
