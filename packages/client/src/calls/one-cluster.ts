/**
 * Checks that the endpoints of a client lead to one cluster. Two foundings with the same flags have the same cluster ID, so
 * it compares their identities. Only what the endpoints show at the same time counts: after a restore of the whole cluster
 * all of them show a new identity, and the client carries on. etcd, older releases and proxies show none, which matches any.
 */
import { identityService } from '@kv/proto/identity';
import type { Channel, Endpoint } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import type { Clock } from './clock.js';
import { CallScope } from './deadline.js';
import { KvError } from './errors.js';

/** The time limit of one question. An endpoint that exceeds it counts as having no identity. */
const ASK_MS = 500;
/** After this time an endpoint is asked again in the background, because it may have got an identity, or be behind a proxy. */
const FRESH_MS = 30_000;
/** The same for an endpoint that did not respond, and for all endpoints while they differ. */
const RETRY_MS = 1_000;

const REMEDY =
  'Run `kvctl doctor` with these endpoints, which explains how to find the cluster that has your data.';

interface Shown {
  /** Empty if the endpoint has shown none. */
  identity: string;
  staleAtMs: number;
  /** Set until the first question on this connection, and the comparison after it, have ended. */
  first: Promise<void> | undefined;
}

export class OneCluster {
  readonly #clock: Clock;
  readonly #channels: () => readonly Channel[];
  readonly #shown = new Map<Channel, Shown>();
  #conflict: { readonly text: string; readonly staleAtMs: number } | undefined;
  #comparing: Promise<void> | undefined;

  /** `channels` returns the connections to the client's current endpoints. */
  constructor(clock: Clock, channels: () => readonly Channel[]) {
    this.#clock = clock;
    this.#channels = channels;
  }

  /** Call this when the connection to an endpoint changes or is given up, because the next one may lead to another server. */
  forget({ text }: Endpoint): void {
    for (const channel of this.#shown.keys()) {
      if (channel.endpoint.text === text) this.#shown.delete(channel);
    }
    if (this.#conflict !== undefined) this.#conflict = { ...this.#conflict, staleAtMs: -Infinity };
  }

  /**
   * Returns undefined if a call may use the channel at once, which is the usual case. Otherwise the call must wait for the
   * promise, which rejects with a `KvError` of code `config` if two endpoints show different identities.
   */
  admit(channel: Channel): Promise<void> | undefined {
    const shown = this.#shown.get(channel) ?? this.#meet(channel);
    const nowMs = this.#clock.monotonicMs();
    if (shown.first === undefined && this.#conflict === undefined) {
      if (nowMs >= shown.staleAtMs) void this.#refresh(channel, shown);
      return undefined;
    }
    const isDue = this.#conflict !== undefined && nowMs >= this.#conflict.staleAtMs;
    return Promise.resolve(shown.first ?? (isDue ? this.#compare() : this.#comparing)).then(() => {
      if (this.#conflict === undefined) return;
      throw new KvError('config', this.#conflict.text, { outcome: 'definite', remedy: REMEDY });
    });
  }

  /** Asks all connected endpoints that are new, so that even a client's first call sees those that are connected by then. */
  #meet(channel: Channel): Shown {
    const own: Shown = { identity: '', staleAtMs: Infinity, first: undefined };
    const met = new Map([[channel, own]]);
    for (const other of this.#channels()) {
      if (other !== channel && other.isReady && !this.#shown.has(other)) met.set(other, { ...own });
    }
    const asked = [...met].map(([each, shown]) => this.#ask(each, shown));
    const first = Promise.all(asked).then(async () => {
      await this.#compare();
      for (const shown of met.values()) shown.first = undefined;
    });
    for (const [each, shown] of met) this.#shown.set(each, Object.assign(shown, { first }));
    return own;
  }

  async #refresh(channel: Channel, shown: Shown): Promise<void> {
    shown.staleAtMs = Infinity;
    await this.#ask(channel, shown);
    await this.#compare();
  }

  /** Comparisons share their questions. One that is running may have missed the newest response, so another follows it. */
  async #compare(): Promise<void> {
    if (this.#comparing !== undefined) await this.#comparing;
    this.#comparing ??= this.#confirm().finally(() => {
      this.#comparing = undefined;
    });
    await this.#comparing;
  }

  /**
   * What an endpoint showed earlier may be from before a restore. So a difference counts only if it is the same in two
   * further rounds, because each endpoint then had its identity at the moment between the two.
   */
  async #confirm(): Promise<void> {
    const rounds: (string | undefined)[] = [];
    while (rounds.length < 2 && this.#describeDifference() !== undefined) {
      await Promise.all([...this.#shown].map(([channel, shown]) => this.#ask(channel, shown)));
      rounds.push(this.#describeDifference());
    }
    const [text, again] = rounds;
    const staleAtMs = this.#clock.monotonicMs() + RETRY_MS;
    this.#conflict = text !== undefined && text === again ? { text, staleAtMs } : undefined;
  }

  #describeDifference(): string | undefined {
    const known = this.#channels().flatMap((channel) => {
      const identity = this.#shown.get(channel)?.identity ?? '';
      return identity === '' ? [] : [{ identity, endpoint: channel.endpoint.text }];
    });
    if (known.every(({ identity }) => identity === known[0]?.identity)) return undefined;
    const list = known.map(({ endpoint, identity }) => `${endpoint} has the identity ${identity}`);
    return `the endpoints lead to different clusters: ${list.join(', ')}`;
  }

  async #ask(channel: Channel, shown: Shown): Promise<void> {
    const { path, request, response } = identityService.get;
    const scope = new CallScope(this.#clock, ASK_MS);
    let freshMs = FRESH_MS;
    try {
      const options = { metadata: [], signal: scope.signal };
      const bytes = await channel.unary(path, request.encode({}), options);
      shown.identity = response.decode(bytes).identity;
    } catch (error) {
      // The call that follows reports a broken connection itself, and a proxy may refuse an unknown method with any code.
      shown.identity = '';
      const code = error instanceof StatusError ? error.grpcCode : RpcCode.unavailable;
      if (code === RpcCode.unavailable || code === RpcCode.resourceExhausted) freshMs = RETRY_MS;
    } finally {
      scope[Symbol.dispose]();
    }
    shown.staleAtMs = this.#clock.monotonicMs() + freshMs;
  }
}
