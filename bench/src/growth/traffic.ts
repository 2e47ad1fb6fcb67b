/** Counts what clients send and receive, including their health checks and probes. */
import type { Transport } from '@kv/client/transport';

export class Traffic {
  /** Unary requests, and messages that were sent on streams. */
  requests = 0;
  unaryRequests = 0;
  /** The bytes of the messages in both directions. */
  bytes = 0;

  reset(): void {
    this.requests = this.unaryRequests = this.bytes = 0;
  }

  /** `delay` is awaited before each unary request and after its response, for a store in virtual time, where they would take none. */
  counting(transport: Transport, delay?: () => Promise<void>): Transport {
    return {
      channel: (endpoint, options) => {
        const channel = transport.channel(endpoint, options);
        const [unary, stream] = [channel.unary.bind(channel), channel.stream.bind(channel)];
        channel.unary = async (method, request, settings) => {
          this.unaryRequests += 1;
          this.#sent(request);
          if (delay !== undefined) await delay();
          const response = await unary(method, request, settings);
          if (delay !== undefined) await delay();
          this.bytes += response.length;
          return response;
        };
        channel.stream = (method, settings) => {
          const call = stream(method, settings);
          return {
            send: (message) => {
              this.#sent(message);
              call.send(message);
            },
            finish: call.finish.bind(call),
            cancel: call.cancel.bind(call),
            [Symbol.asyncIterator]: () => this.#received(call),
          };
        };
        return channel;
      },
    };
  }

  #sent(message: Uint8Array): void {
    this.requests += 1;
    this.bytes += message.length;
  }

  async *#received(call: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const message of call) {
      this.bytes += message.length;
      yield message;
    }
  }
}
