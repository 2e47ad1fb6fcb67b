/**
 * Promises: separate, restorable. Goal: stores with equal flags never hide, extend or expire each other's backup, and a
 * restore either gives the requested state or reports why it cannot. Method: in-memory members share one backup
 * target, whose files the test damages.
 */
import { MemoryCluster } from '@kv/member/testing';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { backUp, removeFolders, until } from '../test/memory-backup.js';
import {
  catalogueOf,
  fileOf,
  INTERVAL_MS,
  memoryLineage,
  nameAsReleased,
  problemsOf,
  recordingLogger,
  restore,
  Site,
  stopAll,
} from '../test/scenes.js';
import { deleteHistory } from './delete-history.js';
import { MemoryTarget } from './testing/memory-target.js';

afterEach(stopAll);
afterAll(removeFolders);

const hourMs = 3_600_000;

/** Creates a backup of the revisions 2, 3 and 4 that no member is writing any more. */
async function backedUp(): Promise<Site> {
  const site = (await Site.open(new MemoryTarget())).startBackup();
  await site.save('a', 'b', 'c');
  await site.stopBackup();
  return site;
}

describe('a store that does not descend from the backup', () => {
  it('neither expires nor hides it, and warns', async () => {
    const { target, history } = await backedUp();
    const before = [...target.files.keys()];
    const empty = await Site.open(target, hourMs);
    await empty.startBackup({ keep: 1, fullIntervalMs: INTERVAL_MS }).save('x', 'y', 'z', 'w');
    expect([...target.files.keys()]).toEqual(expect.arrayContaining(before));
    expect(empty.lines.filter((line) => line.startsWith('warn'))).toEqual([
      expect.stringMatching(`other histories.*${history}`),
    ]);
    await expect(restore(target)).rejects.toThrow(
      new RegExp(`ambiguous.*\n  ${history}: revisions 1 to 4 .*\n  ${empty.history}: `),
    );
    expect((await restore(target, { history })).state).toBe('k0=c');
  });

  it('runs beside it, and each expires only its own files', async () => {
    const target = new MemoryTarget();
    const settings = { keep: 1, fullIntervalMs: INTERVAL_MS };
    const sites = [await Site.open(target), await Site.open(target, 7)];
    for (const site of sites) site.startBackup(settings);
    for (let n = 0; n < 5; n++) {
      for (const [which, site] of sites.entries()) await site.save(`${which}-${n}`);
    }
    for (const [which, { history }] of sites.entries()) {
      expect((await restore(target, { history })).state).toBe(`k0=${which}-4`);
      await expect(restore(target, { history, at: { revision: 2 } })).rejects.toThrow('is not in');
    }
    expect((await catalogueOf(target)).histories).toHaveLength(2);
  });

  it('is not taken for it when both logs end with the empty entry of an election', async () => {
    const target = new MemoryTarget();
    const first = (await Site.open(target)).startBackup();
    await first.save('a');
    await first.stopBackup();
    const second = await Site.open(target, hourMs);
    await second.put('x');
    // Rename the files to have the same index and term but no checksum, which is how the legacy layout names an empty
    // entry.
    for (const [name, content] of [...target.files]) {
      target.files.delete(name);
      target.files.set(name.replace(/-[\da-f]{8}-2-/, '-00000000-2-'), content);
    }
    await second.startBackup().save();
    expect(second.history).not.toBe(first.history);
  });
});

