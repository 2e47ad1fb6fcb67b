/**
 * The peers that one simulated process communicates with, and their URLs. Like the server's `peers/http-transport.ts`,
 * it includes both the configured peers and members of the same cluster that have connected but are not in this
 * member's log yet.
 */
import type { MemberId, MemberRecord } from '@kv/member';

export class Links {
  readonly #urls = new Map<MemberId, readonly string[]>();
  readonly #strangers = new Set<MemberId>();

  /** Returns a peer's URLs, or undefined if no messages are sent to it. */
  urlsOf(id: MemberId): readonly string[] | undefined {
    return this.#urls.get(id);
  }

  get all(): readonly (readonly string[])[] {
    return [...this.#urls.values()];
  }

  /**
   * Replaces the configured peers. Peers that are known only from their own connections are kept, unless they have been
   * removed from the cluster.
   */
  set(peers: readonly MemberRecord[], isRemoved: (id: MemberId) => boolean): void {
    const wanted = new Set(peers.map(({ id }) => id));
    for (const id of [...this.#urls.keys()]) {
      if (wanted.has(id)) this.#strangers.delete(id);
      else if (!this.#strangers.has(id) || isRemoved(id)) {
        this.#strangers.delete(id);
        this.#urls.delete(id);
      }
    }
    for (const { id, peerUrls } of peers) this.#urls.set(id, peerUrls);
  }

  introduce(id: MemberId, urls: readonly string[]): void {
    if (this.#urls.has(id)) return;
    this.#strangers.add(id);
    this.#urls.set(id, urls);
  }
}
