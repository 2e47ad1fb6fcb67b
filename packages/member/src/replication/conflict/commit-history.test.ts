/** Goal: two outlines conflict only if their logs do, wherever they begin and end. Method: logs that are written as lists of terms. */
import { utf8 } from '@kv/base';
import { toIndex, toTerm } from '@kv/raft';
import { expect, it } from 'vitest';
import { CommitHistory } from './commit-history.js';

/** The outline of a log with these terms, which begins at a snapshot after `from` entries. */
function outline(terms: readonly number[], from = 0, author = 'a'): CommitHistory {
  const history = new CommitHistory();
  history.restart({ index: from, term: terms[from - 1] ?? 0 }, new CommitHistory());
  history.append(
    terms.map((term, n) => ({
      index: toIndex(n + 1),
      term: toTerm(term),
      type: 'normal',
      data: utf8(term === terms[n - 1] ? `${author}${n}` : ''),
    })),
  );
  return CommitHistory.decode(history.encode());
}

it('finds no conflict between any two parts of one log', () => {
  const log = [1, 1, 2, 2, 2, 3, 5, 5];
  const parts = log.flatMap((_, end) =>
    log.slice(0, end + 2).map((_, from) => outline(log.slice(0, end + 1), Math.min(from, end + 1))),
  );
  expect(new Set(parts.flatMap((a) => parts.map((b) => a.findConflict(b))))).toEqual(
    new Set([undefined]),
  );
});

it.each<[string, CommitHistory, number]>([
  ['a term that begins earlier', outline([1, 2, 2, 4]), 4],
  ['a term that goes on for longer', outline([1, 2, 2, 2, 2, 2, 2]), 6],
  ['a lower term behind the end', outline([1, 2, 2, 2, 2, 2, 2, 2, 2], 9), 6],
  ['the same terms with other requests', outline([1, 2, 2, 2, 2, 3], 0, 'b'), 3],
])('finds %s', (_, other, index) => {
  const own = outline([1, 2, 2, 2, 2, 3]);
  expect([own.findConflict(other), other.findConflict(own)]).toEqual([index, index]);
});

it('keeps earlier marks only if they lead up to the snapshot', () => {
  const history = new CommitHistory();
  history.restart({ index: 9, term: 2 }, outline([1, 2, 2]));
  expect([1, 2, 9, 10].map((index) => history.termAt(index))).toEqual([1, 2, 2, undefined]);
  history.restart({ index: 9, term: 4 }, outline([1, 2, 2]));
  expect([2, 8, 9].map((index) => history.termAt(index))).toEqual([undefined, undefined, 4]);
});

it.each(['', 'x', '5-1 4-2', '1-2 4-1', '{"Root":{}}'])('reads %j as an empty history', (text) => {
  expect(CommitHistory.decode(text).last).toEqual({ index: 0, term: 0 });
});
