/**
 * One watch at a member, and the clients' watchers that share it.
 *
 * Invariant: the watch has not delivered any event after `position`. A watcher that needs events from `position + 1` or
 * later can therefore join it without missing any. Events that the watcher already has are filtered out for it.
 */
import { watchService } from '@kv/proto';
import type { WatchCreateRequest } from '@kv/proto';
import type { WatchAnswer } from './answer.js';
import type { Watcher } from './watcher.js';

export class Source {
  /** Identifies the keys, filters and options. Watches with the same name deliver the same events. */
  readonly name: string;
  readonly #request: WatchCreateRequest;
  readonly watchers: Set<Watcher> = new Set();
  /** The watch ID at the member, or undefined until the member has confirmed it. */
  id: bigint | undefined;
  position = 0;
  /** Whether the watch has caught up, so that watchers that join it are not delayed. */
  isCurrent = false;
  /** Whether more fragments of a revision are still to come. */
  isPartial = false;

  constructor(watcher: Watcher) {
    this.#request = { ...watcher.request, watchId: 0n, progressNotify: true, startRevision: 0n };
    this.name = Buffer.from(encode(this.#request)).toString('latin1');
    this.watchers.add(watcher);
  }

  /**
   * Returns the request that creates or recreates the watch, from the first revision that any of its watchers lacks.
   */
  create(): Uint8Array {
    let next = Infinity;
    for (const watcher of this.watchers) next = Math.min(next, watcher.next);
    this.id = undefined;
    this.isPartial = false;
    this.isCurrent = next === 0;
    this.position = next - 1;
    return encode({ ...this.#request, startRevision: BigInt(next) });
  }

  /** Passes a response to every watcher. Watchers whose clients do not keep up are removed and returned. */
  take(answer: WatchAnswer): readonly Watcher[] {
    if (answer.created && !answer.canceled) {
      this.id = answer.watchId;
      if (this.position < 0) this.position = answer.revision;
    } else if (answer.isProgress) {
      this.isCurrent = true;
      this.position = Math.max(this.position, answer.revision);
    } else if (answer.events.length > 0) {
      this.isPartial = answer.fragment;
      this.position = Math.max(this.position, answer.lastRevision);
      this.isCurrent ||= answer.lastRevision >= answer.revision;
    }
    const slow = [...this.watchers].filter((watcher) => !watcher.take(answer));
    for (const watcher of slow) this.watchers.delete(watcher);
    return slow;
  }

  /** Whether the watchers of another watch can move to this one without missing an event. */
  canAbsorb(other: Source): boolean {
    if (this.id === undefined || other.id === undefined || !this.isCurrent) return false;
    return !this.isPartial && !other.isPartial && other.position >= this.position;
  }
}

const encode = (value: WatchCreateRequest): Uint8Array =>
  watchService.watch.request.encode({ requestUnion: { $case: 'createRequest', value } });
