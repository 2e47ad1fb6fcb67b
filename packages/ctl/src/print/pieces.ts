/** Writes output that can be longer than a string, which V8 limits to 512 MiB. A response can have 2 GiB. */
import type { ByteString } from '@kv/cli';
import type { Output } from './printer.js';

const WRITE_BYTES: number = 1024 * 1024;

/** `produce` passes the text to `add` in pieces. A short text takes one write. */
export function writeInPieces(
  output: Output,
  produce: (add: (piece: ByteString) => void) => void,
): void {
  let text = '';
  produce((piece) => {
    text += piece;
    if (text.length < WRITE_BYTES) return;
    output.stdout(text);
    text = '';
  });
  if (text !== '') output.stdout(text);
}
