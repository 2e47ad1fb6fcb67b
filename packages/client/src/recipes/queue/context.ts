/** What all parts of a queue work with, and how they send many small transactions. */
import { isQuotaExceeded, parseQuotaError } from '@kv/proto/quota-errors';
import { KvError } from '../../calls/errors.js';
import type { CallSettings } from '../../calls/raw.js';
import type { Bytes } from '../../data/data.js';
import type { KeyValue } from '../../data/key-value.js';
import { KvClient } from '../../kv/kv.js';
import {
  find,
  when,
  type Condition,
  type NestedOperation,
  type ReadOptions,
  type ResultOf,
} from '../../operations/operation.js';
import type { RecipeClient } from '../recipe-client.js';
import type { QueueKeys } from './keys.js';

export interface QueueContext {
  readonly client: RecipeClient;
  readonly keys: QueueKeys;
}

/** Milliseconds since 1970. */
export function wallMs({ client }: QueueContext): number {
  return client.raw.clock.wallMs();
}

/** The same for all `Queue` objects that stand for one queue, in whatever namespace they were made. */
export function fullName({ client, keys }: QueueContext): string {
  return String.fromCharCode(
    ...KvClient.prefixOf(client.kv),
    ...new TextEncoder().encode(keys.name),
  );
}

/** A request that completes this many jobs and claims as many is within the default `--max-txn-ops`. */
export const BATCH_JOBS = 32;
/** A request or a response carries about this much of the jobs' values. */
export const BATCH_BYTES: number = 512 * 1024;
/** How soon a consumer looks again if it waits for something that causes no event. */
export const POLL_MS = 1_000;

export function isRefusal(error: unknown, ...codes: readonly string[]): error is KvError {
  return error instanceof KvError && error.outcome === 'definite' && codes.includes(error.code);
}

/** Whether a request that has failed may be applied nevertheless. */
export function mayApply(error: unknown): boolean {
  return !(error instanceof KvError) || error.outcome === 'unknown';
}

/** Whether the quota of a prefix has refused a request. */
export function isFull(error: unknown): error is KvError {
  return isRefusal(error, 'unrecognized') && isQuotaExceeded(error.details);
}

/** The server's advice at a full quota is to delete keys, but here those are jobs. Any other error is returned unchanged. */
export function withQueueAdvice(error: unknown): unknown {
  if (!isFull(error)) return error;
  const { code, outcome, details, grpcCode = 0, methodPath = '' } = error;
  const advice = 'until the workers have made room, discard failed jobs, or raise the quota';
  const options = { outcome, details, grpcCode, methodPath, remedy: `Wait ${advice}.` };
  return new KvError(code, `${parseQuotaError(details).fact}; wait ${advice}`, options);
}

/** Whether a transaction was refused that might be accepted in parts, or in a smaller form. */
export function doesNotFit(error: unknown): error is KvError {
  return isRefusal(error, 'tooManyOps', 'requestTooLarge') || isFull(error);
}

export type StepResult = ResultOf<NestedOperation, Uint8Array>;

/** Holds while the key is as it was read, or still missing. */
export function unchanged(
  key: Bytes,
  kv: { readonly modRevision: number } | undefined,
): Condition<never> {
  return when.modRevision(key, '=', kv?.modRevision ?? 0);
}

/**
 * Sends transactions in their order, with as few requests as the server accepts. If it rejects, `results` has the results of those that were applied.
 */
export async function sendAll(
  context: QueueContext,
  steps: readonly NestedOperation[],
  settings: CallSettings,
  results: StepResult[] = [],
): Promise<StepResult[]> {
  const [first] = steps;
  if (first === undefined) return results;
  const { kv } = context.client;
  try {
    if (steps.length === 1) results.push({ type: 'txn', ...(await kv.transact(first, settings)) });
    else results.push(...(await kv.transact({ then: steps }, settings)).results);
  } catch (error) {
    if (steps.length === 1 || !doesNotFit(error)) throw withQueueAdvice(error);
    const half = Math.ceil(steps.length / 2);
    await sendAll(context, steps.slice(0, half), settings, results);
    await sendAll(context, steps.slice(half), settings, results);
  }
  return results;
}

export type Found = readonly (KeyValue | undefined)[];

/** Reads each list of keys at one revision. */
export async function findAll(
  context: QueueContext,
  lists: readonly (readonly string[])[],
  settings: CallSettings,
  options?: ReadOptions,
): Promise<Found[]> {
  const steps = lists.map((keys) => ({
    type: 'txn' as const,
    then: keys.map((key) => find(key, options)),
  }));
  return (await sendAll(context, steps, settings)).map(({ results }) => results as Found);
}
