/**
 * The stored position of a durable subscription: `<topic>/subscribers/<name>` holds the first revision that the subscriber has not handled. The value
 * `0` means "after this key was written", so that one transaction both fixes and stores the start of a new subscription.
 */
import { mayPass } from '../calls/troubles.js';
import { patiently } from '../calls/wait.js';
import { find, put, when } from '../operations/operation.js';
import { restoredError } from '../watch/restored.js';
import type { RecipeClient } from './recipe-client.js';

export class TopicCursor {
  readonly #client: RecipeClient;
  readonly #topic: string;
  readonly #key: string;
  readonly #signal: AbortSignal;

  constructor(client: RecipeClient, topic: string, subscriber: string, signal: AbortSignal) {
    this.#client = client;
    this.#topic = topic;
    this.#key = `${topic}/subscribers/${subscriber}`;
    this.#signal = signal;
  }

  /** The first revision to deliver. A new subscription is stored before its first message, starting at `fromRevision` or, with 0, now. */
  async open(fromRevision: number): Promise<number> {
    const { kv, raw } = this.#client;
    const [key, signal] = [this.#key, this.#signal];
    const attempt = async (): Promise<number> => {
      const { succeeded, revision, results } = await kv.transact(
        { if: [when.missing(key)], then: [put(key, String(fromRevision))], else: [find(key)] },
        { signal },
      );
      const stored = succeeded ? undefined : results[0];
      const next = stored === undefined ? fromRevision : Number(stored.text());
      return Number.isSafeInteger(next) && next > 0 ? next : (stored?.modRevision ?? revision) + 1;
    };
    const first = attempt();
    // Later writes of this client, such as a `publish`, wait for the first attempt. A retry is a later write too, and must not wait for itself.
    raw.beginning?.(first);
    try {
      return await first;
    } catch (error) {
      if (!mayPass(error, raw)) throw error;
      return patiently(attempt, signal, raw);
    }
  }

  /**
   * Records that the message of this revision was handled. Rejects with `compacted` if a restore has removed the message: storing its revision would
   * skip the messages that the restored store publishes up to that revision.
   */
  async handled(messageRevision: number): Promise<void> {
    const { kv, raw } = this.#client;
    const signal = this.#signal;
    const transaction = {
      if: [when.modRevision(this.#topic, '>', messageRevision - 1)],
      then: [put(this.#key, String(messageRevision + 1))],
      else: [find(this.#topic, { keysOnly: true })],
    } as const;
    const { succeeded, revision, results } = await patiently(
      () => kv.transact(transaction, { signal }),
      signal,
      raw,
    );
    if (succeeded) return;
    const wasTopicDeleted = results[0] === undefined && revision > messageRevision;
    if (!wasTopicDeleted) throw restoredError(messageRevision, revision);
    await this.moveBehind(messageRevision);
  }

  /** Stores the position after `revision`, regardless of the current one. */
  async moveBehind(revision: number): Promise<void> {
    const { kv, raw } = this.#client;
    const signal = this.#signal;
    await patiently(() => kv.put(this.#key, String(revision + 1), { signal }), signal, raw);
  }
}
