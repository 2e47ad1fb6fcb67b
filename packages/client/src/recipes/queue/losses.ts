/** Notifies the handlers of the jobs that a consumer has lost. */
import { offAbort, onAbort } from '../../calls/abort-listeners.js';
import { watchForLoss } from '../queue-position.js';
import type { HeldLease } from '../recipe-client.js';
import { findAll, type QueueContext } from './context.js';
import type { Batch } from './ending.js';

/** Reports the jobs of a lease as lost when the lease ends, and those whose claims an operator or a restore has removed. */
export class LossWatch {
  readonly lease: HeldLease;
  readonly #context: QueueContext;
  readonly #held: ReadonlySet<Batch>;
  readonly #stop = new AbortController();

  /** `held` is the consumer's own set of batches, which keeps changing. The watch of `leaseKey` begins after `revision`. */
  constructor(
    context: QueueContext,
    held: ReadonlySet<Batch>,
    lease: HeldLease,
    leaseKey: string,
    revision: number,
  ) {
    this.lease = lease;
    this.#context = context;
    this.#held = held;
    const { signal } = this.#stop;
    const onLeaseLost = (): void => {
      lose(this.#batches(), lease.signal.reason);
      this.stop();
    };
    onAbort(lease.signal, onLeaseLost);
    signal.addEventListener('abort', () => {
      offAbort(lease.signal, onLeaseLost);
    });
    void watchForLoss(context.client, leaseKey, revision, signal, () => this.#check(leaseKey));
  }

  stop(): void {
    this.#stop.abort();
  }

  #batches(): Batch[] {
    return [...this.#held].filter(({ lease }) => lease === this.lease.id);
  }

  /** Resolves with the revision after which the watch goes on. */
  async #check(leaseKey: string): Promise<number> {
    const { client } = this.#context;
    const { signal } = this.#stop;
    // A batch that is claimed during these reads may be missing from them, so only the earlier ones are judged by their keys.
    const before = this.#batches();
    const { revision } = await client.kv.get(leaseKey, { signal });
    const isAlive = (await client.lease.find(this.lease.id, { signal })) !== undefined;
    const lists = before.map(({ key }) => [key]);
    const found = await findAll(this.#context, lists, { signal }, { keysOnly: true });
    lose(
      isAlive
        ? before.filter((batch, at) => found[at]?.[0]?.modRevision !== batch.revision)
        : this.#batches(),
    );
    return revision;
  }
}

function lose(batches: readonly Batch[], cause?: unknown): void {
  for (const { open } of batches) for (const { started } of open) started?.lose(cause);
}
