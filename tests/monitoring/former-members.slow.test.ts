/** Goal: the number of series does not grow with the number of members that a cluster has had. */
import { freePort, Member } from '@kv/harness';
import { expect, it } from 'vitest';
import { seriesOf, sumOf } from '../soak/measures.js';

it('keeps series only for the latest former member, and counts all', async () => {
  await using member = await Member.start();
  const ids: string[] = [];
  for (let n = 0; n < 4; n++) {
    const id = await member.client.addMember(`http://127.0.0.1:${await freePort()}`, true);
    ids.push(id.toString(16));
    if (n < 3) await member.client.removeMember(id);
  }
  const series = await seriesOf(member);
  expect(ids.map((id) => series.join().includes(id))).toEqual([false, false, true, true]);
  expect(sumOf(series, 'kv_server_removed_members')).toBe(3);
});
