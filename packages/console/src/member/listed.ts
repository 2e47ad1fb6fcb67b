/** What every list and search returns: its items, and each reason why they may not be all that there is. */
import { covers, type Span } from '@kv/ctl/browser';
import { countText } from '../data/format.js';
import type { Session } from './session.js';

export type Gap =
  /** The user's roles hide a part of the list, or all of it. */
  | { readonly type: 'forbidden'; readonly isWhole: boolean; readonly text: string }
  /** The list ends early, and the view can go on. `next` says where, if a higher limit is not the way. */
  | { readonly type: 'cutOff'; readonly text: string; readonly next?: number }
  /** The list has holes. `places` has the last revision that is missing from each, newest first. */
  | { readonly type: 'skipped'; readonly text: string; readonly places: readonly number[] }
  /** The list was right at that time, and has not been confirmed since. */
  | { readonly type: 'stale'; readonly sinceMs: number }
  /** Other members would add to the list. */
  | { readonly type: 'someMembers'; readonly text: string }
  /** Some keys may belong in the list, but nothing shows whether they do. */
  | { readonly type: 'ambiguous'; readonly text: string }
  /** The store cannot give the rest, as after a compaction. */
  | { readonly type: 'unavailable'; readonly text: string };

export interface Listed<Item> {
  readonly items: readonly Item[];
  /** Empty if the list is complete. Only then does a list without items mean that there is nothing. */
  readonly gaps: readonly Gap[];
}

export const gapIf = (
  holds: boolean,
  type: 'cutOff' | 'someMembers' | 'ambiguous' | 'unavailable',
  text: string,
): Gap[] => (holds ? [{ type, text }] : []);

export const forbiddenInPart = (text: string): Gap => ({ type: 'forbidden', isWhole: false, text });

export const FORBIDDEN: Gap = {
  type: 'forbidden',
  isWhole: true,
  text: 'Your roles do not allow you to read these keys, so the console cannot see what happens to them.',
};

/** What the user's roles hide of a span. */
export function hiddenIn(
  session: Session,
  span: Span,
  text = 'This covers only the keys that your roles allow you to read.',
): Gap[] {
  if (covers(session.grants.value.readable, span)) return [];
  return [session.readable(span).length === 0 ? FORBIDDEN : forbiddenInPart(text)];
}

export const staleSince = (sinceMs: number | undefined): Gap[] =>
  sinceMs === undefined ? [] : [{ type: 'stale', sinceMs }];

/** Cuts a list that was read whole to the rows that a view shows. */
export function firstOf<Value extends Listed<unknown>>(value: Value, limit: number): Value {
  const { items, gaps } = value;
  const text = `These are the first ${countText(limit)} of ${countText(items.length)}.`;
  return {
    ...value,
    items: items.slice(0, limit),
    gaps: [...gaps, ...gapIf(items.length > limit, 'cutOff', text)],
  };
}
