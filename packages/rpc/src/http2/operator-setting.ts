/**
 * A private HTTP/2 setting with which a client says that it wants this very server, even if the server sends its other clients away.
 * It grants no permission. Servers that do not know it ignore it (RFC 9113 §6.5.2).
 */
import { CLIENT_PREFACE, FRAME_HEADER_BYTES, FrameType } from './frame.js';

export const OPERATOR_SETTING = 0xf06b;

/**
 * Returns whether the first bytes of an HTTP/2 connection have that setting, or undefined if more bytes are needed. It must be the
 * first one, so a few bytes decide.
 */
export function isOperatorGreeting(first: Buffer): boolean | undefined {
  const frame = first.subarray(CLIENT_PREFACE.length);
  if (frame.length < FRAME_HEADER_BYTES) return undefined;
  if (frame[3] !== FrameType.settings || frame.readUIntBE(0, 3) < 2) return false;
  if (frame.length < FRAME_HEADER_BYTES + 2) return undefined;
  return frame.readUInt16BE(FRAME_HEADER_BYTES) === OPERATOR_SETTING;
}
