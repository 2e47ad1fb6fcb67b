/**
 * Encodes header blocks (RFC 7541 §4.2, §5, §6). Strings are not Huffman-coded, because both ends send only short ones.
 */
import { staticTable } from './tables.js';

/** Size of a dynamic table until its owner says otherwise (RFC 9113 §6.5.2). */
const TABLE_BYTES_DEFAULT = 4096;

/** The length of a string up to this fits into one octet. */
const SHORT_STRING_MAX = 126;

type Fields = readonly (readonly [name: string, value: string])[];

/** Appends an integer, whose first octet starts with the bits of `pattern` (§5.1). */
export function pushInteger(
  out: number[],
  pattern: number,
  prefixBits: number,
  value: number,
): void {
  const mask = 2 ** prefixBits - 1;
  if (value < mask) {
    out.push(pattern | value);
    return;
  }
  out.push(pattern | mask);
  let rest = value - mask;
  for (; rest >= 128; rest = Math.floor(rest / 128)) out.push((rest % 128) | 128);
  out.push(rest);
}

/** As Latin-1. */
export function pushString(out: number[], text: string): void {
  pushInteger(out, 0, 7, text.length);
  for (let i = 0; i < text.length; i += 1) out.push(text.charCodeAt(i) & 0xff);
}

/** Where the static table first has a name, and where it has a whole entry. */
const indexOfName = new Map<string, number>();
const indexOfEntry = new Map<string, number>();
for (const [index, { name, value }] of staticTable.entries()) {
  if (index === 0) continue;
  if (!indexOfName.has(name)) indexOfName.set(name, index);
  if (value !== '') indexOfEntry.set(`${name}=${value}`, index);
}

/**
 * Encodes a header block without using the dynamic table: entries of the static table by index, and the rest as
 * literals. Such blocks can be concatenated and cached.
 */
export function encodeHeaders(fields: Fields): Uint8Array {
  return Uint8Array.from(octetsOf(fields));
}

/** Returns `block` followed by the encoded fields. The result comes from Node's pool, which makes it cheap enough for every request. */
export function appendHeaders(block: Uint8Array, fields: Fields): Uint8Array {
  let size = block.length;
  for (const [name, value] of fields) {
    if (
      name.length > SHORT_STRING_MAX ||
      value.length > SHORT_STRING_MAX ||
      indexOfName.has(name)
    ) {
      return Buffer.concat([block, Buffer.from(octetsOf(fields))]);
    }
    size += 3 + name.length + value.length;
  }
  const out = Buffer.allocUnsafe(size);
  out.set(block);
  let at = block.length;
  for (const [name, value] of fields) {
    out[at] = 0x10;
    at = writeShortString(out, writeShortString(out, at + 1, name), value);
  }
  return out;
}

function writeShortString(out: Uint8Array, at: number, text: string): number {
  out[at] = text.length;
  for (let i = 0; i < text.length; i += 1) out[at + 1 + i] = text.charCodeAt(i);
  return at + 1 + text.length;
}

function octetsOf(fields: Fields): number[] {
  const out: number[] = [];
  for (const [name, value] of fields) {
    const known = indexOfName.get(name);
    const whole = known === undefined ? undefined : indexOfEntry.get(`${name}=${value}`);
    if (whole !== undefined) {
      out.push(0x80 | whole);
      continue;
    }
    // Literal, never indexed (0x10): tokens must not enter any table on the way.
    pushInteger(out, 0x10, 4, known ?? 0);
    if (known === undefined) pushString(out, name);
    pushString(out, value);
  }
  return out;
}

/**
 * How much of the peer's dynamic table an encoder uses. A peer whose SETTINGS make the table smaller expects the new size at the
 * beginning of the next block (§4.2), also from an encoder that has put nothing there, and ends the connection without it.
 */
export class TableSize {
  readonly #neededBytes: number;
  #bytes = TABLE_BYTES_DEFAULT;
  /** Whether the table is large enough for what the encoder needs. */
  suffices = true;
  /** The next block has to begin with what {@link announce} puts there. */
  updateDue = false;

  /** `neededBytes`: all that the encoder ever puts into the table. */
  constructor(neededBytes: number) {
    this.#neededBytes = neededBytes;
  }

  /**
   * Applies the peer's SETTINGS_HEADER_TABLE_SIZE. The size drops at once to what is needed, or to zero, and never
   * increases again. One update is therefore enough for whatever the peer announces between two blocks.
   */
  limit(peerBytes: number): void {
    if (peerBytes >= this.#bytes) return;
    this.suffices = peerBytes >= this.#neededBytes;
    this.#bytes = this.suffices ? this.#neededBytes : 0;
    this.updateDue = true;
  }

  /** The block with the update before it. */
  announce(block: Uint8Array): Uint8Array {
    this.updateDue = false;
    const update: number[] = [];
    pushInteger(update, 0x20, 5, this.#bytes);
    return Buffer.concat([Buffer.from(update), block]);
  }
}
