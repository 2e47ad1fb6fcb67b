/**
 * Goal: on the production recipe, Patroni keeps its PostgreSQL primary while the member that it uses steps aside. Release 4.0.7 takes an
 * error response to a renewal for a lost lock, and moves to another member only if the connection fails. Method: stall that member's disk.
 */
import { argumentOf, MEMBER_COMMON_NAME, recipeSettings } from '@kv/base/recipe';
import { Cluster, eventually, need, needPatroni, needs, Patroni } from '@kv/harness';
import { expect, onTestFailed, test } from 'vitest';

const VERSION = '4.0.7';
const USER = { name: 'patroni', password: 'secret', isRoot: true };
/** The first of these renewals may have begun before the member stepped aside. */
const RENEWALS = 3;

test(
  'Patroni keeps its primary while its member has a stalled disk and steps aside',
  needs(needPatroni(VERSION), need.diskFaults()),
  async () => {
    await using cluster = await Cluster.create({
      tls: 'mutual',
      users: [{ name: 'root' }, USER],
      hasDiskFaults: true,
    });
    const files = cluster.authority.issue(MEMBER_COMMON_NAME);
    const recipe = recipeSettings({ ...files, caFile: files.authorityFile }).map(argumentOf);
    for (const member of cluster.members) member.args = recipe;
    await cluster.start();
    const [stalled, leader] = cluster.three;
    await cluster.lead(leader);

    await using patroni = await Patroni.launch({
      version: VERSION,
      scope: 'test',
      name: 'a',
      urls: cluster.clientUrls,
      tls: cluster.authority.issue('gateway', { usage: 'client', hasCommonName: false }),
      user: USER,
    });
    onTestFailed(() => {
      console.error(patroni.log);
    });
    const { counts } = patroni;
    await expect.poll(() => counts.renewed).toBeGreaterThan(0);
    const startTime = await patroni.sql('select pg_postmaster_start_time()');
    const logBefore = patroni.log.length;

    stalled.disk.stall();
    // A member notices a stall only when it has something to sync.
    await eventually(() => leader.client.put('key', 'value'));
    await stalled.process.find(
      'that it steps aside',
      (line) => line['sends-clients-away'] === true,
    );
    const wanted = counts.renewed + RENEWALS;
    await expect.poll(() => counts.renewed >= wanted || counts.demoted > 0).toBe(true);

    expect(counts.demoted).toBe(0);
    expect(patroni.log.slice(logBefore), 'Patroni has used the stalled member').toContain(
      `Request to server ${stalled.clientUrl} failed`,
    );
    await patroni.expectRole('primary');
    await patroni.sql('create table written (n int)');
    expect(await patroni.sql('select pg_postmaster_start_time()')).toBe(startTime);
  },
);
