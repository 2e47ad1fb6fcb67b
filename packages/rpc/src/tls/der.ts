/**
 * A minimal DER reader (X.690 §8, §10) for certificates and revocation lists, and a writer with which tests make
 * malformed ones.
 */

/** The ASN.1 tags that certificates and revocation lists use. */
export const Tag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  /** The context-specific constructed tags [0] and [3]. */
  explicit0: 0xa0,
  explicit3: 0xa3,
} as const;

/** Encodes one DER value from its tag and the concatenated parts. The content must be shorter than 64 KiB. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = Buffer.concat(parts);
  const { length } = content;
  const head =
    length < 0x80
      ? [tag, length]
      : length < 0x100
        ? [tag, 0x81, length]
        : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(head), content]);
}

export interface DerValue {
  readonly tag: number;
  /** The content of the value, as a view of the input bytes. */
  readonly content: Uint8Array;
}

/** Splits `bytes` into consecutive DER values. Returns undefined if the input is malformed or truncated. */
export function readDer(bytes: Uint8Array): readonly DerValue[] | undefined {
  const values: DerValue[] = [];
  let at = 0;
  while (at < bytes.length) {
    const tag = bytes[at] ?? 0;
    const first = bytes[at + 1];
    if (first === undefined) return undefined;
    let length = first;
    at += 2;
    if (first >= 0x80) {
      const lengthBytes = first & 0x7f;
      // DER forbids the indefinite length form, and no input here needs a length of more than four bytes.
      if (lengthBytes === 0 || lengthBytes > 4) return undefined;
      length = 0;
      for (let count = 0; count < lengthBytes; count += 1) {
        length = length * 0x100 + (bytes[at] ?? 0);
        at += 1;
      }
    }
    if (at + length > bytes.length) return undefined;
    values.push({ tag, content: bytes.subarray(at, at + length) });
    at += length;
  }
  return values;
}
