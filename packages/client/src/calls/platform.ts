/**
 * Everything that the client's shared code needs from Node. Bundlers for browsers replace this file with `platform-browser.ts`, as the field `browser`
 * of package.json tells them to. No other module that the browser entry point reaches may use Node.
 */
import { readFileSync } from 'node:fs';
import { wireTransport, type Transport } from '@kv/rpc/client';

export interface Platform {
  /** The transport of a client whose options name none. */
  readonly transport: Transport;
  /** Milliseconds that only rise. */
  monotonicMs(): number;
  warn(text: string): void;
  readFile(path: string): Uint8Array;
  /** Lets the process exit while this timer is pending. */
  unref(timer: ReturnType<typeof setTimeout>): void;
  /** Returns a string with one character for each byte, so that strings compare as the bytes do. */
  latin1(bytes: Uint8Array): string;
}

export const platform: Platform = {
  transport: wireTransport,
  // The first use of `performance` would load a dozen of Node's modules, which takes 3 ms.
  monotonicMs: () => Number(process.hrtime.bigint()) / 1e6,
  warn: (text) => {
    process.emitWarning(text, 'KvClientWarning');
  },
  readFile: (path) => readFileSync(path),
  unref: (timer) => {
    timer.unref();
  },
  latin1: (bytes) =>
    Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1'),
};
