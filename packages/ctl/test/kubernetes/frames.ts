/** Builds the frames of compressed values for the tests, without the package's own reader. */
import { deflateRawSync } from 'node:zlib';
import { crc32c } from '@kv/wire/crc32c';
import { varint } from './values.js';

const deflated = (content: string): string =>
  deflateRawSync(Buffer.from(content, 'latin1')).toString('latin1');

/** A frame with a correct checksum. Algorithm 0 stores the body as it is, and 1 is DEFLATE. */
export function frame(algorithm: number, body: string): string {
  const start = `\0k8s${String.fromCharCode(algorithm)}`;
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32LE(crc32c(Buffer.from(start + body, 'latin1')));
  return start + checksum.toString('latin1') + body;
}

export const compressed = (content: string, declaredBytes: number = content.length): string =>
  frame(1, varint(declaredBytes) + deflated(content));

const LARGEST = 'x'.repeat(1472 * 1024);

/** Frames and their contents. The first two were written by the API server's code, k8s.io/apiserver v0.38.0. */
export const READABLE: readonly (readonly [name: string, frame: string, content: string])[] = [
  [
    'a recorded frame',
    atob(
      'AGs4cwHsizGk/gHcwbEJgDAQheFd/jqN7bXWtvZPonIIl6BiE7K7e4Svoerrfj9eAuObSFweGWMucfi5qJLIeoU1hKFNQ6D3PwAA//8=',
    ),
    `{"apiVersion":"v1","kind":"ConfigMap","data":{"a":"${'ab'.repeat(100)}"}}`,
  ],
  ['a recorded frame without compression', atob('AGs4cwD5EtWlYWJj'), 'abc'],
  ['a long frame', frame(0, LARGEST), LARGEST],
  ['the largest content', compressed(LARGEST), LARGEST],
];

/** Frames that the API server would not read either. */
export const unreadableFrames = (
  content: string,
): readonly (readonly [name: string, frame: string])[] => [
  ['an unknown algorithm', frame(2, varint(content.length) + deflated(content))],
  ['a wrong checksum', `${frame(0, content).slice(0, 9)}${content} `],
  ['half a header', '\0k8s\x01'],
  ['no size', frame(1, '')],
  ['a size of zero', compressed('')],
  ['a padded size', frame(1, `\x81\0${deflated('x')}`)],
  ['a size above the limit', compressed(`${LARGEST}x`)],
  ['less content than declared', compressed(content, content.length + 1)],
  ['more content than declared', compressed(content + LARGEST, content.length)],
  ['a stream that is cut off', frame(1, compressed(content).slice(9, -1))],
  ['bytes after the stream', frame(1, `${compressed(content).slice(9)}x`)],
];
