/**
 * On the leader, counts the keys of each new quota in the background, and proposes the entry that makes the quota take effect.
 *
 * Every member tracks how the use has changed since the quota was created. The leader counts the present keys and subtracts that change,
 * which gives the use at the quota's creation. Unlike the present use, that number is still right when its entry is applied, and unlike a
 * count at the old revision, it needs no history that a compaction may have removed.
 */
import { PeriodicTask, TaskDeadline } from '@kv/base';
import type { Scheduler } from '@kv/load';
import { WorkMeter, type Steps } from '@kv/mvcc';
import { prefixText } from '@kv/proto/quota-errors';
import type { MemberContext } from '../../context/context.js';
import { MEMBER_ITSELF } from '../../pipeline/fairness/assemble.js';
import { isReplaced } from '../../pipeline/status.js';
import { COUNT_QUOTA } from '../../requests/features/quotas.js';
import type { QuotaCount } from '../../requests/quota-changes.js';
import { endOfPrefix } from '../../state/prefix-quotas.js';

const STEP_US = 500;
const RETRY_MS = 500;
const OVERDUE_MS = 15 * 60_000;

type Counting = Steps<QuotaCount | undefined>;

export class QuotaCounter {
  readonly #context: MemberContext;
  readonly #scheduler: Scheduler;
  readonly #retry: PeriodicTask;
  readonly #deadline: TaskDeadline;
  readonly #meter = new WorkMeter();
  /** True from the start of a count until its entry has an outcome. */
  #isBusy = false;

  constructor(context: MemberContext, scheduler: Scheduler) {
    this.#context = context;
    this.#scheduler = scheduler;
    this.#retry = new PeriodicTask(context.ports.clock);
    this.#deadline = new TaskDeadline(
      'quota-count',
      context.ports,
      () => context.replica.leaderTerm,
    );
  }

  /** Begins the next count, if this member leads and a quota needs one. Called when a quota was set, and when a term begins. */
  check(): void {
    const { replica, state } = this.#context;
    if (this.#isBusy || this.#retry.isClosed || replica.leaderTerm === undefined) return;
    if (!state.quotas.all.some(({ isCounting }) => isCounting)) {
      this.#deadline.clear();
      return;
    }
    this.#deadline.expectWithin(OVERDUE_MS);
    this.#isBusy = true;
    this.#run(this.#count());
  }

  close(): void {
    this.#retry.close();
  }

  *#count(): Counting {
    const { store } = this.#context.storage;
    // The tracked change includes the first half of a paused request, and the keys that can be read do not.
    while (store.hasPausedRequest()) yield;
    const quota = this.#context.state.quotas.all.find(({ isCounting }) => isCounting);
    if (quota === undefined) return undefined;
    const { prefix } = quota;
    const count = { prefix, since: quota.countingSince, bytes: -quota.bytes, keys: -quota.keys };
    const range = { start: prefix, end: endOfPrefix(prefix) };
    yield* store.visitUsedBytes(range, this.#meter, (_, bytes) => {
      count.bytes += bytes;
      count.keys++;
    });
    return count;
  }

  #run(steps: Counting): void {
    this.#scheduler.step(MEMBER_ITSELF, () => {
      if (this.#retry.isClosed) {
        steps.return(undefined);
        return;
      }
      try {
        this.#meter.refill(STEP_US);
        const step = steps.next();
        if (step.done !== true) this.#run(steps);
        else if (step.value === undefined) this.#finished();
        else this.#propose(step.value);
      } catch (error) {
        // Unless a snapshot merely replaced the store, the member must stop, because it cannot read its data.
        if (isReplaced(error)) this.#tryLater();
        else this.#context.fail(error);
      }
    });
  }

  #propose(count: QuotaCount): void {
    const { replica, ports } = this.#context;
    const { proposer } = replica;
    proposer.propose(proposer.draft(COUNT_QUOTA.field, COUNT_QUOTA.encode(count)), {
      applied: () => {
        const { prefix, keys, bytes } = count;
        ports.logger.log('info', 'counted the keys of a quota', {
          prefix: prefixText(prefix),
          keys,
          bytes,
        });
        this.#finished();
      },
      failed: () => {
        this.#tryLater();
      },
    });
  }

  #finished(): void {
    this.#deadline.clear();
    this.#isBusy = false;
    this.check();
  }

  #tryLater(): void {
    this.#deadline.failed();
    this.#isBusy = false;
    this.#retry.after(RETRY_MS, () => {
      this.check();
    });
  }
}
