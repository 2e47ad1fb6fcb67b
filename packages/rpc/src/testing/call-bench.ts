/**
 * The fixture of a check of both ends: a server transport on a socket, and the channels of a client transport to it.
 */
import type { Channel, ChannelOptions, Transport as ClientTransport } from '../client/port.js';
import { TransportBench } from './bench.js';
import type { OpenTransport } from './bench.js';
import type { SelfSigned } from './self-signed.js';

const READY_MS_MAX = 20_000;

export class CallBench extends TransportBench {
  readonly #client: ClientTransport;

  /** With a certificate all connections are TLS. */
  constructor(client: ClientTransport, server: OpenTransport, tls?: SelfSigned) {
    super(server, tls);
    this.#client = client;
  }

  /** Connected. */
  async channel(options: Partial<ChannelOptions> = {}): Promise<Channel> {
    const { port, tls } = this;
    const text = `127.0.0.1:${port}`;
    const address = { kind: 'tcp', host: '127.0.0.1', port } as const;
    const channel = this.#client.channel(
      { text, secure: tls !== undefined, address, authority: text },
      {
        tls: tls === undefined ? {} : { ca: Buffer.from(tls.cert) },
        keepAliveMs: 60_000,
        keepAliveTimeoutMs: 60_000,
        receiveBytesMax: 8 << 20,
        ...options,
      },
    );
    this.closers.push(() => {
      channel.close();
    });
    await channel.whenReady(AbortSignal.timeout(READY_MS_MAX));
    return channel;
  }
}