describe('a revision that two histories have', () => {
  it('is ambiguous after the fork, and the same state before it', async () => {
    const old = await backedUp();
    const { target } = old;
    const { history, index, term, revision } = await restore(target, { at: { revision: 2 } });
    const restored = await Site.open(target, hourMs);
    await restored.put('a');
    const parent = { history, index, term, revision };
    restored.lineage = memoryLineage({ entries: [], fork: { cause: 'restore', parent } });
    await restored.startBackup().save('x', 'y', 'z');

    expect(await restore(target, { at: { revision: 2 } })).toMatchObject({ history, index });
    await expect(restore(target, { at: { revision: 3 } })).rejects.toThrow(
      `began with a restore; forked from ${history} at revision 2`,
    );
    expect((await restore(target, { history, at: { revision: 3 } })).state).toBe('k0=b');
    expect((await restore(target, { at: { revision: 5 } })).state).toBe('k0=z');
    expect((await restore(target, { at: { timeMs: old.nowMs - 200 } })).history).toBe(history);
  });

  it('stays ambiguous when one of them has lost it', async () => {
    const { target } = await backedUp();
    const lost = await fileOf(target, 'log', 3);
    await (await Site.open(target, hourMs)).startBackup().save('x', 'y', 'z');
    target.files.delete(lost);
    await expect(restore(target, { at: { revision: 3 } })).rejects.toThrow('ambiguous');
  });
});

describe('a fork', () => {
  it('by --force-new-cluster begins a history that includes the old one', async () => {
    const site = await backedUp();
    const old = site.history;
    await site.memory.restart();
    await site.startBackup({}, { isForced: true }).save('d');
    expect(await restore(site.target)).toMatchObject({ history: site.history, state: 'k0=d' });
    const [, forked] = (await catalogueOf(site.target)).histories;
    expect(forked?.origin).toMatchObject({ cause: 'force-new-cluster', parent: { id: old } });

    await site.stopBackup();
    await site.memory.restart();
    await site.startBackup().save('e');
    expect(site.history).toBe(forked?.id);

    // The members of the former cluster may still return and continue the old backup history. The cluster that was
    // started with `--force-new-cluster` must not write to that history, even after its own is deleted.
    if (forked !== undefined) await deleteHistory(site.target, forked);
    await site.save('f');
    expect(site.history).not.toBe(old);
  });

  it('by a disk that was rolled back records the last state in common', async () => {
    const { target, history } = await backedUp();
    const rolledBack = await Site.open(target);
    await rolledBack.put('other');
    await rolledBack.startBackup().save();
    const forked = (await catalogueOf(target)).histories.find(({ id }) => id !== history);
    expect(forked?.origin).toMatchObject({
      cause: 'log',
      parent: { id: history, at: { revision: 1 } },
    });
    await expect(restore(target)).rejects.toThrow('ambiguous');
  });

  it('by two copies of one disk that continue the history at once is never restored as a mixture', async () => {
    const one = (await Site.open(new MemoryTarget())).startBackup();
    await one.save();
    const { history } = one;
    const two = await Site.open(new MemoryTarget());
    for (const [name, content] of one.target.files) two.target.files.set(name, content);
    await one.save('one');
    await two.startBackup().save('two', 'two again');
    await two.stopBackup();
    for (const [name, content] of two.target.files) one.target.files.set(name, content);
    await expect(restore(one.target, { history })).rejects.toThrow('two clusters wrote different');

    await one.save('one again');
    expect(one.history).not.toBe(history);
    expect((await restore(one.target, { history: one.history })).state).toBe('k0=one again');
    const other = await fileOf(two.target, 'log', 2);
    one.target.files.delete(other);
    await expect(restore(one.target, { history })).rejects.toThrow('does not continue');
  });

  it('follows a restore verification that finds other data', async () => {
    const site = await backedUp();
    const old = site.history;
    const tryOut = () => Promise.resolve({ hash: 1, compactRevision: -1, problems: [] });
    site.startBackup({ verifyIntervalMs: 24 * hourMs }, { tryOut });
    await site.put('d');
    await site.until(() => site.backup.status().error.includes('with hash 1'), 'it is reported');
    await site.put('e');
    await site.until(() => ![old, ''].includes(site.history), 'a new history');
    await expect(restore(site.target)).rejects.toThrow('after a failed restore verification');
  });

  it('is not needed when the member remembers the history that its log no longer reaches', async () => {
    const site = await backedUp();
    const { history, target } = site;
    for (let n = 0; n < 60; n++) await site.put('unsaved');
    await site.memory.restart();
    for (let n = 0; n < 60; n++) await site.put('unsaved');
    await site.startBackup().save('d');
    expect(await restore(target)).toMatchObject({ history, state: 'k0=d' });
    expect((await catalogueOf(target)).histories[0]?.gaps()).toMatchObject([{ isLoss: false }]);
    expect(await problemsOf(target)).toEqual([]);
  });
});

