/** Writes protobuf fields into bytes whose size was computed beforehand. */
import { varint64Size, varintSize, writeVarint, writeVarint64 } from '@kv/wire';
import { RaftError } from '../errors.js';

const TWO_64 = 0x1_0000_0000_0000_0000n;

/** Returns the size as a varint of an integer from 0 to 2^53 - 1. */
export function counterSize(value: number): number {
  if (!(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) {
    throw new RaftError('malformed', `counter ${value} is not in 0 to 2^53 - 1`);
  }
  return varintSize(value);
}

/** Returns the size of an identifier as a varint. */
export function identifierSize(value: bigint): number {
  if (value < 0n || value >= TWO_64) {
    throw new RaftError('malformed', `identifier ${value.toString()} does not fit 64 bits`);
  }
  return varint64Size(value);
}

/** Returns the size of a length-delimited field with a one-byte tag, including tag and length. */
export function delimitedSize(contentSize: number): number {
  return 1 + counterSize(contentSize) + contentSize;
}

/** Takes fields one after the other. All tags of raftpb fit one byte. */
export interface Sink {
  counter(tag: number, value: number): void;
  identifier(tag: number, value: bigint): void;
  bool(tag: number, value: boolean): void;
  data(tag: number, data: Uint8Array): void;
}

/** A sink that only adds up the encoded size. */
export class Sizer implements Sink {
  /** See {@link Writer.specimen}. */
  static readonly specimen: Sizer = new Sizer();
  size = 0;

  counter(_tag: number, value: number): void {
    this.size += 1 + counterSize(value);
  }

  identifier(_tag: number, value: bigint): void {
    this.size += 1 + identifierSize(value);
  }

  bool(): void {
    this.size += 2;
  }

  data(_tag: number, data: Uint8Array): void {
    this.size += delimitedSize(data.length);
  }
}

/** A sink that writes into a buffer, which must be large enough. */
export class Writer implements Sink {
  /** Keeps the hidden class of writers alive, and with it the optimized code that uses them. See `offerSpecimen`. */
  static readonly specimen: Writer = new Writer(new Uint8Array(0), 0);
  readonly #bytes: Uint8Array;
  #at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.#at = at;
  }

  /** What is being written into. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** Where the next byte goes. */
  get at(): number {
    return this.#at;
  }

  counter(tag: number, value: number): void {
    this.#bytes[this.#at] = tag;
    this.#at = writeVarint(this.#bytes, this.#at + 1, value);
  }

  identifier(tag: number, value: bigint): void {
    this.#bytes[this.#at] = tag;
    this.#at = writeVarint64(this.#bytes, this.#at + 1, value);
  }

  bool(tag: number, value: boolean): void {
    this.counter(tag, value ? 1 : 0);
  }

  /** Writes the tag and length of a field whose content the caller writes next. */
  delimited(tag: number, contentSize: number): void {
    this.counter(tag, contentSize);
  }

  data(tag: number, data: Uint8Array): void {
    this.delimited(tag, data.length);
    this.#bytes.set(data, this.#at);
    this.#at += data.length;
  }
}
