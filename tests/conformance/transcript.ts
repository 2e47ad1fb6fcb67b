/**
 * Records a script's responses as text by which two servers can be compared. Every field is recorded as received,
 * except those that may differ between runs: Raft terms, log indexes and database sizes.
 */

const VOLATILE = new Set(['raftTerm', 'raftIndex', 'raftAppliedIndex', 'dbSize', 'dbSizeInUse']);

/**
 * Formats bytes readably and unambiguously: printable ASCII stays as it is, and other bytes and the backslash become
 * \xNN.
 */
function textOfBytes(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) {
    const plain = byte >= 0x20 && byte < 0x7f && byte !== 0x5c;
    text += plain ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  }
  return text;
}

export class Transcript {
  readonly lines: string[] = [];
  add(title: string, value: unknown): void {
    this.lines.push(`${title} -> ${JSON.stringify(this.#plain('', value))}`);
  }

  #plain(key: string, value: unknown): unknown {
    if (VOLATILE.has(key)) return value === 0n || value === 0 ? 'zero' : 'some';
    if (typeof value === 'bigint') return value.toString();
    if (value instanceof Uint8Array) return textOfBytes(value);
    if (Array.isArray(value)) return value.map((item) => this.#plain('', item));
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, item]) => [name, this.#plain(name, item)]),
    );
  }
}
