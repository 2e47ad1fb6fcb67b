/** A header block as frames: HEADERS, and CONTINUATION for what does not fit. */
import { Flag, FrameType, FRAME_PAYLOAD_BYTES_MAX } from '../http2/frame.js';

export interface HeaderFrame {
  readonly type: number;
  readonly flags: number;
  readonly payload: Uint8Array;
}

export function headerFrames(block: Uint8Array, endStream: boolean): readonly HeaderFrame[] {
  const end = endStream ? Flag.endStream : 0;
  if (block.length <= FRAME_PAYLOAD_BYTES_MAX)
    return [{ type: FrameType.headers, flags: end | Flag.endHeaders, payload: block }];
  const frames: HeaderFrame[] = [];
  for (let at = 0; at < block.length; at += FRAME_PAYLOAD_BYTES_MAX) {
    const payload = block.subarray(at, at + FRAME_PAYLOAD_BYTES_MAX);
    const isLast = at + FRAME_PAYLOAD_BYTES_MAX >= block.length;
    const type = at === 0 ? FrameType.headers : FrameType.continuation;
    frames.push({ type, flags: (at === 0 ? end : 0) | (isLast ? Flag.endHeaders : 0), payload });
  }
  return frames;
}
