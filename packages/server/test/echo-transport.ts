/** A client-facing gRPC transport for tests. Its only method responds with the request that it received. */
import { silentLogger } from '@kv/base';
import { clientTransport } from '../src/transport/client-transport.js';

export function echoTransport(
  kind: 'http2' | 'grpc-js',
  maxConcurrentStreams: number,
): ReturnType<typeof clientTransport> {
  const nothing = (): void => undefined;
  return clientTransport({
    kind,
    services: [
      {
        name: 'test.Test',
        methods: {
          Echo: {
            type: 'unary',
            handler: (call) => {
              call.reply(call.request.slice());
            },
          },
        },
      },
    ],
    maxRequestBytes: 1024,
    daemon: {
      maxConcurrentStreams,
      grpcKeepaliveIntervalMs: 0,
      grpcKeepaliveTimeoutMs: 0,
      grpcKeepaliveMinTimeMs: 0,
    },
    observe: () => ({ started: nothing, received: nothing, sent: nothing, handled: nothing }),
    logger: silentLogger,
  });
}
