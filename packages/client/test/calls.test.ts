/**
 * Goal: the grpc-js transport works with our server as our own transport does. Method: the call contract, which fits
 * any client and server.
 */
import { Http2Transport } from '@kv/rpc';
import { callContract, selfSigned } from '@kv/rpc/testing';
import { grpcJsTransport } from '../src/transport/grpc-js.js';

callContract('grpc-js to ours', grpcJsTransport, (options) => new Http2Transport(options));
callContract(
  'grpc-js to ours, over TLS',
  grpcJsTransport,
  (options) => new Http2Transport(options),
  {},
  selfSigned('calls'),
);
