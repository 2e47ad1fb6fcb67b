/** One caller of a scenario, from the start of its wait to its end. */
import { KvError, type Client } from '@kv/client';
import type { Call, Loop } from './scenario.ts';

/** The ways in which a caller gives up. A call has no `return` or `throw`, so its signal aborts instead. */
export const ENDINGS = ['signal', 'return', 'throw', 'close'] as const;
export type Ending = (typeof ENDINGS)[number];

/** What the body of a loop throws, and what a caller gives as the reason when it gives up. */
class GivenUp extends Error {}

/** A wait may always end with these, because a password can change during a login, and a lease can be lost in an outage. */
const REPORTS = ['authFailed', 'leaseLost', 'leaseNotFound'];

export class Trial {
  readonly name: string;
  readonly wait: Call | Loop;
  readonly client: Client;
  readonly #stop = new AbortController();
  #iterator: AsyncIterator<unknown> | undefined;
  #ending: Ending | undefined;
  /** When the caller got what it waits for, or an error. */
  answeredAtMs: number | undefined;
  /** Whether the caller has also let go of it. */
  isOver = false;
  /** The code of the error with which the wait has fairly ended. */
  report: string | undefined;
  /** An error that the caller should not have got. */
  failure: unknown;

  /** With `throws`, a loop is left by an exception instead of `break`. */
  constructor(name: string, wait: Call | Loop, client: Client, throws: boolean) {
    this.name = name;
    this.wait = wait;
    this.client = client;
    void ('start' in wait ? this.#call(wait) : this.#loop(wait, throws))
      .catch((error: unknown) => {
        this.#failed(error);
      })
      .finally(() => {
        this.#answered();
        this.isOver = true;
      });
  }

  giveUp(ending: Ending): void {
    this.#ending = ending;
    const iterator = this.#iterator;
    if (ending === 'return' && iterator?.return !== undefined) void iterator.return();
    else if (ending === 'throw' && iterator?.throw !== undefined)
      iterator.throw(new GivenUp()).catch(() => undefined);
    // Some callers wait for more than their client, so closing it comes with the signal.
    else if (ending !== 'close' || iterator === undefined) this.#stop.abort(new GivenUp());
  }

  #answered(): void {
    this.answeredAtMs ??= this.client.raw.clock.monotonicMs();
  }

  async #call(call: Call): Promise<void> {
    const result = (await call.start(this.#stop.signal)) as Partial<AsyncDisposable> | undefined;
    this.#answered();
    await result?.[Symbol.asyncDispose]?.();
  }

  async #loop(loop: Loop, throws: boolean): Promise<void> {
    const iterator = loop.open(this.#stop.signal)[Symbol.asyncIterator]();
    this.#iterator = iterator;
    for await (const item of { [Symbol.asyncIterator]: () => iterator }) {
      if (!(await loop.isAwaited(item))) continue;
      this.#answered();
      if (throws) throw new GivenUp();
      return;
    }
    if (this.#ending === undefined) throw new Error('the loop has ended by itself');
  }

  #failed(error: unknown): void {
    if (error instanceof GivenUp) return;
    const code = error instanceof KvError ? error.code : '';
    // A call does not know that the one name of its client leads to voters too.
    const hasOneName = this.client.endpoints.length === 1;
    const fair = [
      ...REPORTS,
      ...(this.wait.reports ?? []),
      ...(hasOneName ? ['notSupportedForLearner'] : []),
    ];
    if (fair.includes(code)) this.report = code;
    else if (code !== 'closed' || this.#ending !== 'close') this.failure = error;
  }
}
