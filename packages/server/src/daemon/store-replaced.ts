/** The error with which a follower's daemon ends in order to start again on a new store. It is apart from `following.ts`, which is loaded only with `--follow`. */
import type { Feed, Source } from '@kv/member/follow';

export class StoreReplaced extends Error {
  /** The watch that holds the source's events since the snapshot, and what closes its connection. */
  readonly handed: { readonly feed: Feed; readonly source: Source };

  constructor(handed: StoreReplaced['handed']) {
    super('the follower starts again on a new store');
    this.handed = handed;
  }
}