describe('a file that is missing or damaged', () => {
  it.each([3, 4])('in the log of revision %i is named as a gap', async (revision) => {
    const { target } = await backedUp();
    target.files.delete(await fileOf(target, 'log', revision));
    const gap = `there is a gap in the log after revision ${revision - 1}`;
    expect(await problemsOf(target)).toEqual([expect.stringContaining(gap)]);
    const message = await restore(target).then(String, (error: unknown) => String(error));
    expect(message).toContain(gap);
    const index = Number(/--at entry:(\d+)/.exec(message)?.[1]);
    expect((await restore(target, { at: { index } })).revision).toBe(revision - 1);
    const catalogue = await catalogueOf(target);
    expect(() => catalogue.find()).toThrow(gap);
  });

  it('is not assumed where a file merely cannot be read', async () => {
    const { target } = await backedUp();
    target.read = () => {
      throw new Error('permission denied');
    };
    await expect(problemsOf(target)).rejects.toThrow('permission denied');
  });

  it('is made up for by the leader with a full backup', async () => {
    const site = await backedUp();
    site.target.files.delete(await fileOf(site.target, 'log', 3));
    await site.startBackup().save('d');
    expect((await restore(site.target)).state).toBe('k0=d');
    expect(await problemsOf(site.target)).toEqual([expect.stringContaining('gap in the log')]);
  });

  it('is bypassed if it is the newest full backup, and an older one and the log are good', async () => {
    const site = (await Site.open(new MemoryTarget())).startBackup({ fullIntervalMs: 5000 });
    await site.save('a', 'b', 'c', 'd');
    await site.stopBackup();
    const { runs } = await catalogueOf(site.target);
    const newest = runs[0]?.image.name ?? '';
    expect(runs.length).toBeGreaterThan(1);
    site.target.flipBit(newest, 99_999);
    expect(await restore(site.target)).toMatchObject({
      state: 'k0=d',
      bypassed: [`${newest} is damaged: its SHA-256 does not match`],
    });
    for (const { image } of runs.slice(1)) site.target.flipBit(image.name, 99_999);
    await expect(restore(site.target)).rejects.toThrow('there is no usable full backup');
  });

  it('after an interrupted deletion never passes for an older state', async () => {
    const { target } = await backedUp();
    const remove = target.remove.bind(target);
    for (let steps = 0; target.files.size > 0; steps++) {
      let isDone = false;
      target.remove = async (name) => {
        if (isDone) throw new Error('interrupted');
        isDone = true;
        await remove(name);
      };
      const [history] = (await catalogueOf(target)).histories;
      if (history !== undefined) await deleteHistory(target, history).catch(() => undefined);
      await expect(restore(target), `after ${steps} steps`).rejects.toThrow(/no (usable|backup)/);
    }
  });
});

