/** Runs the client-server contract suite with our client and grpc-js as the server transport. */
import { wireTransport } from '@kv/rpc/client';
import { callContract, selfSigned } from '@kv/rpc/testing';
import { grpcJsTransport } from './grpc-js.js';

callContract('ours to grpc-js', wireTransport, grpcJsTransport);
callContract('ours to grpc-js, over TLS', wireTransport, grpcJsTransport, {}, selfSigned('calls'));
