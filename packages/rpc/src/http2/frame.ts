/** The vocabulary of HTTP/2 frames (RFC 9113 §4, §6, §7, §11): numbers, what each type may be, SETTINGS; and nothing that holds state. */

/** What a client sends first (RFC 9113 §3.4). */
export const CLIENT_PREFACE: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

export const FRAME_HEADER_BYTES = 9;

/** The largest payload that we take; the smallest that may be announced (RFC 9113 §4.2). */
export const FRAME_PAYLOAD_BYTES_MAX = 16_384;

export const FrameType = {
  data: 0,
  headers: 1,
  priority: 2,
  rstStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goaway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const Flag = {
  none: 0,
  ack: 0x1,
  endStream: 0x1,
  endHeaders: 0x4,
  padded: 0x8,
  priority: 0x20,
} as const;

export const ErrorCode = {
  noError: 0,
  protocolError: 1,
  internalError: 2,
  flowControlError: 3,
  settingsTimeout: 4,
  streamClosed: 5,
  frameSizeError: 6,
  refusedStream: 7,
  cancel: 8,
  compressionError: 9,
  connectError: 10,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
} as const;
export type ErrorCode = (typeof ErrorCode)[keyof typeof ErrorCode];

export const SettingId = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

export const WINDOW_BYTES_DEFAULT = 65_535;
export const WINDOW_BYTES_MAX = 0x7fff_ffff;

/** The peer broke the protocol: the connection ends with GOAWAY of this code. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Where the content of a padded frame ends, when its padding length stands at `bytes[start]` (RFC 9113 §6.1). */
export function unpaddedEnd(bytes: Buffer, start: number, end: number): number {
  const last = start < end ? end - (bytes[start] ?? 0) : start;
  if (last < start + 1) {
    throw new ConnectionError(ErrorCode.protocolError, 'padding longer than its frame');
  }
  return last;
}

const isError = (code: ErrorCode, message: string): never => {
  throw new ConnectionError(code, message);
};

/**
 * Checks the order of frames: SETTINGS come first (RFC 9113 §3.4), and no other frame interrupts a header block (§4.3).
 * Throws {@link ConnectionError}.
 */
export function checkOrder(type: number, settingsSeen: boolean, blockOpen: boolean): void {
  if (!settingsSeen && type !== FrameType.settings) {
    isError(ErrorCode.protocolError, 'the first frame is not SETTINGS');
  }
  if (blockOpen && type !== FrameType.continuation) {
    isError(ErrorCode.protocolError, 'a frame inside of a header block');
  }
}

/**
 * What RFC 9113 §6 says of each type of frame by itself: on which streams it may come, and how long it is. Throws
 * {@link ConnectionError}. What is only an error of a stream, or depends on the state of one, is not checked here.
 */
export function checkFrame(type: number, flags: number, id: number, length: number): void {
  switch (type) {
    case FrameType.data:
      if (id === 0) isError(ErrorCode.protocolError, 'DATA on stream 0');
      return;
    case FrameType.headers:
      if (id % 2 === 0) isError(ErrorCode.protocolError, 'HEADERS on an even stream');
      return;
    case FrameType.priority:
      if (id === 0) isError(ErrorCode.protocolError, 'PRIORITY on stream 0');
      return;
    case FrameType.rstStream:
      if (length !== 4) isError(ErrorCode.frameSizeError, 'RST_STREAM is 4 bytes');
      if (id === 0) isError(ErrorCode.protocolError, 'RST_STREAM on stream 0');
      return;
    case FrameType.settings:
      if (id !== 0) isError(ErrorCode.protocolError, 'SETTINGS on a stream');
      if ((flags & Flag.ack) !== 0 && length !== 0) {
        isError(ErrorCode.frameSizeError, 'SETTINGS ack with payload');
      }
      return;
    case FrameType.pushPromise:
      isError(ErrorCode.protocolError, 'PUSH_PROMISE, which neither end allows');
      return;
    case FrameType.ping:
      if (id !== 0) isError(ErrorCode.protocolError, 'PING on a stream');
      if (length !== 8) isError(ErrorCode.frameSizeError, 'PING is 8 bytes');
      return;
    case FrameType.goaway:
      if (id !== 0) isError(ErrorCode.protocolError, 'GOAWAY on a stream');
      return;
    case FrameType.windowUpdate:
      if (length !== 4) isError(ErrorCode.frameSizeError, 'WINDOW_UPDATE is 4 bytes');
      return;
    default:
      // The header block checks CONTINUATION, and frames of unknown types are unrestricted (§4.1).
      return;
  }
}

/** The size of one setting (§6.5.1). */
const SETTING_BYTES = 6;

/** The peer's settings that affect this end. */
export interface PeerSettings {
  headerTableBytes?: number;
  initialWindowBytes?: number;
  framePayloadBytesMax?: number;
  /** A server's limit on concurrent streams. */
  concurrentStreamsMax?: number;
}

/** Identifiers (`SettingId`) with their values, as the payload of a frame. */
export function settingsPayload(
  settings: readonly (readonly [id: number, value: number])[],
): Buffer {
  const payload = Buffer.alloc(settings.length * SETTING_BYTES);
  settings.forEach(([id, value], index) => {
    payload.writeUInt16BE(id, index * SETTING_BYTES);
    payload.writeUInt32BE(value, index * SETTING_BYTES + 2);
  });
  return payload;
}

export function readSettings(bytes: Buffer, start: number, end: number): PeerSettings {
  if ((end - start) % SETTING_BYTES !== 0) {
    throw new ConnectionError(ErrorCode.frameSizeError, 'SETTINGS are six bytes each');
  }
  const settings: PeerSettings = {};
  for (let at = start; at < end; at += SETTING_BYTES) {
    const value = bytes.readUInt32BE(at + 2);
    switch (bytes.readUInt16BE(at)) {
      case SettingId.headerTableSize:
        settings.headerTableBytes = value;
        break;
      case SettingId.enablePush:
        if (value > 1) throw new ConnectionError(ErrorCode.protocolError, 'ENABLE_PUSH is 0 or 1');
        break;
      case SettingId.initialWindowSize:
        if (value > WINDOW_BYTES_MAX) {
          throw new ConnectionError(ErrorCode.flowControlError, 'INITIAL_WINDOW_SIZE over 2^31-1');
        }
        settings.initialWindowBytes = value;
        break;
      case SettingId.maxFrameSize:
        if (value < FRAME_PAYLOAD_BYTES_MAX || value > 0xff_ffff) {
          throw new ConnectionError(ErrorCode.protocolError, 'MAX_FRAME_SIZE out of range');
        }
        settings.framePayloadBytesMax = value;
        break;
      case SettingId.maxConcurrentStreams:
        settings.concurrentStreamsMax = value;
        break;
      default:
        // MAX_HEADER_LIST_SIZE bounds large headers, of which we send none.
        break;
    }
  }
  return settings;
}

/** Returns one whole frame in a buffer of its own, for code that stands in for a client. */
export function frame(type: number, flags: number, streamId: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEADER_BYTES + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(streamId, 5);
  bytes.set(payload, FRAME_HEADER_BYTES);
  return bytes;
}
