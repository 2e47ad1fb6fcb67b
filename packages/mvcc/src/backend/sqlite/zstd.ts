/**
 * Compresses and expands single values with Node's zstd, into memory of the caller. This file imports only Node's modules, because the
 * writer thread loads it under Node's type stripping.
 *
 * `zstdCompressSync` and its inverse create a stream and a context for each call, which costs several times as much as the work on a few
 * kilobytes. So this file keeps one stream for each direction and calls its native handle, as those functions do. The handle is not
 * documented, so the functions are the fallback.
 */
import zlib from 'node:zlib';

/** Levels from -2 up take twice as long, and save a fifth more of text. */
const LEVEL = -3;
/** With the dictionary, most of a value is matches and its tables are ready, so a higher level costs little. */
const DICTIONARY_LEVEL = 3;

interface NativeStream {
  readonly destroyed: boolean;
  /** After a write: the output's room that is left, and the input that is left. */
  readonly _writeState?: Uint32Array;
  readonly _handle?: {
    writeSync?: (
      flush: number,
      input: Uint8Array,
      inputAt: number,
      inputBytes: number,
      output: Uint8Array,
      outputAt: number,
      outputBytes: number,
    ) => void;
  } | null;
  on(event: 'error', listener: () => void): unknown;
  close(): void;
}

/** Returns the bytes of a dictionary from the text in which its module holds it. */
export function unpackDictionary(text: string): Buffer {
  return zlib.zstdDecompressSync(Buffer.from(text, 'base64'));
}

/** The most bytes that compressing `bytes` bytes can produce. */
export const frameBytesMax = (bytes: number): number => bytes + (bytes >>> 7) + 128;

const DICTIONARY_ID_BYTES = [0, 1, 2, 4];

function littleEndian(bytes: Uint8Array, at: number, length: number): number {
  let value = 0;
  for (let i = length - 1; i >= 0; i--) value = 256 * value + (bytes[at + i] ?? 0);
  return value;
}

/**
 * Whether `input[start, end)` is laid out as one whole frame for `plainBytes` bytes (RFC 8878, section 3.1.1). Node does not report whether
 * zstd has reached the end of a frame. A damaged one can give all its bytes and still wait for another block, or for a checksum.
 */
function isWholeFrame(input: Uint8Array, start: number, end: number, plainBytes: number): boolean {
  const descriptor = input[start + 4] ?? 0;
  const hasChecksum = (descriptor & 4) !== 0;
  const hasWindowByte = (descriptor & 0x20) === 0;
  const sizeAt = start + (hasWindowByte ? 6 : 5) + (DICTIONARY_ID_BYTES[descriptor & 3] ?? 0);
  const sizeBytes = hasWindowByte && descriptor < 0x40 ? 0 : 1 << (descriptor >> 6);
  const size = littleEndian(input, sizeAt, sizeBytes) + (sizeBytes === 2 ? 256 : 0);
  if (hasChecksum || size !== plainBytes) return false;
  for (let at = sizeAt + sizeBytes; at < end;) {
    const header = littleEndian(input, at, 3);
    const isRepeatedByte = (header & 6) === 2;
    at += 3 + (isRepeatedByte ? 1 : header >> 3);
    if ((header & 1) === 1) return at === end;
  }
  return false;
}

export class Zstd {
  readonly #isCompressing: boolean;
  readonly #usesHandle: boolean;
  readonly #dictionary: Buffer | undefined;
  #stream: NativeStream | undefined;

  constructor(direction: 'compress' | 'expand', usesHandle: boolean = true, dictionary?: Buffer) {
    this.#dictionary = dictionary;
    this.#isCompressing = direction === 'compress';
    this.#usesHandle = usesHandle;
  }

