// Goal: only the response to a commit announcement is omitted. Method: the messages of one follower, by hand.
import type { Message } from '@kv/raft';
import { toIndex } from '@kv/raft';
import { expect, it } from 'vitest';
import { RepeatedAcks } from './repeated-acks.js';

const empty = (index: number, commit: number) =>
  ({ type: 'MsgApp', entries: [], index, commit }) as unknown as Message;
const ack = (index: number, more = {}) =>
  ({ type: 'MsgAppResp', to: 1n, term: 2, index, reject: false, ...more }) as unknown as Message;

/** Returns a follower that has acknowledged entry 5, and has then received this message at commit index 4. */
function after(message: Message): RepeatedAcks {
  const acks = new RepeatedAcks();
  acks.filter([ack(5)]);
  acks.received(message, toIndex(4));
  return acks;
}

it('omits the response once, so that a repeated probe gets one', () => {
  const acks = after(empty(5, 5));
  expect(acks.filter([ack(5)])).toEqual([]);
  acks.received(empty(5, 5), toIndex(5));
  expect(acks.filter([ack(5)])).toHaveLength(1);
});

it('sends the first acknowledgement, if the announcement arrived during the sync', () => {
  expect(after(empty(6, 6)).filter([ack(6), ack(6)])).toEqual([ack(6)]);
});

it('responds to a probe that announces nothing', () => {
  expect(after(empty(5, 4)).filter([ack(5)])).toHaveLength(1);
});

it('responds to a repeated probe of a leader whose commit index is beyond this log', () => {
  const acks = after(empty(5, 9));
  acks.filter([ack(5)]);
  acks.received(empty(5, 9), toIndex(5));
  expect(acks.filter([ack(5)])).toHaveLength(1);
});

it.each([{ term: 3 }, { to: 7n }, { reject: true }])('responds with %o', (more) => {
  expect(after(empty(5, 5)).filter([ack(5, more)])).toHaveLength(1);
});
