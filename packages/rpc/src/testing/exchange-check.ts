/** The form of the checks that make one unary call to an echo service, and compare its result. */
import type { OutgoingHttpHeaders } from 'node:http2';
import { expect } from 'vitest';
import { UNARY_PATH } from './bench.js';
import { bytes } from './deferred.js';
import { grpcMessage } from './frame-socket.js';
import { echo } from './handlers.js';
import { Http2Call, type CallResult } from './http2-call.js';
import type { TransportCheck } from './transport-contract.js';

interface Sent {
  readonly headers?: OutgoingHttpHeaders;
  /** The bytes of the request's stream. The default is one empty message. */
  readonly body?: Uint8Array;
}

/** `expected` has the fields of the result that matter, as values or as matchers. */
export function exchangeCheck(
  name: string,
  { headers, body = grpcMessage(bytes('')) }: Sent,
  expected: Partial<Record<keyof CallResult, unknown>>,
): TransportCheck {
  return {
    name,
    async run(bench) {
      await bench.serve({ unary: echo });
      const call = new Http2Call(bench.http2(), UNARY_PATH, headers).write(body).end();
      expect(await call.result).toMatchObject(expected);
    },
  };
}
