/** Goal: values that were stored with the dictionary stay readable, and only objects of Kubernetes use it. Method: pinned bytes. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { expandTail } from './expand-records.js';
import { KUBERNETES_DICTIONARY } from './kubernetes-dictionary.js';
import { TailCompressor, unpackDictionary } from './zstd.js';

/** The stored tail of a node's lease. The dictionary was not trained on its cluster. */
const STORED_LEASE = Buffer.from(
  [
    'AAAAAJIotS/9YkGc8AA1BABjBxgWZn1cNOELNSADCnaDpQkRrMH7+OdwJnnXdbf7tn09zunrZXnfzPWv06TmgoUdIM',
    'PHudMZx7eM46s/+d2tu76c9++S2sa1rusgawpnhwvi3fTrpKiQFfviBPZFE17k4SUM/GlWBJ0LtuMV9l7uxwm5iVYO',
    'eCxiYGyzFJBbjz9YnG1CRQ==',
  ].join(''),
  'base64',
);
const LEASE_BYTES = 496;

const sha256 = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

function expand(stored: Uint8Array, bytes: number): Buffer {
  const plain = Buffer.alloc(bytes);
  expandTail(stored, 0, stored.length, plain, 0, bytes);
  return plain;
}

function compress(tail: Uint8Array, mayUseDictionary: boolean): Buffer {
  return Buffer.from(new TailCompressor(KUBERNETES_DICTIONARY).compress(tail, mayUseDictionary));
}

it('has the bytes that stores of data format 5 depend on', () => {
  expect(sha256(unpackDictionary(KUBERNETES_DICTIONARY))).toBe(
    'd519a961321b02ad61f28c3e17373e44f5566310a5d3d927a48cd4da04a21a1c',
  );
  expect(sha256(expand(STORED_LEASE, LEASE_BYTES))).toBe(
    'd2d4425f6dfe778c84a14aa3e692f496a805f06b30789e83dad558f2f19a6735',
  );
});

it('halves a small object, which hardly shrinks without the dictionary', () => {
  const lease = expand(STORED_LEASE, LEASE_BYTES);
  expect(compress(lease, true).length).toBeLessThan(0.5 * LEASE_BYTES);
  expect(compress(lease, false).length).toBeGreaterThan(0.75 * LEASE_BYTES);
});

it.each([
  ['k8s\0', true],
  ['{"apiVersion":', true],
  ['k8s:enc:aescbc:v1:', false],
  ['some text', false],
])('compresses a value that begins with %j with the dictionary: %s', (start, usesDictionary) => {
  // The header of a frame has another layout once the value is larger than zstd's window.
  for (const bytes of [500, 100_000, 9_000_000]) {
    const tail = Buffer.alloc(bytes, 'some text, ');
    tail.write(`\x2a\x80\x01${start}`, 'latin1');
    const stored = compress(tail, true);
    expect(stored.equals(compress(tail, false))).toBe(!usesDictionary);
    expect(expand(stored, bytes).equals(tail)).toBe(true);
  }
});
