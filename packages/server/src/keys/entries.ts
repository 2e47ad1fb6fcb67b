/** Formats keys and values as JSON: as strings if they are valid UTF-8, and in base64 otherwise. */
import { isUtf8 } from 'node:buffer';
import { bufferOver } from '@kv/base';
import type { KeyValue } from '@kv/proto';
import { WireReader, WireType } from '@kv/wire';
import { STEP_BYTES } from '../http/pacer.js';
import type { Pacer } from '../http/pacer.js';

/**
 * The number of bytes that are encoded at a time. It is a multiple of three, so that the base64 pieces can be
 * concatenated.
 */
const PIECE_BYTES = 24 * 1024;

/** Formats a lease ID in hexadecimal, as etcdctl does. */
export const leaseText = (id: bigint): string => BigInt.asUintN(64, id).toString(16);

/**
 * Produces the JSON member `"name":"text"` in pieces. A value can have a megabyte, and escaping can make it six times
 * as long.
 */
function* member(name: string, given: Uint8Array): Generator<string> {
  const bytes = bufferOver(given);
  const isText = isUtf8(bytes);
  let text = isText ? `"${name}":"` : `"${name}_base64":"`;
  for (let from = 0; ; text = '') {
    let to = Math.min(from + PIECE_BYTES, bytes.length);
    // Do not split a multi-byte UTF-8 character.
    while (isText && ((bytes[to] ?? 0) & 0xc0) === 0x80) to -= 1;
    text += isText
      ? JSON.stringify(bytes.toString('utf8', from, to)).slice(1, -1)
      : bytes.toString('base64', from, to);
    if (to === bytes.length) break;
    yield text;
    from = to;
  }
  yield `${text}"`;
}

/**
 * Produces the JSON members of a key-value pair in pieces, such as `"key":"a","value":"1","revision":"7"`. A deleted
 * key has no value.
 */
export function* entryMembers(kv: KeyValue, isDeleted = false): Generator<string> {
  yield* member('key', kv.key);
  if (!isDeleted) {
    yield ',';
    yield* member('value', kv.value);
  }
  const lease = kv.lease === 0n ? '' : `,"lease":"${leaseText(kv.lease)}"`;
  yield `,"revision":"${kv.modRevision.toString()}"${lease}`;
}

/**
 * Yields the still encoded messages in one repeated field of a protobuf message. A response can hold a million of them,
 * so callers decode them one at a time.
 */
export function* messagesIn(message: Uint8Array, field: number): Generator<Uint8Array, undefined> {
  const reader = new WireReader(message);
  while (reader.next()) {
    if (reader.is(field, WireType.length)) yield message.subarray(reader.from, reader.to);
  }
}

/**
 * Writes the text that `texts` produces from a protobuf message of `messageBytes` bytes. It yields to other requests
 * regularly, and waits whenever the client is not keeping up.
 */
export async function writeTexts(
  pacer: Pacer,
  messageBytes: number,
  texts: Iterable<string>,
): Promise<void> {
  pacer.holdResponse(messageBytes);
  await pacer.step(messageBytes);
  let piece = '';
  for (const text of texts) {
    piece += text;
    if (piece.length < STEP_BYTES) continue;
    await pacer.write(piece);
    piece = '';
    await pacer.step(STEP_BYTES);
  }
  if (piece !== '') await pacer.write(piece);
  pacer.holdResponse(0);
}
