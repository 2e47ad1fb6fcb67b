/**
 * Promise: timely. Goal: a restore by time is exact or refused, whatever crashes and clocks do. Method: a seed chooses writes, pauses, crashes
 * and clock steps; a model knows the true time of each write.
 */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { removeFolders } from '../test/memory-backup.js';
import { INTERVAL_MS, nameAsReleased, restore, Site, stopAll } from '../test/scenes.js';
import { BackupError } from './errors.js';
import { MemoryTarget } from './testing/memory-target.js';

afterEach(stopAll);
afterAll(removeFolders);

/** A clock offset that is far in the future even for the machine that runs the test. */
const farAheadMs = 100 * 365 * 24 * 3_600_000;

const stateAt = async ({ target }: Site, timeMs: number): Promise<string> =>
  (await restore(target, { at: { timeMs } })).state;

async function open(): Promise<Site> {
  const site = (await Site.open(new MemoryTarget())).startBackup();
  await site.save('first');
  return site;
}

/** Returns a time after a write that the member had not backed up when it crashed. */
async function crashAfterWrite(site: Site): Promise<number> {
  await site.stopBackup();
  await site.put('acknowledged');
  await site.wait(3000);
  const timeMs = site.nowMs;
  await site.wait(3000);
  await site.memory.crash();
  await site.startBackup().save('later');
  return timeMs;
}

describe.each(['this release', 'release 0.2.0'])('in files of %s', (release) => {
  const finish = async (site: Site): Promise<void> => {
    await site.wait(INTERVAL_MS);
    await site.stopBackup();
    if (release !== 'this release') nameAsReleased(site.target);
  };

  it('a time is refused if a crash has lost the dates of earlier writes', async () => {
    const site = await open();
    const timeMs = await crashAfterWrite(site);
    const afterMs = site.nowMs + 1000;
    await finish(site);
    await expect(stateAt(site, timeMs)).rejects.toThrow(
      /cannot tell to a second.*revision 2 as of/,
    );
    expect(await stateAt(site, afterMs)).toBe('k0=later');
  });

  it('a time between two writes of a quiet cluster is restored', async () => {
    const site = await open();
    await site.wait(10_000);
    const timeMs = site.nowMs;
    await site.wait(10_000);
    await site.save('second');
    await finish(site);
    expect(await stateAt(site, timeMs)).toBe('k0=first');
  });
});

it('one start with a clock that is far ahead costs only the times of that start', async () => {
  const site = await open();
  await site.stopBackup();
  site.skewMs = farAheadMs;
  await site.startBackup().save('misdated');
  const duringMs = site.nowMs + 2000;
  await site.wait(4000);
  await site.stopBackup();
  site.skewMs = 0;
  await site.startBackup().save('later');
  const laterMs = site.nowMs + 1000;
  await site.wait(INTERVAL_MS);
  await site.save('last');
  await expect(stateAt(site, duringMs)).rejects.toThrow('cannot tell to a second');
  expect(await stateAt(site, laterMs)).toBe('k0=later');
});

it.each(['covered by a mark', 'lost in a crash'])(
  'offers no revision for a time that is %s if the clock was set back later',
  async (kind) => {
    const site = await open();
    await site.wait(INTERVAL_MS);
    if (kind === 'lost in a crash') await site.stopBackup();
    await site.wait(3000);
    const timeMs = site.nowMs;
    await site.wait(3000);
    site.skewMs = -3_600_000;
    if (kind === 'lost in a crash') site.startBackup();
    await site.put('mistake');
    await site.wait(2000);
    await site.put('after the mistake');
    await site.wait(2000);
    site.skewMs = 0;
    await site.save('last');
    const refusal = stateAt(site, timeMs);
    await expect(refusal).rejects.toThrow('a clock was set back');
    await expect(refusal).rejects.not.toThrow(/revision \d/);
  },
);

/** A crash can leave a gap in the log. A full backup follows each gap, and after several the oldest expires. */
const rightRefusals = /cannot tell|was never backed up|is not in the backup/;

