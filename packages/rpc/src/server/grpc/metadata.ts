/**
 * Request metadata on top of the decoded header fields. A lookup scans them, because a request has about a dozen and
 * most calls look up two.
 */
import type { HeaderField } from '../../hpack/tables.js';
import type { Metadata } from '../handler.js';

const USUAL_FIELDS = 16;
const FIELD_OBJECT_BYTES = 96;

/** Standard base64, padded or not (gRPC over HTTP/2, "Binary-Header"). */
export function isBase64(text: string): boolean {
  return /^[A-Za-z0-9+/]*={0,2}$/.test(text) && text.replace(/=+$/, '').length % 4 !== 1;
}

/** The memory of decoded header fields. Most of the objects are shared with the HPACK table, so each is charged only a reference. */
export function fieldsBytes(fields: readonly HeaderField[]): number {
  // Beyond the usual number of fields, each may be an object of its own.
  let bytes = Math.max(0, fields.length - USUAL_FIELDS) * FIELD_OBJECT_BYTES;
  for (const { name, value } of fields) bytes += 8 + name.length + value.length;
  return bytes;
}

const lengthBit = (name: string): number => 1 << (name.length % 30);

export class HeaderMetadata implements Metadata {
  readonly fields: readonly HeaderField[];
  #bytes: number | undefined;
  /** One bit for the length of each name. Most lookups are for a name that is absent, and this spares them the scan. */
  readonly #nameLengths: number;

  /** `sameNames` is metadata whose fields have the same names, if the caller has one. */
  constructor(fields: readonly HeaderField[], sameNames?: HeaderMetadata) {
    this.fields = fields;
    this.#nameLengths =
      sameNames === undefined
        ? fields.reduce((bits, { name }) => bits | lengthBit(name), 0)
        : sameNames.#nameLengths;
  }

  /** The memory of the fields. */
  get bytes(): number {
    return (this.#bytes ??= fieldsBytes(this.fields));
  }

  get(key: string): string | undefined {
    if ((this.#nameLengths & lengthBit(key)) === 0) return undefined;
    for (const field of this.fields) {
      if (field.name === key) return field.value;
    }
    return undefined;
  }

  getBinary(key: string): Uint8Array | undefined {
    const text = this.get(key);
    return text === undefined ? undefined : new Uint8Array(Buffer.from(text, 'base64'));
  }
}
