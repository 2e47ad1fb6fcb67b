/**
 * The contract of everything that reads protobuf: bytes that Go's decoder accepts are accepted, and those that it refuses are
 * refused. The verdicts are in `testdata/verdicts.txt` of this package and `testdata/mutants.txt` of `@kv/proto`.
 */
import { WireError } from './wire-error.js';

export {
  countingReads,
  lengthField,
  mutated,
  nestedMessage,
  randomBytes,
  randomFrom,
  randomMessage,
  type Random,
} from './hostile-input.js';
export { makeMistakes } from './testing/mistakes.js';

/** What Go's `proto.Unmarshal` made of some bytes. */
export interface Verdict {
  /** Of the bytes. */
  readonly hex: string;
  readonly accepted: boolean;
}

/** The verdicts about one message, from lines `full.Name <hex, or - for no bytes> <refused, or what it became>`. */
export function verdictsOf(text: string, message: string): readonly Verdict[] {
  return text.split('\n').flatMap((line) => {
    const [name, hex = '', verdict] = line.split(' ');
    return name === message
      ? [{ hex: hex === '-' ? '' : hex, accepted: verdict !== 'refused' }]
      : [];
  });
}

/**
 * Runs a decoder over bytes with a verdict, and returns the hex of those on which it disagrees. A decoder refuses by
 * throwing. With an error that `isOutOfRange` knows it may refuse what Go accepts: the bytes are protobuf, with a number that we have no
 * room for, or no meaning.
 */
export function disagreements(
  verdicts: readonly Verdict[],
  decode: (bytes: Uint8Array) => unknown,
  isOutOfRange: (error: unknown) => boolean = (error) =>
    error instanceof WireError && error.code === 'outOfRange',
): readonly string[] {
  return verdicts
    .filter(({ hex, accepted }) => {
      try {
        decode(bytesOfHex(hex));
        return !accepted;
      } catch (error) {
        return accepted && !isOutOfRange(error);
      }
    })
    .map(({ hex, accepted }) => `${accepted ? 'refuses' : 'accepts'} ${hex}`);
}

function bytesOfHex(hex: string): Uint8Array {
  return Uint8Array.from({ length: hex.length / 2 }, (_, i) =>
    Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16),
  );
}
