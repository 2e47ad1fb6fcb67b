/**
 * Goal: a repair that would not fit moves no file and changes no member. Method: real processes, one of them on a small disk.
 * Promise: repaired
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, mountSmallDisk, need, needs, READY } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { listMembers } from '../join/member-list.js';
import { awaitRepairFeature } from './loaded-cluster.js';

const SETTINGS = { timeout: 400_000 };

it(
  'waits with the repair of a WAL until there is room',
  { ...needs(need.smallDisk()), ...SETTINGS },
  async () => {
    using disk = mountSmallDisk(400);
    if (disk === undefined) throw new Error('the small disk was not mounted');
    await using cluster = await Cluster.start({
      args: ['--autopilot'],
      members: [{}, {}, { dataDir: join(disk.path, 'c') }],
    });
    const [a, , c] = cluster.three;
    await awaitRepairFeature(c);
    await c.kvctl('put', 'greeting', 'to be damaged');
    await c.kvctl('put', 'greeting', 'x'.repeat(10_000));
    await c.kvctl('put', 'greeting', 'hello');
    const before = await listMembers(a);
    await c.kill();
    const member = join(c.dataDir, 'member');
    const name = readdirSync(join(member, 'wal')).find((each) => each.endsWith('.wal')) ?? '';
    const segment = readFileSync(join(member, 'wal', name));
    segment.write('X', segment.indexOf('to be damaged'));
    writeFileSync(join(member, 'wal', name), segment);
    disk.leave(100 * 2 ** 20);

    const waiting = c.launch();
    await vi.waitFor(() => {
      expect(waiting.stderr).toMatch(/the repair needs .* of free space.*member\/set-aside/);
    }, SETTINGS);
    expect(existsSync(join(member, 'set-aside'))).toBe(false);
    expect(await listMembers(a)).toEqual(before);
    disk.empty();
    await waiting.line(READY);
    expect(await c.kvctl('get', 'greeting')).toContain('hello');
  },
);
