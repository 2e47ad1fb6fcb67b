/**
 * Goal: RFC 9113 and RFC 7541 as others read them. Method: h2spec (github.com/summerwind/h2spec, found by H2SPEC or PATH) against
 * connections that answer any request with a body and trailers, as HTTP servers do: gRPC would refuse h2spec's requests before it
 * has sent all of them. Skipped when there is no h2spec.
 */
import { createServer as createPlainServer } from 'node:net';
import type { AddressInfo, Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { createServer as createTlsServer } from 'node:tls';
import { need, needs, run } from '@kv/harness';
import { afterEach, expect, it } from 'vitest';
import { checkFields } from './grpc/request-head.js';
import type { DecodedBlock } from '../hpack/decoder.js';
import { defaultConnectionLimits } from './limits.js';
import { SocketSession } from './socket-session.js';
import { selfSigned } from '../testing/self-signed.js';
import type { Connection } from './connection.js';
import type { RequestSink } from './connection-host.js';
import { ErrorCode } from '../http2/frame.js';
import { Http2Stream } from './stream.js';

const program = process.env['H2SPEC'] ?? 'h2spec';

/** Responds in a later event-loop iteration, so that calls stay open for a while. */
class Request extends Http2Stream {
  readonly #announcedBytes: number | undefined;
  #bytes = 0;

  constructor(connection: Connection, id: number, fields: NonNullable<DecodedBlock>) {
    super(connection, id);
    const length = fields.find(({ name }) => name === 'content-length');
    this.#announcedBytes = length === undefined ? undefined : Number(length.value);
  }
  override onData(_bytes: Buffer, start: number, end: number): void {
    this.#bytes += end - start;
    this.connection.consumed(this, end - start);
  }
  override onRemoteEnd(): void {
    if (this.#announcedBytes !== undefined && this.#announcedBytes !== this.#bytes) {
      this.connection.resetForPeer(this.id, ErrorCode.protocolError);
      return;
    }
    setImmediate(() => {
      if (this.localClosed) return;
      const { sender } = this.connection;
      sender.head(this);
      sender.message(this, new Uint8Array(100));
      sender.finish(this, { code: 0, message: '' });
    });
  }
  override onAbort(): void {
    // Nothing is held.
  }
  override onQueueShorter(): void {
    // All was given at once.
  }
}

const requests: RequestSink = {
  openStream(connection, id, fields) {
    if (fields !== undefined && checkFields(fields, false) === undefined) {
      return new Request(connection, id, fields);
    }
    connection.resetForPeer(id, ErrorCode.protocolError);
    return undefined;
  },
  checkTrailers: (fields) => (fields === undefined ? 'too large' : checkFields(fields, true)),
};

let server: Server | undefined;
afterEach(() => {
  server?.close();
});

async function runH2spec(listening: Server, ...args: readonly string[]): Promise<string> {
  server = listening;
  await new Promise<void>((resolve) => listening.listen(0, '127.0.0.1', resolve));
  const { port } = listening.address() as AddressInfo;
  const words = ['-h', '127.0.0.1', '-p', String(port), '-o', '3', '-S', ...args];
  return (await run(program, words, { timeoutMs: 100_000 })).stdout;
}

function serve(socket: Duplex): void {
  const nowMs = performance.now();
  new SocketSession(
    socket,
    requests,
    {
      limits: defaultConnectionLimits,
      keepalive: { keepaliveIntervalMs: 0, keepaliveTimeoutMs: 0, keepaliveMinTimeMs: 0 },
      concurrentStreamsMax: 100,
      nowMs,
    },
    { onProblem: () => undefined, onClose: () => undefined },
  );
}

const needsH2spec = needs(need.available('h2spec', (await run(program, ['--version'])).code === 0));

it('passes h2spec', { ...needsH2spec, timeout: 120_000 }, async () => {
  expect(await runH2spec(createPlainServer({ noDelay: true }, serve))).toMatch(
    /, 0 skipped, 0 failed\s*$/,
  );
});

it('passes h2spec over TLS', { ...needsH2spec, timeout: 120_000 }, async () => {
  const options = { ...selfSigned('server'), ALPNProtocols: ['h2'] };
  expect(await runH2spec(createTlsServer(options, serve), '-t', '-k')).toMatch(
    /, 0 skipped, 0 failed\s*$/,
  );
});
