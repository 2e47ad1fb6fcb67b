/** Prepares input that is read as lines. Its bytes are not decoded, because keys need not be text. */
import { refuseUtf16 } from '@kv/wire';
import { errorOf } from '@kv/base/errors';
import { ExitCode, ExitError } from './exit.js';

const BYTE_ORDER_MARK = Buffer.from('\ufeff');

/** Returns the first chunk of an input without the byte-order mark of UTF-8, which editors on Windows write. Throws for UTF-16. */
export function withoutMark(chunk: Buffer): Buffer {
  try {
    refuseUtf16(chunk, 'the input');
  } catch (error) {
    throw new ExitError(ExitCode.invalidInput, errorOf(error).message);
  }
  const { length } = BYTE_ORDER_MARK;
  return chunk.subarray(0, length).equals(BYTE_ORDER_MARK) ? chunk.subarray(length) : chunk;
}
