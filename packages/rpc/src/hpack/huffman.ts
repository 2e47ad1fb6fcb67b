/**
 * Huffman decoding of header strings (RFC 7541 §5.2 and appendix B), bit by bit. Building a table for larger steps would cost a short
 * command a twentieth of its CPU time, and a request has at most a few short strings that HPACK's own table lacks.
 * Both ends decode only: what they send themselves is short and sent plain.
 */

/**
 * Lengths in bits of the codes of bytes 0 to 255, then of the end of string. The code is canonical (shorter codes
 * first, then by symbol), so the lengths determine it.
 */
const CODE_LENGTHS: readonly number[] = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
  28, 28, 28, 28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5,
  6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
  7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6,
  7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23,
  23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22,
  22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22,
  23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27,
  27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25,
  24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
];
const END_OF_STRING = 256;
const LENGTH_MAX = 30;

/** The symbols in the order of their codes, and how many codes there are of each length. */
const SYMBOLS = Uint16Array.from(CODE_LENGTHS.keys()).sort(
  (a, b) => (CODE_LENGTHS[a] ?? 0) - (CODE_LENGTHS[b] ?? 0) || a - b,
);
const COUNTS = new Uint8Array(LENGTH_MAX + 1);
for (const length of CODE_LENGTHS) COUNTS[length] = (COUNTS[length] ?? 0) + 1;

let scratch = Buffer.allocUnsafe(1024);

/** Decodes `bytes[start, end)` to latin1; undefined when it is not a valid code (also: wrong or too long padding). */
export function huffmanDecode(bytes: Uint8Array, start: number, end: number): string | undefined {
  // Every symbol takes at least five bits.
  const lengthBound = Math.ceil(((end - start) * 8) / 5);
  if (scratch.length < lengthBound) scratch = Buffer.allocUnsafe(lengthBound);
  let length = 0;
  // The bits of the current code, its distance from the first code of that length, and the number of shorter codes.
  let bits = 0;
  let rank = 0;
  let shorter = 0;
  for (let at = start; at < end; at += 1) {
    const byte = bytes[at] ?? 0;
    for (let shift = 7; shift >= 0; shift -= 1) {
      rank = 2 * rank + ((byte >>> shift) & 1);
      const count = COUNTS[++bits] ?? 0;
      if (rank < count) {
        const symbol = SYMBOLS[shorter + rank] ?? END_OF_STRING;
        if (symbol === END_OF_STRING) return undefined;
        scratch[length++] = symbol;
        bits = rank = shorter = 0;
      } else {
        rank -= count;
        shorter += count;
      }
    }
  }
  const ones = (1 << bits) - 1;
  const isPadding = bits < 8 && ((bytes[end - 1] ?? 0) & ones) === ones;
  return isPadding ? scratch.toString('latin1', 0, length) : undefined;
}
