/** Takes the oldest job of the most urgent priority, for `Queue.take` and `consume`. It is a consumer that stops after one job. */
import { withOutcome } from '../../calls/errors.js';
import { atMost, GIVE_UP_MS_MAX, type WaitLimits } from '../../calls/wait.js';
import type { Codec } from '../../data/codec.js';
import { underLease, type LeaseOptions } from '../lease-scope.js';
import type { Attempt } from '../owner-key.js';
import { Backlog } from './backlog.js';
import { Consumer } from './consumer.js';
import { fullName, type QueueContext } from './context.js';
import { readBatch } from './holders.js';
import { Job } from './job.js';
import type { ClaimOptions } from './retries.js';

/** Options of `Queue.take` and `consume`. `timeoutMs` limits the wait for an item, and defaults to Infinity. */
export interface TakeOptions extends LeaseOptions, WaitLimits, ClaimOptions {}

/** A program may make up any number of names, so only those that were used last keep their backlog. */
const QUEUES_MAX = 256;
const backlogsByClient = new WeakMap<object, Map<string, Backlog>>();

/** Programs call `client.queue(name)` wherever they need it, so a backlog in the `Queue` object would rarely be used twice. */
function sharedBacklog(context: QueueContext): Backlog {
  const backlogs = backlogsByClient.get(context.client.raw) ?? new Map<string, Backlog>();
  backlogsByClient.set(context.client.raw, backlogs);
  const name = `${context.keys.name.length}:${fullName(context)}`;
  const backlog = backlogs.get(name) ?? new Backlog(context);
  backlogs.delete(name);
  backlogs.set(name, backlog);
  const [oldest = name] = backlogs.keys();
  if (backlogs.size > QUEUES_MAX) backlogs.delete(oldest);
  return backlog;
}

export function take<Value>(
  context: QueueContext,
  codec: Codec<Value, never>,
  options: TakeOptions,
): Promise<Job<Value>> {
  const holders = new Set<string>();
  const describeTimeout = (): string => {
    const names = [...holders].map((holder) => JSON.stringify(holder.slice(0, 100)));
    const held = names.length === 0 ? '' : `, whose jobs are held by ${names.join(', ')},`;
    return `queue "${context.keys.name}"${held} had no item`;
  };
  // The holders are not part of a view, so they are read shortly before the timeout that names them.
  const noteHolders = async ({ view }: Consumer): Promise<void> => {
    for (const key of view?.claims.announced.slice(0, 3) ?? []) {
      const batch = await readBatch(context, key, { revision: 0, hasValues: false }, {});
      if (batch?.holder !== undefined) holders.add(batch.holder);
    }
  };
  const run = async (attempt: Attempt): Promise<Job<Value>> => {
    const { lease, ownsLease, client } = attempt;
    const kind = ownsLease ? 'ownLease' : 'sharedLease';
    let taken: Job<Value> | undefined;
    const consumer: Consumer = new Consumer({ ...context, client }, options, {
      concurrency: 1,
      shared: sharedBacklog(context),
      signal: lease.signal,
      room: () => (taken === undefined ? 1 : 0),
      start: (claimed) => (taken = new Job(consumer, claimed, lease, kind, codec)),
    });
    const { timeoutMs = Infinity } = options;
    const timer =
      timeoutMs === Infinity
        ? undefined
        : client.raw.clock.after(
            timeoutMs / 2,
            () => void noteHolders(consumer).catch(() => undefined),
          );
    try {
      await consumer.run(attempt, () => taken !== undefined);
      return taken as Job<Value>;
    } catch (error) {
      // A claim that is on its way gives its job back when it is decided.
      await atMost(
        GIVE_UP_MS_MAX,
        consumer.until(() => consumer.isSettled),
        client.raw,
      );
      throw consumer.isSettled ? error : withOutcome(error, 'unknown');
    } finally {
      timer?.cancel();
    }
  };
  return underLease(context.client, options, describeTimeout, run);
}
