/** Tracks the position of a watch: it assembles complete revisions from the responses, and computes where to resume. */
import type { WatchResponse } from '@kv/proto/watch';

/** Returns the revision at which to resume if the stream breaks after this response. */
export function nextRevision(before: bigint, answer: WatchResponse): bigint {
  const last = answer.events[answer.events.length - 1];
  if (last?.kv !== undefined) return last.kv.modRevision + 1n;
  const reached = answer.header?.revision ?? 0n;
  // A watch without a start revision begins after the header's revision. A progress notification means that all events
  // up to that revision were sent.
  if (answer.created ? before === 0n : !answer.canceled) {
    return reached + 1n > before ? reached + 1n : before;
  }
  return before;
}

type Events = WatchResponse['events'];

/**
 * Holds back the events of the one revision that may continue in the next fragment. The largest transaction therefore
 * bounds its memory.
 */
export class Fragments {
  #held: Events = [];

  /**
   * Returns the complete revisions after this response, or undefined if the only revision so far may still continue.
   */
  take(answer: WatchResponse): WatchResponse | undefined {
    const events = this.#held.length === 0 ? answer.events : [...this.#held, ...answer.events];
    if (!answer.fragment) {
      this.#held = [];
      return { ...answer, events };
    }
    const last = events[events.length - 1]?.kv?.modRevision;
    const cut = events.findIndex(({ kv }) => kv?.modRevision === last);
    this.#held = events.slice(Math.max(0, cut));
    if (cut <= 0) return undefined;
    return { ...answer, fragment: false, events: events.slice(0, cut) };
  }
}