  /**
   * Converts one whole value or frame, `input[start, end)`, into at most `room` bytes at `output[at]`. Returns the length of the result, or
   * undefined if it does not fit or the frame is damaged.
   */
  convert(
    input: Uint8Array,
    start: number,
    end: number,
    output: Uint8Array,
    at: number,
    room: number,
  ): number | undefined {
    const stream = (this.#stream ??= this.#open());
    const { _handle: handle, _writeState: left } = stream;
    if (!this.#usesHandle || handle?.writeSync === undefined || left === undefined) {
      return this.#convertSlowly(input.subarray(start, end), output, at, room);
    }
    const { ZSTD_e_end: finish, ZSTD_e_flush: flush } = zlib.constants;
    handle.writeSync(
      this.#isCompressing ? finish : flush,
      input,
      start,
      end - start,
      output,
      at,
      room,
    );
    // A compressed frame is complete only if room is left, and an expanded value only if it fills its room.
    const isComplete = this.#isCompressing ? left[0] !== 0 : left[0] === 0;
    const bytes =
      !stream.destroyed && isComplete && left[1] === 0 ? room - (left[0] ?? 0) : undefined;
    if (bytes !== undefined && (this.#isCompressing || isWholeFrame(input, start, end, room)))
      return bytes;
    // The context may be in the middle of a frame, and would then spoil the next value, which may belong to another store.
    stream.close();
    this.#stream = undefined;
    return bytes;
  }

  #open(): NativeStream {
    const stream: NativeStream = this.#isCompressing
      ? zlib.createZstdCompress(this.#options())
      : zlib.createZstdDecompress(this.#options());
    // `convert` reports the failure.
    stream.on('error', () => undefined);
    return stream;
  }

  #convertSlowly(
    input: Uint8Array,
    output: Uint8Array,
    at: number,
    room: number,
  ): number | undefined {
    try {
      const result = this.#isCompressing
        ? zlib.zstdCompressSync(input, this.#options())
        : zlib.zstdDecompressSync(input, { ...this.#options(), maxOutputLength: room });
      if (this.#isCompressing ? result.length >= room : result.length !== room) return undefined;
      output.set(result, at);
      return result.length;
    } catch {
      return undefined;
    }
  }

  #options(): zlib.ZstdOptions {
    const dictionary = this.#dictionary;
    const level = dictionary === undefined ? LEVEL : DICTIONARY_LEVEL;
    return {
      ...(dictionary && { dictionary }),
      ...(this.#isCompressing && { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } }),
    };
  }
}

/**
 * A compressed tail (the part of a record with the value) is this mark, the length of the frame in four bytes, and a zstd frame. A plain
 * tail begins with a protobuf tag, which is never 0.
 */
export const COMPRESSED_MARK = 0;
export const FRAME_AT = 5;

/** Smaller tails would save too few bytes for the time that compressing takes. */
const TAIL_BYTES_MIN = 384;
const DICTIONARY_TAIL_BYTES_MIN = 192;
/** A tail stays plain unless it shrinks to this part, because each read has to expand it. */
const KEPT_PART_MAX = 2 / 3;
const SCRATCH_BYTES = 128 * 1024;

/** How the API server of Kubernetes begins a value: a built-in resource in protobuf, and a custom resource in JSON. */
const KUBERNETES_STARTS = ['k8s\0', '{"apiVersion":'];

/** Whether the value in a tail is an object of Kubernetes. Other values, and encrypted objects, would gain nothing from the dictionary. */
function isKubernetesObject(tail: Uint8Array): boolean {
  // The value follows its tag and its length, which is a varint.
  let at = 1;
  while ((tail[at++] ?? 0) >= 0x80);
  return KUBERNETES_STARTS.some((start) => {
    for (let i = 0; i < start.length; i++) if (tail[at + i] !== start.charCodeAt(i)) return false;
    return true;
  });
}

/** Compresses the tails of records for their insertion. */
export class TailCompressor {
  readonly #zstd = new Zstd('compress');
  readonly #dictionaryText: string;
  #withDictionary: Zstd | undefined;
  #scratch: Buffer | undefined;
  #used = 0;

  /** `dictionaryText` is `KUBERNETES_DICTIONARY`, which this file cannot import. */
  constructor(dictionaryText: string) {
    this.#dictionaryText = dictionaryText;
  }

  /** Returns the form in which the tail is stored. It is valid until `reset`. */
  compress(tail: Uint8Array, mayUseDictionary: boolean): Uint8Array {
    const zstd = this.#zstdFor(tail, mayUseDictionary);
    if (zstd === undefined) return tail;
    const room = frameBytesMax(tail.length);
    const fits = this.#used + FRAME_AT + room <= SCRATCH_BYTES;
    const into = fits
      ? (this.#scratch ??= Buffer.allocUnsafeSlow(SCRATCH_BYTES))
      : Buffer.allocUnsafeSlow(FRAME_AT + room);
    const at = fits ? this.#used : 0;
    const bytes = zstd.convert(tail, 0, tail.length, into, at + FRAME_AT, room);
    if (bytes === undefined || FRAME_AT + bytes > KEPT_PART_MAX * tail.length) return tail;
    into[at] = COMPRESSED_MARK;
    into.writeUInt32BE(bytes, at + 1);
    if (fits) this.#used += FRAME_AT + bytes;
    return into.subarray(at, at + FRAME_AT + bytes);
  }

  /** Allows the memory of all earlier results to be reused. */
  reset(): void {
    this.#used = 0;
  }

  #zstdFor(tail: Uint8Array, mayUseDictionary: boolean): Zstd | undefined {
    if (tail.length < DICTIONARY_TAIL_BYTES_MIN) return undefined;
    if (mayUseDictionary && isKubernetesObject(tail)) {
      this.#withDictionary ??= new Zstd('compress', true, unpackDictionary(this.#dictionaryText));
      return this.#withDictionary;
    }
    return tail.length < TAIL_BYTES_MIN ? undefined : this.#zstd;
  }
}
