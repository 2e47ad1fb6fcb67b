/** Encodes the request headers of one connection with HPACK (RFC 7541). The few distinct fields all fit into the dynamic table. */

export type HeaderField = readonly [name: string, value: string];

const FIRST_DYNAMIC_INDEX = 62;
const INDEXED = 0x80;
const LITERAL_WITH_INDEXING = 0x40;
const LITERAL_WITHOUT_INDEXING = 0x00;

/** Names and values are shorter than 127 characters, so a length takes one byte. */
function literal(kind: number, [name, value]: HeaderField): string {
  const char = String.fromCharCode;
  return `${char(kind)}${char(name.length)}${name}${char(value.length)}${value}`;
}

/** Returns a field that leaves the dynamic table unchanged, with one character for each byte. */
export const unindexedField = (field: HeaderField): string =>
  literal(LITERAL_WITHOUT_INDEXING, field);

export class HeaderEncoder {
  readonly #common: readonly HeaderField[];
  /** The dynamic table, newest first. */
  readonly #table: string[] = [];
  /** Blocks by path. They consist of indexes, which change whenever the table grows. */
  readonly #blocks = new Map<string, string>();

  /** `common` are the fields of every request besides `:path`, with the pseudo-header fields first. */
  constructor(common: readonly HeaderField[]) {
    this.#common = common;
  }

  /** Returns one character for each byte. The blocks must be sent in the order in which they were encoded. */
  encode(path: string): string {
    const known = this.#blocks.get(path);
    if (known !== undefined) return known;
    const entries = this.#table.length;
    const fields: HeaderField[] = [[':path', path], ...this.#common];
    const block = fields.map((field) => this.#encodeField(field)).join('');
    if (this.#table.length === entries) this.#blocks.set(path, block);
    else this.#blocks.clear();
    return block;
  }

  #encodeField(field: HeaderField): string {
    const entry = literal(LITERAL_WITH_INDEXING, field);
    const at = this.#table.indexOf(entry);
    if (at >= 0) return String.fromCharCode(INDEXED | (FIRST_DYNAMIC_INDEX + at));
    this.#table.unshift(entry);
    return entry;
  }
}
