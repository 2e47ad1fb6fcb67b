/**
 * Goal: a repair that would not fit moves no file and changes no member. Method: real processes, one of them on a small disk.
 * Promise: repaired
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { mountSmallDisk } from '../chaos/small-disk.js';
import { READY, Site } from '../join/site.js';
import { awaitRepairFeature } from './loaded-cluster.js';

const SETTINGS = { timeout: 400_000 };

it('waits with the repair of a WAL until there is room', SETTINGS, async ({ skip }) => {
  using disk = mountSmallDisk(400);
  if (disk === undefined) return skip();
  await using site = new Site();
  const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
  const flags = ['--autopilot', `--initial-cluster=a=${a.peerUrl},b=${b.peerUrl},c=${c.peerUrl}`];
  const small = [...flags, `--data-dir=${disk.path}/c`];
  const victim = site.start(c, small);
  await Promise.all(
    [site.start(a, flags), site.start(b, flags), victim].map((each) => each.line(READY)),
  );
  await awaitRepairFeature(`--endpoints=${c.clientUrl}`);
  await site.kvctl(c, 'put', 'greeting', 'to be damaged');
  await site.kvctl(c, 'put', 'greeting', 'x'.repeat(10_000));
  await site.kvctl(c, 'put', 'greeting', 'hello');
  const before = await site.members(a);
  await victim.end();
  const member = join(disk.path, 'c', 'member');
  const name = readdirSync(join(member, 'wal')).find((each) => each.endsWith('.wal')) ?? '';
  const segment = readFileSync(join(member, 'wal', name));
  segment.write('X', segment.indexOf('to be damaged'));
  writeFileSync(join(member, 'wal', name), segment);
  disk.leave(100 * 2 ** 20);

  const waiting = site.start(c, small);
  await vi.waitFor(() => {
    expect(waiting.stderr).toMatch(/the repair needs .* of free space.*member\/set-aside/);
  }, SETTINGS);
  expect(existsSync(join(member, 'set-aside'))).toBe(false);
  expect(await site.members(a)).toEqual(before);
  disk.empty();
  await waiting.line(READY);
  expect(await site.kvctl(c, 'get', 'greeting')).toContain('hello');
});
