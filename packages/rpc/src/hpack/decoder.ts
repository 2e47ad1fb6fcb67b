/**
 * Decodes header blocks (RFC 7541 §3 and §6), and caches whole blocks. A client with constant headers sends the same
 * few table references for every call, and the cache returns the decoded fields without parsing them again.
 */
import { DynamicTable, fieldBytes, staticTable, STATIC_TABLE_LENGTH } from './tables.js';
import { huffmanDecode } from './huffman.js';
import type { HeaderField } from './tables.js';

/**
 * An invalid header block. It is a connection error COMPRESSION_ERROR, because the tables of the two sides may now
 * differ.
 */
export class HpackError extends Error {
  override readonly name = 'HpackError';
}

/**
 * The fields of a block, or `undefined` if their total size exceeds the limit. The tables are updated in either case.
 */
export type DecodedBlock = readonly HeaderField[] | undefined;

export interface HpackDecoderOptions {
  /** SETTINGS_HEADER_TABLE_SIZE that we announced: the largest dynamic table that the peer may ask for, bytes. */
  readonly tableBytesMax: number;
  /** Largest sum of {@link fieldBytes} of one block. */
  readonly listBytesMax: number;
}

/** Blocks longer than this are not worth remembering. */
const CACHED_BLOCK_BYTES_MAX = 128;
/** Different blocks remembered for one state of the dynamic table. */
const CACHED_BLOCKS_MAX = 32;
/** Continuation octets of an integer: five times seven bits hold every length that we take. */
const INTEGER_OCTETS_MAX = 5;
const noBytes = Buffer.alloc(0);

/**
 * Fields that the static table lacks and that a client may spell out in every request. Recognising a name, or the value that it had last
 * time, is cheaper than creating a string, and makes later comparisons with it cheaper too. No value here is a secret.
 */
const COMMON_NAMES = [
  { name: 'te', repeats: true },
  { name: 'grpc-timeout', repeats: true },
  { name: 'idempotency-key', repeats: false },
  { name: 'idempotency-since', repeats: true },
].map((common) => ({ ...common, encoded: plainString(common.name) }));
/** The position in `COMMON_NAMES`, or -1, by the first octet of the string. Without Huffman coding that octet is the length. */
const COMMON_BY_OCTET = Int8Array.from({ length: 256 }, (_, octet) =>
  COMMON_NAMES.findIndex(({ name }) => name.length === octet),
);
/** Values whose encoding is longer are not remembered. */
const COMMON_VALUE_BYTES_MAX = 40;

/** The field that had one of `COMMON_NAMES` last. The first `length` bytes of `encoded` are its value as the peer sent it. */
interface LastField {
  field: HeaderField | undefined;
  readonly encoded: Uint8Array;
  length: number;
}

function plainString(text: string): Uint8Array {
  return Uint8Array.from([text.length, ...Buffer.from(text, 'latin1')]);
}

interface KnownBlock {
  readonly bytes: Uint8Array;
  readonly fields: DecodedBlock;
}

export class HpackDecoder {
  readonly #options: HpackDecoderOptions;
  readonly #table: DynamicTable;
  #tableBytesMax: number;
  /** Valid while the dynamic table does not change. */
  readonly #cache: KnownBlock[] = [];
  /** By position in `COMMON_NAMES`. */
  readonly #lastFields: (LastField | undefined)[] = COMMON_NAMES.map(() => undefined);
  /**
   * False once the block that is being decoded has changed the dynamic table, or has a field that never repeats. Such blocks would fill
   * the cache, and every later block would be compared with all of them in vain.
   */
  #mayRecur = true;
  #bytes: Buffer = noBytes;
  #at = 0;
  #end = 0;

  constructor(options: HpackDecoderOptions) {
    this.#options = options;
    this.#tableBytesMax = options.tableBytesMax;
    this.#table = new DynamicTable(options.tableBytesMax);
  }

  /**
   * Decodes `block[start, end)`. The same array comes back for the same bytes while the tables are unchanged, so that a caller may
   * key what it derives from the fields by the array itself. Throws {@link HpackError}.
   */
  decode(block: Buffer, start: number, end: number): DecodedBlock {
    if (end - start > CACHED_BLOCK_BYTES_MAX) return this.#decode(block, start, end);
    const known = this.#find(block, start, end);
    if (known !== undefined) return known.fields;
    this.#mayRecur = true;
    const fields = this.#decode(block, start, end);
    if (this.#isWorthKeeping) {
      // This is not a `Buffer`, which would keep its whole allocation pool alive.
      this.#cache.push({ bytes: new Uint8Array(block.subarray(start, end)), fields });
    }
    return fields;
  }

