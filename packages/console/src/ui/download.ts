/** Offers bytes as a file. */
import type { Bytes } from '@kv/ctl/browser';
import { toBytes } from '../data/bytes.js';

/** The browser may read the data some time after the click. */
const KEPT_MS = 60_000;

export function download(name: string, parts: readonly Bytes[]): void {
  const link = document.createElement('a');
  // With any other type, a browser might display the data as a page of the member's origin.
  link.href = URL.createObjectURL(
    new Blob(parts.map(toBytes), { type: 'application/octet-stream' }),
  );
  link.download = name;
  link.click();
  setTimeout(() => {
    URL.revokeObjectURL(link.href);
  }, KEPT_MS);
}

/** Offers a value as a file that is named after the last part of its key. */
export function downloadValue(key: Bytes, value: Bytes): void {
  const name = key.slice(key.lastIndexOf('/') + 1).slice(0, 100);
  download(name.replace(/[^\w.-]/g, '_') || 'value', [value]);
}
