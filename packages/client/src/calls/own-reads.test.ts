import { featuresService } from '@kv/proto/features';
import { historyService } from '@kv/proto/history';
import { membersService } from '@kv/proto/members';
import { topService } from '@kv/proto/top';
import { expect, it } from 'vitest';
import { isRead, mayHedge } from './retry.js';

it('takes the methods of History, Members and Top, and the list of features, for reads', () => {
  const methods = [
    ...Object.values(historyService),
    ...Object.values(membersService),
    ...Object.values(topService),
    featuresService.list,
  ];
  expect(methods.map(({ path }) => path).filter((path) => !isRead(path))).toEqual([]);
  expect(isRead(featuresService.disable.path)).toBe(false);
});

it('does not hedge the requests of Top, which are meant to take long', () => {
  expect(Object.values(topService).filter(({ path }) => mayHedge(path))).toEqual([]);
});
