/** The GOAWAY that a server sends, and the error code for our own. */
import { HpackError } from '../hpack/decoder.js';
import { ConnectionError, ErrorCode } from '../http2/frame.js';

export class GoneAway extends Error {
  /** Whether the server was pinged more often than it allows. */
  readonly isTooManyPings: boolean;

  /** `errorCode` and `debugData` are those of the GOAWAY frame. */
  constructor(errorCode: number, debugData: string) {
    super(`server went away (HTTP/2 error ${errorCode})`);
    this.isTooManyPings =
      errorCode === ErrorCode.enhanceYourCalm && debugData.includes('too_many_pings');
  }
}

/** Returns the HTTP/2 error code for our GOAWAY after this error. */
export function codeOf(error: unknown): number {
  if (error instanceof ConnectionError) return error.code;
  return error instanceof HpackError ? ErrorCode.compressionError : ErrorCode.internalError;
}
