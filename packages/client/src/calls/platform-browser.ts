/** Takes the place of `platform.ts` in bundles for browsers. */
import type { Platform } from './platform.js';

/** The number of bytes that are passed as arguments at once. Engines limit the arguments of a call. */
const CHUNK_BYTES = 8_192;

export const platform: Platform = {
  transport: {
    channel: () => {
      throw new TypeError('in a browser, import the client from `@kv/client/browser`');
    },
  },
  monotonicMs: () => performance.now(),
  warn: (text) => {
    console.warn(`KvClientWarning: ${text}`);
  },
  // The browser client has already refused the option `tls`.
  withTlsFiles: (options) => options,
  unref: () => undefined,
  latin1: (bytes) => {
    let text = '';
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = bytes.subarray(at, at + CHUNK_BYTES);
      text += Reflect.apply(String.fromCharCode, undefined, chunk) as string;
    }
    return text;
  },
};
