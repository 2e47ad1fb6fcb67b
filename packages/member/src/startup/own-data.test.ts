/** Tests the warning of a member whose flags name another peer URL than its data. */
import type { LogFields, Logger } from '@kv/base';
import { expect, it } from 'vitest';
import type { MemberId } from '../ports/ids.js';
import type { MemberRecord } from '../ports/member-record.js';
import { checkDataIsOwn, warnIfMoved } from './own-data.js';

const ID = 0xabn as MemberId;
const own: MemberRecord = {
  id: ID,
  name: 'a',
  peerUrls: ['http://old:2380'],
  clientUrls: [],
  isLearner: false,
};

function warnings(
  url: string,
  members: readonly MemberRecord[],
  names = ['a'],
): readonly unknown[] {
  const lines: (LogFields | undefined)[] = [];
  const logger: Logger = {
    enabled: () => true,
    log: (_level, _message, fields) => void lines.push(fields),
  };
  const initialCluster = names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
  warnIfMoved({ name: 'a', initialAdvertisePeerUrls: [url], initialCluster }, ID, members, logger);
  return lines.map((fields) => fields?.['hint']);
}

it('tells a moved lone member how to update its peer URL', () => {
  expect(warnings('http://new:2380', [own])).toEqual([
    expect.stringContaining('kvctl member update ab --peer-urls=http://new:2380'),
  ]);
});

it('calls a member that was restored alone a second cluster, but not a survivor that has moved', () => {
  const restored = { ...own, name: 'default', peerUrls: ['http://localhost:2380'] };
  const [hint] = warnings('http://a:2380', [restored], ['a', 'b', 'c']);
  expect(hint).toContain('the others never get its writes');
  expect(hint).not.toContain('member update');
  expect(warnings('http://a:2380', [own], ['a', 'b', 'c']).join()).toContain('member update');
  expect(warnings('http://a:2380', [restored]).join()).toContain('member update');
});

it('is silent if the URL is the same or was not given', () => {
  expect(warnings('http://old:2380', [own])).toEqual([]);
  expect(warnings('http://localhost:2380', [own])).toEqual([]);
});

it("refuses another member's data directory, with a reason that selects the hint", () => {
  const other = { ...own, id: 0xcdn as MemberId, name: 'b', peerUrls: ['http://b:2380'] };
  const config = { name: 'b', initialAdvertisePeerUrls: other.peerUrls, dataDir: 'd' };
  expect(() => {
    checkDataIsOwn(config, ID, [own, other]);
  }).toThrow(expect.objectContaining({ reason: 'data_of_another_member' }));
});
