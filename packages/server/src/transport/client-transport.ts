/** Creates the gRPC transport that serves clients: our own HTTP/2 implementation, or grpc-js for comparison. */
import { WAITING_METHODS } from '@kv/member';
import { InProcessCalls } from '@kv/rpc';
import type { Transport } from '@kv/rpc';
import { grpcJsTransport } from './grpc-js.js';
import { callOptions, http2ClientTransport, transportOptions } from './http2-client-transport.js';
import type { CallOptions, ClientTransportOptions as Options } from './http2-client-transport.js';

export interface ClientTransportOptions extends Omit<Options, 'waitingMethods'> {
  readonly kind: 'http2' | 'grpc-js';
}

/**
 * Returns in-process access to the services, for the JSON gateway and the other HTTP APIs. It applies the same limits
 * and updates the same metrics as gRPC.
 */
export function clientCalls(options: CallOptions): InProcessCalls {
  return new InProcessCalls(callOptions(options));
}

export function clientTransport({ kind, ...given }: ClientTransportOptions): Transport {
  const options = { ...given, waitingMethods: WAITING_METHODS };
  return kind === 'grpc-js'
    ? grpcJsTransport(transportOptions(options))
    : http2ClientTransport(options);
}
