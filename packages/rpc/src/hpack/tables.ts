/** The tables of HPACK: the static one, which both sides know, and the dynamic one, which they build as they go. */

/** RFC 7541 appendix A: 61 fields, numbered from 1. */
const fields = `:authority
:method GET
:method POST
:path /
:path /index.html
:scheme http
:scheme https
:status 200
:status 204
:status 206
:status 304
:status 400
:status 404
:status 500
accept-charset
accept-encoding gzip, deflate
accept-language
accept-ranges
accept
access-control-allow-origin
age
allow
authorization
cache-control
content-disposition
content-encoding
content-language
content-length
content-location
content-range
content-type
cookie
date
etag
expect
expires
from
host
if-match
if-modified-since
if-none-match
if-range
if-unmodified-since
last-modified
link
location
max-forwards
proxy-authenticate
proxy-authorization
range
referer
refresh
retry-after
server
set-cookie
strict-transport-security
transfer-encoding
user-agent
vary
via
www-authenticate`.split('\n');

export interface HeaderField {
  /** Latin1, as on the wire. */
  readonly name: string;
  readonly value: string;
}

/** Index 0 is unused on the wire; the entry there keeps numbers and positions equal. */
export const staticTable: readonly HeaderField[] = ['', ...fields].map((line) => {
  const space = line.indexOf(' ');
  return space < 0
    ? { name: line, value: '' }
    : { name: line.slice(0, space), value: line.slice(space + 1) };
});

export const STATIC_TABLE_LENGTH: number = staticTable.length - 1;

/** What an entry costs beyond its octets (RFC 7541 §4.1). */
const ENTRY_OVERHEAD_BYTES = 32;

/** Size of a field as the table and SETTINGS_MAX_HEADER_LIST_SIZE count it. */
export function fieldBytes(name: string, value: string): number {
  return name.length + value.length + ENTRY_OVERHEAD_BYTES;
}

/** RFC 7541 §2.3.2 and §4: the newest fields first, bounded in octets, oldest evicted. */
export class DynamicTable {
  /** A ring; the newest entry is at `#newest`. Grows by doubling, so that memory follows use. */
  #ring: (HeaderField | undefined)[] = new Array<HeaderField | undefined>(16).fill(undefined);
  #newest = 0;
  #length = 0;
  #bytes = 0;
  #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get length(): number {
    return this.#length;
  }

  /** Position 0 is the newest entry. */
  get(position: number): HeaderField | undefined {
    if (position >= this.#length) return undefined;
    return this.#ring[(this.#newest + position) & (this.#ring.length - 1)];
  }

  /** A field larger than the whole table empties it, which is not an error (RFC 7541 §4.4). */
  add(field: HeaderField): void {
    const bytes = fieldBytes(field.name, field.value);
    this.#evictTo(this.#bytesMax - bytes);
    if (bytes > this.#bytesMax) return;
    if (this.#length === this.#ring.length) this.#grow();
    this.#newest = (this.#newest - 1) & (this.#ring.length - 1);
    this.#ring[this.#newest] = field;
    this.#length += 1;
    this.#bytes += bytes;
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#evictTo(bytesMax);
  }

  #evictTo(bytes: number): void {
    while (this.#length > 0 && this.#bytes > bytes) {
      this.#length -= 1;
      const at = (this.#newest + this.#length) & (this.#ring.length - 1);
      const evicted = this.#ring[at];
      this.#ring[at] = undefined;
      if (evicted !== undefined) this.#bytes -= fieldBytes(evicted.name, evicted.value);
    }
  }

  #grow(): void {
    const wider = new Array<HeaderField | undefined>(this.#ring.length * 2).fill(undefined);
    for (let position = 0; position < this.#length; position += 1) {
      wider[position] = this.get(position);
    }
    this.#ring = wider;
    this.#newest = 0;
  }
}