describe('the files of release 0.2.0', () => {
  it('are a history of their own, which the upgraded cluster includes and never expires', async () => {
    const site = await backedUp();
    const { target } = site;
    nameAsReleased(target);
    const before = [...target.files.keys()];
    await site.startBackup({ keep: 1, fullIntervalMs: INTERVAL_MS }).save('d', 'e', 'f');
    expect([...target.files.keys()]).toEqual(expect.arrayContaining(before));
    expect(await restore(target)).toMatchObject({ history: site.history, state: 'k0=f' });
    const old = await restore(target, { at: { revision: 3 } });
    expect(`${old.history} ${old.state}`).toMatch(/^legacy-\w+ k0=b$/);
  });

  it('are named when the newer history has lost its full backup', async () => {
    const site = await backedUp();
    const { target } = site;
    nameAsReleased(target);
    await site.startBackup().save('d');
    await site.stopBackup();
    const isNewImage = (name: string): boolean =>
      name.includes(site.history) && name.endsWith('.db');
    for (const name of [...target.files.keys()].filter(isNewImage)) target.files.delete(name);
    await expect(restore(target)).rejects.toThrow(
      /you can restore from these instead:\n {2}legacy-.*revisions \d+ to 4/,
    );
  });

  it('do not make a new history each time the leadership returns to this release', async () => {
    const site = await backedUp();
    const { target, history } = site;
    // A leader with the legacy layout does not recognize the backup history's folder, and writes into a folder of its own.
    const own = new Map(target.files);
    await site.startBackup().save('d');
    await site.stopBackup();
    nameAsReleased(target);
    for (const [name, content] of own) target.files.set(name, content);
    await site.startBackup().save('e', 'f');
    expect(await restore(target)).toMatchObject({ history, state: 'k0=f' });
    expect((await restore(target, { at: { revision: 3 } })).state).toBe('k0=b');
    expect((await catalogueOf(target)).histories).toHaveLength(2);
    expect(site.lines.join()).toContain('this cluster continues them');
  });

  it('are told apart where the revision falls', async () => {
    const { target } = await backedUp();
    const empty = (await Site.open(target, hourMs)).startBackup();
    await empty.save();
    await empty.stopBackup();
    nameAsReleased(target);
    await expect(restore(target)).rejects.toThrow('ambiguous');
  });
});

describe('a backup that stops advancing', () => {
  it('is reported by followers whose leader writes none', async () => {
    const cluster = await MemoryCluster.open(3);
    const target = new MemoryTarget();
    const lines: string[] = [];
    const leader = await cluster.leader();
    const [follower = leader] = cluster.others(leader);
    const watcher = backUp(
      follower,
      target,
      cluster.clock,
      { intervalMs: INTERVAL_MS },
      recordingLogger(lines),
    );
    await until(cluster.clock, () => watcher.status().error !== '', 'it is reported');
    expect(watcher.status().error).toMatch(/older than --backup-interval.*not etcd/);

    const writer = backUp(leader, target, cluster.clock, { intervalMs: INTERVAL_MS });
    await until(cluster.clock, () => watcher.status().error === '', 'it is up to date');
    const endMs = cluster.clock.wallMs() + 5 * INTERVAL_MS;
    await until(cluster.clock, () => cluster.clock.wallMs() > endMs, 'time passes');
    expect(lines.map((line) => line.split(' {')[0])).toEqual([
      'warn: the backup is older than --backup-interval',
      'info: the backup is up to date again',
    ]);
    const closing = Promise.all([watcher.close(), writer.close()]);
    await cluster.clock.settle();
    await closing;
    await cluster.stop();
  });

  it('is reported by a leader whose target hangs', async () => {
    const site = (await Site.open(new MemoryTarget())).startBackup();
    await site.save('a');
    let release = (): void => undefined;
    const hang = new Promise<void>((resolve) => (release = resolve));
    site.target.obstacle = () => hang;
    await site.until(() => site.backup.status().error.includes('target is slow'), 'it is reported');
    release();
    await site.until(() => site.backup.status().error === '', 'it is up to date');
  });
});

it('reports the loss of the only full backup, until it is put back', async () => {
  const site = (await Site.open(new MemoryTarget())).startBackup({
    keep: 2,
    fullIntervalMs: hourMs,
  });
  const { target, memory, backup, lines } = site;
  await site.save('a', 'b', 'c');
  const lost = [...target.files].filter(([name]) => name.endsWith('.db'));
  for (const [name] of lost) target.files.delete(name);
  await until(memory.clock, () => backup.status().loss !== undefined, 'a loss');
  await memory.clock.advance(25 * INTERVAL_MS);
  expect(backup.status().loss).toContain('nothing before revision 4');
  expect(lines.filter((line) => line.startsWith('warn'))).toEqual([
    expect.stringMatching(/older files of the backup are missing.*a full backup is missing/),
  ]);
  for (const [name, content] of lost) target.files.set(name, content);
  await until(memory.clock, () => backup.status().loss === undefined, 'no loss');
});
