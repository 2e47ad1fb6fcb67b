/**
 * Checks that a message that only announces the commit index is delayed while entries are about to follow, and no
 * longer than that.
 */
import { toIndex, toTerm, type Entry, type LogIndex, type Message } from '@kv/raft';
import { beforeEach, describe, expect, it } from 'vitest';
import type { MemberId } from '../ports/ids.js';
import { FakeClock } from '../testing/index.js';
import { DeferredCommitIndex, HOLD_MS } from './deferred-commit-index.js';

const self = 1n as MemberId;
const a = 2n as MemberId;
const b = 3n as MemberId;
const term = toTerm(4);
const entry: Entry = { term, index: toIndex(8), type: 'normal', data: new Uint8Array(1) };

function append(to: MemberId, commit: LogIndex, entries: readonly Entry[] = []): Message {
  const index = toIndex(7);
  return { type: 'MsgApp', from: self, to, term, index, logTerm: term, entries, commit };
}
const heartbeat: Message = {
  type: 'MsgHeartbeat',
  from: self,
  to: a,
  term,
  commit: toIndex(5),
  context: new Uint8Array(0),
};

let clock: FakeClock;
let news: DeferredCommitIndex;
let woken: number;
beforeEach(() => {
  clock = new FakeClock();
  woken = 0;
  news = new DeferredCommitIndex(clock, () => {
    woken += 1;
  });
});

describe('a message that only tells how far is committed', () => {
  it('is sent at once when no entries are about to follow', () => {
    const told = append(a, toIndex(6));
    expect(news.filter([told], false)).toEqual([told]);
    expect(news.due(false)).toEqual([]);
  });

  it('is held while entries are about to follow, the newest for each member, and released in the end', () => {
    const newest = append(a, toIndex(7));
    const other = append(b, toIndex(6));
    expect(news.filter([append(a, toIndex(6)), other], true)).toEqual([]);
    expect(news.filter([newest], true)).toEqual([]);
    expect(news.isHeld).toBe(true);
    expect(news.due(false)).toEqual([newest, other]);
    expect(news.isHeld).toBe(false);
  });

  it('is not sent at all once entries went to the member, and is to the others', async () => {
    const other = append(b, toIndex(6));
    const entries = append(a, toIndex(6), [entry]);
    news.filter([append(a, toIndex(6)), other], true);
    expect(news.filter([entries], true)).toEqual([entries]);
    await clock.advance(HOLD_MS);
    expect(news.due(false)).toEqual([other]);
  });

  it('does not come after a newer one that was sent', () => {
    const newer = append(a, toIndex(7));
    news.filter([append(a, toIndex(6))], true);
    expect(news.filter([newer], false)).toEqual([newer]);
    expect(news.due(false)).toEqual([]);
  });

  it('holds up nothing else: entries, heartbeats', () => {
    const entries = append(a, toIndex(6), [entry]);
    expect(news.filter([heartbeat, entries], true)).toEqual([heartbeat, entries]);
  });
});

describe('when entries have followed soon', () => {
  beforeEach(() => {
    news.filter([append(a, toIndex(6))], false);
    news.filter([append(a, toIndex(6), [entry])], false);
  });

  it('it is held a little for the next ones, and they make it needless', async () => {
    expect(news.filter([append(a, toIndex(7))], false)).toEqual([]);
    const next = append(a, toIndex(7), [entry]);
    expect(news.filter([next], false)).toEqual([next]);
    await clock.advance(HOLD_MS);
    expect([woken, news.due(false)]).toEqual([0, []]);
  });

  it('it is sent when none come in time, and so are the following ones at once', async () => {
    const [last, later] = [append(a, toIndex(7)), append(a, toIndex(8))];
    news.filter([last], false);
    expect(news.due(false)).toEqual([]);
    await clock.advance(HOLD_MS);
    expect([woken, news.due(false)]).toEqual([1, [last]]);
    expect(news.filter([later], false)).toEqual([later]);
  });

  it('it is not held for a follower whose own callers wait', () => {
    news.awaitedBy(a);
    const [told, other] = [append(a, toIndex(7)), append(b, toIndex(7))];
    expect(news.filter([told, other], false)).toEqual([told]);
    // The follower's clients have their commit index now, so the next announcement can be delayed again.
    expect(news.filter([append(a, toIndex(8))], false)).toEqual([]);
  });
});
