/**
 * Goal: a wrong wall clock expires no full backup, and a right one keeps the schedule. Method: a seed chooses clock jumps and restarts of
 * the writer, which to the backup are the same as leader changes.
 */
import { newSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { afterAll, afterEach, expect, it } from 'vitest';
import { HOUR_MS, removeFolders } from '../test/memory-backup.js';
import { catalogueOf, restore, Site, stopAll } from '../test/scenes.js';
import { MemoryTarget } from './testing/memory-target.js';

afterEach(stopAll);
afterAll(removeFolders);

const DAY_MS = 24 * HOUR_MS;
const settings = { keep: 1, fullIntervalMs: DAY_MS };

async function fullBackupsOf({ target }: Site): Promise<readonly string[]> {
  const { files } = await catalogueOf(target);
  return files.filter(({ kind }) => kind === 'db').map(({ name }) => name);
}

async function open(): Promise<Site> {
  const site = (await Site.open(new MemoryTarget())).startBackup(settings);
  await site.save('first');
  return site;
}

async function restart(site: Site, skewMs: number, downMs = 0): Promise<void> {
  await site.stopBackup();
  await site.memory.clock.pause(downMs);
  site.skewMs = skewMs;
  site.startBackup(settings);
}

const written = ({ lines }: Site): number =>
  lines.filter((line) => line.includes('wrote a full image')).length;

it('jumps of the clock of a running member cause no full backup', async () => {
  const site = await open();
  const before = await fullBackupsOf(site);
  for (const skewMs of [30 * DAY_MS, 0, -30 * DAY_MS, 0]) {
    site.skewMs = skewMs;
    await site.save('a', 'b');
  }
  expect(await fullBackupsOf(site)).toEqual(before);
});

it('a clock that is behind does not postpone the next full backup', async () => {
  const site = await open();
  const before = await fullBackupsOf(site);
  await restart(site, -30 * DAY_MS);
  await site.save('a');
  await site.memory.clock.pause(DAY_MS);
  await site.put('b');
  await site.until(() => written(site) === 2, 'the second full backup');
  await site.save('c');
  // The dates of the two contradict each other, so the older one stays.
  expect(await fullBackupsOf(site)).toEqual([...before, expect.stringMatching(/-20231203T.*db$/)]);
});

it('a member that never runs for a whole interval keeps one more full backup', async () => {
  const site = await open();
  for (let day = 1; day <= 4; day++) {
    await restart(site, 0, DAY_MS);
    await site.put('a');
    await site.until(() => written(site) === day + 1, 'the next full backup');
    await site.save('b');
    expect(await fullBackupsOf(site)).toHaveLength(2);
  }
  await site.memory.clock.pause(DAY_MS);
  await site.until(() => written(site) === 6, 'the last full backup');
  await site.save('c');
  expect(await fullBackupsOf(site)).toHaveLength(1);
});

it.each(newSeeds(2, 4))('seed %i: the first state stays restorable', async (seed) => {
  const random = seededRandom(seed);
  const site = await open();
  const setClock = async (skewMs: number): Promise<void> => {
    if (random(2) === 0) await restart(site, skewMs);
    else site.skewMs = skewMs;
    await site.save('a', 'b');
  };
  for (let step = 0; step < 6; step++) {
    await setClock((random(2) === 0 ? 1 : -1) * (1 + random(60)) * DAY_MS);
    await setClock(0);
    expect((await restore(site.target, { at: { revision: 2 } })).state).toBe('k0=first');
  }
});