it.each(fixedThenNewSeeds(1, 4))('seed %i: exact or refused', async (seed) => {
  const random = seededRandom(seed);
  const site = await open();
  const writes = [{ timeMs: -Infinity, state: 'k0=first' }];
  const startMs = site.nowMs;
  const write = async (): Promise<void> => {
    await site.put(`v${writes.length}`);
    writes.push({ timeMs: site.nowMs, state: `k0=v${writes.length}` });
    await site.wait(random(2500));
  };
  for (let step = 0; step < 30; step++) {
    const fault = random(10);
    if (fault === 0) {
      await site.stopBackup();
      await write();
      await site.memory.crash();
      site.startBackup();
    } else if (fault === 1) {
      // A wrong clock can only be noticed if there are time marks from the correct clock before and after the wrong
      // ones. After a small jump ahead, that takes until the correct clock has passed the wrong dates.
      await site.wait(INTERVAL_MS);
      const skewMs = [farAheadMs, 8000, -8000][random(3)] ?? 0;
      site.skewMs = skewMs;
      await write();
      await write();
      site.skewMs = 0;
      await site.wait(INTERVAL_MS + (skewMs === 8000 ? skewMs : 0));
    } else await write();
  }
  await site.wait(3 * INTERVAL_MS);
  let restored = 0;
  const times = 60;
  for (let n = 0; n < times; n++) {
    const timeMs = startMs + random(site.nowMs - startMs - INTERVAL_MS);
    const oldest = writes.findLastIndex((each) => each.timeMs < timeMs - 1000);
    const allowed = writes.slice(oldest).filter((each) => each.timeMs <= timeMs);
    const state = await stateAt(site, timeMs).catch((error: unknown) => {
      if (error instanceof BackupError && rightRefusals.test(error.message)) return undefined;
      throw error;
    });
    if (state === undefined) continue;
    restored += 1;
    expect(allowed.map((each) => each.state)).toContain(state);
  }
  // A new seed may draw so many faults that most times are rightly refused.
  if (seed === 1) expect(restored).toBeGreaterThan(times / 4);
});

describe('in the backup of a follower', () => {
  async function openFollower(settings: Parameters<Site['startBackup']>[0] = {}) {
    const site = await Site.open(new MemoryTarget());
    const lag: { sinceMs: number | undefined } = { sinceMs: undefined };
    const source = { ...site.memory.member.backupSource(), laggingSinceMs: () => lag.sinceMs };
    const start = (): Site => site.startBackup(settings, { source });
    await start().save('first');
    await site.wait(INTERVAL_MS);
    return { site, lag, start };
  }

  it('the times of a lag are refused while it lasts, after a crash, and after its end', async () => {
    const { site, lag, start } = await openFollower();
    const beforeMs = site.nowMs - 1000;
    lag.sinceMs = site.nowMs;
    await site.save('late');
    const duringMs = site.nowMs;
    await site.wait(INTERVAL_MS);
    await expect(stateAt(site, duringMs)).rejects.toThrow(/the follower .* lagged from \S+ on/);
    expect((await restore(site.target)).state).toBe('k0=late');
    await site.stopBackup();
    lag.sinceMs = undefined;
    await start().save('current');
    const afterMs = site.nowMs;
    await site.wait(INTERVAL_MS);
    await expect(stateAt(site, duringMs)).rejects.toThrow(/lagged from \S+ to /);
    expect(await stateAt(site, beforeMs)).toBe('k0=first');
    expect(await stateAt(site, afterMs)).toBe('k0=current');
  });

  it('the notes of past lags expire, but not that of a lag in which the oldest full backup was made', async () => {
    const { site, lag } = await openFollower({ keep: 1, fullIntervalMs: 2 * INTERVAL_MS });
    for (const isLagging of [true, false, true]) {
      lag.sinceMs = isLagging ? site.nowMs : undefined;
      await site.save('changed');
    }
    const notes = (): readonly string[] =>
      [...site.target.files.keys()].flatMap((name) => /\.(lagging|current)$/.exec(name)?.[1] ?? []);
    await site.save('a', 'b');
    await site.until(() => notes().length === 1, 'the notes have expired');
    expect(notes()).toEqual(['lagging']);
    const timeMs = site.nowMs;
    await site.wait(INTERVAL_MS);
    await expect(stateAt(site, timeMs)).rejects.toThrow('lagged');
  });
});
