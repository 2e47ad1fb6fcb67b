/** What a server sends to complete the handshake of HTTP/2 without accepting any stream. */
import { FRAME_HEADER_BYTES, FrameType } from './frame.js';

/** The payload of a GOAWAY has the last stream and the error code. Zeros mean that no stream was processed, and that nothing is wrong. */
const GOAWAY_PAYLOAD_BYTES = 8;

function zeroedFrame(type: number, payloadBytes: number): Buffer {
  const frame = Buffer.alloc(FRAME_HEADER_BYTES + payloadBytes);
  frame.writeUInt8(type, frame.writeUIntBE(payloadBytes, 0, 3));
  return frame;
}

/** Empty SETTINGS and a GOAWAY. A client may repeat elsewhere whatever it has sent on that connection (RFC 9113 §6.8). */
export const EMPTY_SESSION: Uint8Array = Buffer.concat([
  zeroedFrame(FrameType.settings, 0),
  zeroedFrame(FrameType.goaway, GOAWAY_PAYLOAD_BYTES),
]);
