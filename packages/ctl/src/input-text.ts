/**
 * Converts lines of standard input to UTF-8. An editor or PowerShell's `>` may have written another encoding, which the
 * byte-order mark identifies.
 */

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

const MARKS: readonly (readonly [Encoding, readonly number[]])[] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
];

/** Decodes the input in chunks. Without a byte-order mark, the bytes are unchanged, because keys need not be text. */
export class InputText {
  #begun = false;
  #decoder: TextDecoder | undefined;

  decode(chunk: Buffer): Buffer {
    let rest = chunk;
    if (!this.#begun && chunk.length > 0) {
      this.#begun = true;
      const found = MARKS.find(([, mark]) => mark.every((byte, at) => chunk[at] === byte));
      if (found === undefined) return chunk;
      const [encoding, mark] = found;
      rest = chunk.subarray(mark.length);
      if (encoding !== 'utf-8') this.#decoder = new TextDecoder(encoding);
    }
    return this.#decoder === undefined
      ? rest
      : Buffer.from(this.#decoder.decode(rest, { stream: true }));
  }
}
