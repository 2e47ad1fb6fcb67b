/** Goal: the campaign of kills notices a lost, changed or invented write, and passes on a real member. */
import { join } from 'node:path';
import { BIN } from '@kv/harness';
import { expect, test } from 'vitest';
import type { KubeObject } from '../kubernetes/objects.js';
import { Side } from '../side.js';
import { checkHistory, KillCampaign } from './kills.js';
import type { Sent } from './kills.js';

const put = (key: string, revision?: number): Sent => ({
  write: { object: { resource: 'pods', key } as KubeObject, isDelete: false },
  checksum: 7,
  ...(revision === undefined ? {} : { revision }),
});
const change = (key: string, revision: number, checksum = 7) => ({ key, revision, checksum });

test('a history may have unacknowledged writes and expired events, but must have the acknowledged ones', () => {
  const uncertain = put('b');
  const sent = [put('a', 2), uncertain, put('c')];
  const expiry = { key: '/registry/events/e', revision: 4, checksum: undefined };
  expect([...checkHistory(sent, [change('a', 2), change('b', 3), expiry])]).toEqual([
    [uncertain, 3],
  ]);
  expect(() => checkHistory(sent, [change('b', 3)])).toThrow('at revision 2 is lost');
  expect(() => checkHistory(sent, [change('a', 2, 8)])).toThrow('no write did');
  expect(() => checkHistory(sent, [change('a', 2), change('d', 3)])).toThrow('no write did');
  expect(() => checkHistory(sent, [change('a', 2), change('b', 3), change('b', 4)])).toThrow(
    'no write did',
  );
  expect(() => checkHistory([put('a', 2), put('b', 2)], [])).toThrow('two writes');
});

test('a member with compression keeps its writes through kills', { timeout: 600_000 }, async () => {
  const executable = join(BIN, 'etcd');
  const flags = ['--compression'];
  await using side = new Side({ name: 'ours', executable, members: 1, flags });
  await side.start();
  const campaign = await KillCampaign.begin(side);
  await campaign.kill(false);
  await campaign.kill(true);
  expect(await campaign.finish()).toBe(0);
  expect(campaign.acknowledged).toBeGreaterThanOrEqual(2600);
});
