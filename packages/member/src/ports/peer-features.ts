/**
 * Tracks which features each peer supports, and decides which messages may be sent to it. The transport owns one
 * instance and records what peers announce. The information is kept when a peer disconnects.
 *
 * | the peer                                   | is sent                                                         |
 * | ------------------------------------------ | --------------------------------------------------------------- |
 * | supports every feature that is in use      | all messages                                                    |
 * | has never connected                        | no entries or snapshots, because it might not understand them   |
 * | lacks such a feature (an older release)    | nothing, and its own messages are ignored                       |
 *
 * An etcd member counts as supporting the features that etcd also has, such as users and roles.
 */
import type { Message } from '@kv/raft';
import type { MemberId } from './ids.js';

export class PeerFeatures {
  readonly #known = new Map<MemberId, readonly string[]>();
  #required: readonly string[] = [];

  /** Sets the features that every member must support from now on. */
  require(features: readonly string[]): void {
    this.#required = features;
  }

  /**
   * Records the features that a peer has announced. They replace the earlier ones, because the peer may have restarted
   * with another release.
   */
  heard(id: MemberId, features: readonly string[]): void {
    this.#known.set(id, features);
  }

  /** Returns the features that a peer has announced, or undefined if it has never connected. */
  of(id: MemberId): readonly string[] | undefined {
    return this.#known.get(id);
  }

  forget(id: MemberId): void {
    this.#known.delete(id);
  }

  /** Returns the required features that are missing from the given list. */
  lacking(known: readonly string[]): readonly string[] {
    return this.#required.filter((name) => !known.includes(name));
  }

  /**
   * Returns whether a peer has announced that it lacks a required feature, so that it can no longer take part in the
   * cluster.
   */
  isLeftOut(id: MemberId): boolean {
    if (this.#required.length === 0) return false;
    const known = this.#known.get(id);
    return known !== undefined && this.#lacks(known);
  }

  allows({ to, type }: Message): boolean {
    if (this.#required.length === 0) return true;
    const known = this.#known.get(to);
    return known === undefined ? type !== 'MsgApp' && type !== 'MsgSnap' : !this.#lacks(known);
  }

  #lacks(known: readonly string[]): boolean {
    for (const name of this.#required) if (!known.includes(name)) return true;
    return false;
  }
}
