/**
 * Goal: grpc-js at both ends keeps the call contract of our transports. Method: run that contract here, because only
 * this package depends on both the client and the server.
 */
import { grpcJsTransport } from '@kv/client/grpc-js';
import type { MethodObserver } from '@kv/rpc';
import { callContract, selfSigned } from '@kv/rpc/testing';
import type { OpenTransport } from '@kv/rpc/testing';
import { clientTransport, silentLogger } from '@kv/server';

/** What the server takes beyond the largest request. */
const overheadBytes = 512 * 1024;

const nothing = (): void => undefined;
const observer: MethodObserver = {
  started: nothing,
  received: nothing,
  sent: nothing,
  handled: nothing,
};

const open: OpenTransport = ({ services, limits }) =>
  clientTransport({
    kind: 'grpc-js',
    services,
    maxRequestBytes: limits.receiveMessageBytesMax - overheadBytes,
    daemon: {
      maxConcurrentStreams: limits.concurrentStreamsMax,
      grpcKeepaliveIntervalMs: limits.keepaliveIntervalMs,
      grpcKeepaliveTimeoutMs: limits.keepaliveTimeoutMs,
      grpcKeepaliveMinTimeMs: limits.keepaliveMinTimeMs,
    },
    observe: () => observer,
    logger: silentLogger,
  });

callContract('grpc-js at both ends', grpcJsTransport, open);
callContract('grpc-js at both ends, over TLS', grpcJsTransport, open, {}, selfSigned('calls'));