  /** Compares from the end, where blocks of the same client differ: by the timeout, or the path. */
  #find(block: Buffer, start: number, end: number): KnownBlock | undefined {
    for (const known of this.#cache) {
      const { bytes } = known;
      if (bytes.length !== end - start) continue;
      let at = bytes.length - 1;
      while (at >= 0 && bytes[at] === block[start + at]) at -= 1;
      if (at < 0) return known;
    }
    return undefined;
  }

  get #isWorthKeeping(): boolean {
    return this.#mayRecur && this.#cache.length < CACHED_BLOCKS_MAX;
  }

  #changed(): void {
    this.#mayRecur = false;
    this.#cache.length = 0;
  }

  #decode(block: Buffer, start: number, end: number): DecodedBlock {
    this.#bytes = block;
    this.#at = start;
    this.#end = end;
    const fields: HeaderField[] = [];
    let listBytes = 0;
    let fieldSeen = false;
    while (this.#at < end) {
      const first = block[this.#at] ?? 0;
      if ((first & 0xe0) === 0x20) {
        // §4.2: a change of the table's size must be at the beginning of a block.
        if (fieldSeen) throw new HpackError('table size update after a field');
        this.#resize(this.#integer(5));
        continue;
      }
      fieldSeen = true;
      const field = this.#field(first);
      listBytes += fieldBytes(field.name, field.value);
      if (listBytes <= this.#options.listBytesMax) fields.push(field);
    }
    this.#bytes = noBytes;
    return listBytes <= this.#options.listBytesMax ? fields : undefined;
  }

  #field(first: number): HeaderField {
    if ((first & 0x80) !== 0) return this.#lookUp(this.#integer(7));
    const incremental = (first & 0x40) !== 0;
    const nameIndex = this.#integer(incremental ? 6 : 4);
    const field: HeaderField =
      nameIndex === 0
        ? this.#literalField()
        : { name: this.#lookUp(nameIndex).name, value: this.#string() };
    if (incremental) {
      this.#table.add(field);
      this.#changed();
    }
    return field;
  }

  #lookUp(index: number): HeaderField {
    const field =
      index <= STATIC_TABLE_LENGTH
        ? staticTable[index]
        : this.#table.get(index - STATIC_TABLE_LENGTH - 1);
    if (field === undefined || index === 0) {
      throw new HpackError(`no field has index ${String(index)}`);
    }
    return field;
  }

  #resize(bytes: number): void {
    if (bytes > this.#tableBytesMax) {
      throw new HpackError(
        `table size ${String(bytes)} exceeds the ${String(this.#tableBytesMax)} that were announced`,
      );
    }
    this.#table.resize(bytes);
    this.#changed();
  }

  /** An integer whose first octet has a prefix of `bits` bits (§5.1). */
  #integer(bits: number): number {
    const mask = (1 << bits) - 1;
    let value = this.#octet() & mask;
    if (value < mask) return value;
    let scale = 1;
    for (let count = 0; count < INTEGER_OCTETS_MAX; count += 1) {
      const octet = this.#octet();
      value += (octet & 0x7f) * scale;
      if ((octet & 0x80) === 0) return value;
      scale *= 128;
    }
    throw new HpackError('an integer has too many octets');
  }

  /** Reads a field whose name is spelled out. */
  #literalField(): HeaderField {
    const position = COMMON_BY_OCTET[this.#bytes[this.#at] ?? 0] ?? -1;
    const common = position < 0 ? undefined : COMMON_NAMES[position];
    if (common === undefined || !this.#skip(common.encoded, common.encoded.length)) {
      return { name: this.#string(), value: this.#string() };
    }
    if (!common.repeats) {
      this.#mayRecur = false;
      return { name: common.name, value: this.#string() };
    }
    const last = (this.#lastFields[position] ??= {
      field: undefined,
      encoded: new Uint8Array(COMMON_VALUE_BYTES_MAX),
      length: 0,
    });
    if (last.field !== undefined && this.#skip(last.encoded, last.length)) return last.field;
    const start = this.#at;
    const field = { name: common.name, value: this.#string() };
    const length = this.#at - start;
    if (length <= COMMON_VALUE_BYTES_MAX) {
      for (let i = 0; i < length; i += 1) last.encoded[i] = this.#bytes[start + i] ?? 0;
      last.field = field;
      last.length = length;
    }
    return field;
  }

  /** Moves past the next `length` bytes if they are the first ones of `expected`. It compares from the end, where counters differ. */
  #skip(expected: Uint8Array, length: number): boolean {
    const bytes = this.#bytes;
    const start = this.#at;
    if (start + length > this.#end) return false;
    for (let i = length - 1; i >= 0; i -= 1) if (bytes[start + i] !== expected[i]) return false;
    this.#at = start + length;
    return true;
  }

  #string(): string {
    const huffman = ((this.#bytes[this.#at] ?? 0) & 0x80) !== 0;
    const length = this.#integer(7);
    const start = this.#at;
    const end = start + length;
    if (end > this.#end) throw new HpackError('a string runs past the end of its block');
    this.#at = end;
    if (!huffman) return this.#bytes.toString('latin1', start, end);
    const text = huffmanDecode(this.#bytes, start, end);
    if (text === undefined) throw new HpackError('a string is not a valid Huffman code');
    return text;
  }

  #octet(): number {
    const octet = this.#bytes[this.#at];
    if (octet === undefined || this.#at >= this.#end) {
      throw new HpackError('the block ends in the middle of a field');
    }
    this.#at += 1;
    return octet;
  }
}
