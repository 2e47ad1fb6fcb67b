/** One simulated client process: its clock, its calls, and whether virtual time should advance for them. */
import type { Channel, ChannelOptions, Endpoint, Transport } from '@kv/client/transport';
import type { ProcessClock } from '@kv/member/testing';
import { Expectations } from '../clock/expectations.js';
import type { VirtualClock } from '../clock/virtual-clock.js';
import { InProcessChannel } from './channel.js';
import type { InProcessEndpoint } from './in-process-endpoint.js';

export class ClientSite implements Transport {
  readonly process: ProcessClock;
  readonly clock: VirtualClock;
  readonly label: string;
  readonly #inProcess: readonly InProcessEndpoint[];
  readonly #channels = new Set<InProcessChannel>();
  readonly #answers: Expectations;
  readonly #connections: Expectations;

  constructor(label: string, clock: VirtualClock, inProcess: readonly InProcessEndpoint[]) {
    this.label = label;
    this.clock = clock;
    this.#inProcess = inProcess;
    this.process = clock.process(label);
    this.#answers = new Expectations(clock);
    this.#connections = new Expectations(clock);
  }

  channel(endpoint: Endpoint, options: ChannelOptions): Channel {
    const { address } = endpoint;
    const wanted = address.kind === 'tcp' ? `${address.host}:${address.port}` : address.path;
    const inProcess = this.#inProcess.find((candidate) => candidate.endpoint === wanted);
    const channel = new InProcessChannel(this, endpoint, inProcess, options);
    this.#channels.add(channel);
    return channel;
  }

  /** Endpoints that exist, for the text of an error. */
  get endpoints(): string {
    return this.#inProcess.map((inProcess) => inProcess.endpoint).join(', ');
  }

  /**
   * Whether time must advance, because a call waits for a response, or waits with a time limit for any member to come
   * up.
   */
  wantsTime(): boolean {
    if (this.process.actor.isPaused) return false;
    if (this.#answers.wantsTime()) return true;
    if (!this.#connections.wantsTime() || this.process.pendingTimers === 0) return false;
    return ![...this.#channels].some((channel) => channel.isReady);
  }

  /** Records that a response is expected, until the returned function is called. */
  expect(): () => void {
    return this.#answers.expect();
  }

  /** Records that a connection is expected, until the returned function is called. */
  expectConnection(): () => void {
    return this.#connections.expect();
  }

  /** A channel was closed. */
  forget(channel: InProcessChannel): void {
    this.#channels.delete(channel);
  }
}
