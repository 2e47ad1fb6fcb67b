/** Goal: a page cannot show other output than the real one, except for what differs between runs. Method: compare small texts. */
import { expect, it } from 'vitest';
import { findDifference } from './shown.js';

it.each([
  ['a\n\n  b', 'a\nb\n'],
  ['id 0123abcd  at 2', 'id 4567890 at 2'],
  ['2030-01-31 12:00:07 UTC', '2027-02-03 04:05:06 UTC'],
  ['by 2030-01-31T12:00:07.120Z', 'by 2027-02-03T04:05:06Z'],
  [
    'revision 5, by 2030-01-31T12:00:07.120Z: deleted',
    'revision 5, by 2027-02-03T04:05:06Z: deleted',
  ],
  ['revision 5, by 2030-01-31T12:00:07.120Z: deleted', 'revision 5: deleted'],
  ['took 1.5ms for 20 kB', 'took 2s for 1.1 MB'],
  ['+-----+', '+---------+'],
  ['...\nb\n...', 'b'],
  ['...\nb\nc', 'a\nb\nb\nc'],
  ['a (b) ...', 'a (b) and the rest'],
])('accepts the shown text %j for the output %j', (text, output) => {
  expect(findDifference({ text }, output)).toBeUndefined();
});

it.each([
  ['id 0123abcd at 2', 'id 4567cdef at 3', /did not print "id/],
  ['revision 1000000002', 'revision 2000000002', /did not print/],
  ['2 keys', '12 keys', /did not print/],
  ['a.c', 'abc', /did not print/],
  ['a\nb', 'b\na', /did not print "a"/],
  ['a\nc', 'a\nb\nc', /did not print "c"/],
  ['a\n...\na', 'a', /did not print "a"/],
  ['...\na', 'a\nWarning', /printed "Warning"/],
])('rejects the shown text %j for the output %j', (text, output, message) => {
  expect(findDifference({ text }, output)).toMatch(message);
});

it('lets only the matches of the given pattern vary', () => {
  const shown = { text: 'm1 leader', varying: 'leader|follower' };
  expect(findDifference(shown, 'm1 follower')).toBeUndefined();
  expect(findDifference(shown, 'm1 down')).toBeDefined();
  expect(findDifference(shown, 'm2 leader')).toBeDefined();
});
