/**
 * The new peer URLs of members that have moved. Only a quorum can update the member list, and members that have all moved cannot form one at
 * the URLs in it. So they dial these instead, until the list has caught up.
 */
import { hexOf } from '@kv/base';
import type { MemberId } from '@kv/member';

export class MovedPeers {
  readonly #urls: Map<string, string>;

  /** `text` has the form `ID=URL,ID=URL`, with hexadecimal member IDs. */
  constructor(text: string = '') {
    const entries = Array.from(text.matchAll(/([\da-f]+)=([^,]+)/g));
    this.#urls = new Map(entries.map(([, id = '', url = '']) => [id, url]));
  }

  /** Returns the URLs at which to dial a member. Once the list has had its new URL, the list decides again, so that a later update works. */
  urlsOf(id: MemberId, listed: readonly string[]): readonly string[] {
    const url = this.#urls.get(hexOf(id));
    if (url === undefined) return listed;
    if (!listed.includes(url)) return [url];
    this.#urls.delete(hexOf(id));
    return listed;
  }
}
