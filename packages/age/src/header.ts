/**
 * The text at the start of an age file. It holds the file key, encrypted once for each recipient, and ends with a MAC.
 *
 * We add an optional label as a further stanza, which other programs ignore. Anybody can read the label, and the MAC keeps anybody
 * without the file key from changing it.
 */
import { AgeError } from './errors.js';

export interface Header {
  readonly bytes: Uint8Array;
  /** The random key of this one file. */
  readonly fileKey: Uint8Array;
}

export const VERSION_LINE = 'age-encryption.org/v1\n';
export const LABEL_STANZA = 'kv-label';

/** That is enough for thousands of recipients, and keeps a damaged file from being read into memory. */
const HEADER_BYTES_MAX = 1024 * 1024;
const MAC_LINE = '\n--- ';

const view = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** Returns the length of the header with which these bytes begin, or undefined if more bytes are needed. */
export function headerLength(start: Uint8Array): number | undefined {
  const bytes = view(start);
  if (!VERSION_LINE.startsWith(bytes.toString('latin1', 0, VERSION_LINE.length))) {
    throw new AgeError('damaged', 'it does not begin like an age file');
  }
  const mac = bytes.indexOf(MAC_LINE);
  const end = mac === -1 ? -1 : bytes.indexOf('\n', mac + 1);
  if (end !== -1) return end + 1;
  if (bytes.length > HEADER_BYTES_MAX) throw new AgeError('damaged', 'its header has no end');
  return undefined;
}

/** Returns the label of a header, if it has one. It is proven to be the writer's only once the file has been decrypted. */
export function labelOf(header: Uint8Array): string | undefined {
  const start = `-> ${LABEL_STANZA} `;
  const lines = view(header).toString('latin1').split('\n');
  return lines.find((line) => line.startsWith(start))?.slice(start.length);
}
