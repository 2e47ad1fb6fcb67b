/**
 * Parses the JSON body of a gateway request into protobuf messages. A body holds one JSON value, or a sequence of them
 * for a stream. Large values are parsed in steps, so that other requests can run in between.
 */
import { bufferOver } from '@kv/base';
import { RpcCode, RpcError } from '@kv/rpc';
import { SMALL_STEP_BYTES } from '../http/pacer.js';
import type { Pacer } from '../http/pacer.js';
import { ByteCollector, readBody } from '../http/read-body.js';
import type { MessageTable } from './json/message-table.js';
import { STEP_CHARS, parseMessage } from './json/request.js';
import { JsonScanner, JsonSyntaxError } from './json/scanner.js';
import { JsonValueError } from './json/text-cursor.js';

/**
 * Parsing a value needs about this multiple of its size in memory: the bytes, the same as a string, and the growing
 * buffer of the encoded message.
 */
const PARSING_COPIES = 3;

const tooLarge = (bytesMax: number): RpcError =>
  new RpcError(RpcCode.resourceExhausted, `a JSON request may have ${String(bytesMax)} bytes`);

/**
 * Reads the whole body and returns the encoded message. Throws `RpcError` if the body exceeds `bytesMax` or is not
 * valid JSON for this message type.
 */
export async function readMessage(
  table: MessageTable,
  body: AsyncIterable<Uint8Array>,
  bytesMax: number,
  pacer: Pacer,
): Promise<Uint8Array> {
  const json = await readBody(body, bytesMax, pacer);
  if (json === undefined) throw tooLarge(bytesMax);
  return parse(table, json, pacer);
}

async function parse(table: MessageTable, json: Buffer, pacer: Pacer): Promise<Uint8Array> {
  // A small request is parsed immediately, without waiting in the HTTP work queue again.
  if (json.length > SMALL_STEP_BYTES) await pacer.step(json.length);
  pacer.holdRequest(PARSING_COPIES * json.length);
  try {
    const steps = parseMessage(table, json);
    for (;;) {
      const step = steps.next();
      if (step.done === true) {
        // Charge the parsed message to the memory budget only if it is large. A request that blocks for a long time, as
        // Lock does, would otherwise look like a stalled client.
        pacer.holdRequest(step.value.length > SMALL_STEP_BYTES ? step.value.length : 0);
        return step.value;
      }
      await pacer.step(STEP_CHARS);
      pacer.holdRequest(PARSING_COPIES * json.length);
    }
  } catch (error) {
    if (!(error instanceof JsonValueError || error instanceof JsonSyntaxError)) throw error;
    throw new RpcError(RpcCode.invalidArgument, error.message, { cause: error });
  }
}

/**
 * Yields the encoded message for each JSON value of a streamed body, as it arrives. Each byte is scanned once, however
 * the body is split into pieces. Throws `JsonSyntaxError` for invalid JSON, and `RpcError` for a value that exceeds
 * `bytesMax` or does not fit the message type.
 */
export async function* readMessages(
  table: MessageTable,
  body: AsyncIterable<Uint8Array>,
  bytesMax: number,
  pacer: Pacer,
): AsyncGenerator<Uint8Array> {
  let scanner = new JsonScanner();
  const value = new ByteCollector();
  // The message must not be a variable of the generator, which would keep it alive, and uncounted, until the next one.
  const parseNext = async (pieceBytes: number): Promise<Uint8Array> => {
    const message = await parse(table, value.take(), pacer);
    pacer.holdRequest(pieceBytes + message.length);
    return message;
  };
  for await (const given of body) {
    const piece = bufferOver(given);
    for (let start = 0; start < piece.length; start += STEP_CHARS) {
      const text = piece.toString('latin1', start, start + STEP_CHARS);
      for (let from = 0; from < text.length;) {
        // The newline that follows nearly every value is not worth a turn in the work queue.
        if (!scanner.begun && from === text.length - 1 && text.endsWith('\n')) break;
        const room = pacer.received(piece.length + value.heldBytes);
        if (room !== undefined) await room;
        await pacer.step(text.length - from);
        const end = scanner.scan(text, from);
        const to = end ?? text.length;
        if (value.length + to - from > bytesMax) throw tooLarge(bytesMax);
        value.add(piece.subarray(start + from, start + to));
        from = to;
        if (end === undefined) continue;
        scanner = new JsonScanner();
        yield await parseNext(piece.length);
      }
    }
    // Discard whitespace between values, so that it does not accumulate.
    if (!scanner.begun) value.take();
    pacer.holdRequest(value.heldBytes);
  }
}
