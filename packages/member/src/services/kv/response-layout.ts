/**
 * Plans a response whose key-value pairs are still in the store: its exact size, and its content as a list of segments.
 * A segment is either a few bytes of headers and length prefixes, or the pairs of one range. Together the segments give
 * the same bytes as `encodeResponse`.
 */
import type { RangeReader } from '@kv/mvcc/internal';
import { assertNever, invariant } from '@kv/wire';
import type { DeferredRead, TxnOpOutcome } from '../../requests/outcome.js';
import type { ResponseHeaders } from '../../context/header.js';
import { counterBytes, headerBytes, opField, prefixBytes } from './kv-encode.js';
import type { FullOpOutcome, Header } from './kv-encode.js';

export type Segment = Uint8Array | { readonly field: number; readonly reader: RangeReader };

/**
 * Maps each range that a response has yet to read from the store to its reader, which has already measured the size of
 * the range's key-value pairs.
 */
export type Readers = ReadonlyMap<DeferredRead, RangeReader>;

const NO_BYTES: Uint8Array = new Uint8Array(0);

export class ResponseLayout {
  readonly segments: Segment[] = [];
  byteLength = 0;
  readonly #readers: Readers;

  constructor(headers: ResponseHeaders, outcome: FullOpOutcome, readers: Readers) {
    this.#readers = readers;
    this.#addMessage(headers, outcome);
  }

  #addMessage(header: Header, outcome: FullOpOutcome): void {
    this.#add(headerBytes(header, outcome.revision));
    switch (outcome.type) {
      case 'put':
        this.#addPairs(2, outcome.read);
        return;
      case 'deleteRange':
        this.#add(counterBytes(2, outcome.deleted));
        this.#addPairs(3, outcome.read);
        return;
      case 'range': {
        const reader = this.#addPairs(2, outcome.read);
        this.#add(counterBytes(3, Number(reader?.more ?? false)));
        this.#add(counterBytes(4, reader?.count ?? 0));
        return;
      }
      case 'txn':
        this.#add(counterBytes(2, Number(outcome.succeeded)));
        for (const response of outcome.responses) this.#addOp(response);
        return;
      default:
        assertNever(outcome, 'a response has a known type');
    }
  }

  #addOp(op: TxnOpOutcome): void {
    this.#addField(3, () => {
      if (op.type === 'empty') return;
      this.#addField(opField(op), () => {
        this.#addMessage('bare', op);
      });
    });
  }

  /**
   * Adds a length-delimited field. Its prefix precedes the body but depends on the body's size, so a placeholder is
   * filled in afterwards.
   */
  #addField(field: number, addBody: () => void): void {
    const position = this.segments.push(NO_BYTES) - 1;
    const start = this.byteLength;
    addBody();
    const prefix = prefixBytes(field, this.byteLength - start);
    this.segments[position] = prefix;
    this.byteLength += prefix.length;
  }

  #addPairs(field: number, read: DeferredRead | undefined): RangeReader | undefined {
    if (read === undefined) return undefined;
    const reader = this.#readers.get(read);
    invariant(reader !== undefined, 'every deferred read has a reader');
    if (reader.pairCount > 0) this.segments.push({ field, reader });
    this.byteLength += reader.fieldBytes;
    return reader;
  }

  #add(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.segments.push(bytes);
    this.byteLength += bytes.length;
  }
}
