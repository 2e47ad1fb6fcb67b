/** Decompresses Snappy, in which LevelDB stores the blocks of its tables. */
import { WireReader } from '@kv/wire';

/** No element yields more than 64 bytes for its own three. */
const RATIO_MAX = 22;
const [LITERAL, SHORT_COPY, COPY] = [0, 1, 2];
/** A literal whose tag has this value or more has its length in the next one to four bytes. */
const LONG_LITERAL = 60;

/** Returns undefined if the input is malformed. */
export function decompress(input: Buffer): Buffer | undefined {
  try {
    const header = new WireReader(input);
    const length = header.counter();
    return length > input.length * RATIO_MAX ? undefined : expand(input, header.pos, length);
  } catch {
    // A number reaches past the end of the input.
    return undefined;
  }
}

function expand(input: Buffer, start: number, length: number): Buffer | undefined {
  const output = Buffer.alloc(length);
  let [at, written] = [start, 0];
  const read = (bytes: number): number => input.readUIntLE((at += bytes) - bytes, bytes);
  while (at < input.length) {
    const tag = read(1);
    const [kind, rest] = [tag & 3, tag >> 2];
    if (kind === LITERAL) {
      const count = 1 + (rest < LONG_LITERAL ? rest : read(rest - LONG_LITERAL + 1));
      if (at + count > input.length || written + count > length) return undefined;
      written += input.copy(output, written, at, (at += count));
      continue;
    }
    const end = written + (kind === SHORT_COPY ? 4 + (rest & 7) : 1 + rest);
    const distance =
      kind === SHORT_COPY ? (rest >> 3) * 256 + read(1) : read(kind === COPY ? 2 : 4);
    if (distance === 0 || distance > written || end > length) return undefined;
    // A copy may overlap its own output.
    for (; written < end; written++) output[written] = output[written - distance] as number;
  }
  return written === length ? output : undefined;
}
