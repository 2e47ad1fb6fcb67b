/**
 * Goal: a member decides from its outline what it would decide from all names, at a cost that does not depend on their number. Method: a seed
 * writes, loses and expires made-up files and restarts the member, and the full catalogue is the model.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { silentLogger } from '@kv/base';
import { newSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { afterAll, expect, it } from 'vitest';
import { MadeUpHistory, PagedTarget } from '../../test/made-up-history.js';
import { newFolder, removeFolders } from '../../test/memory-backup.js';
import { catalogueOf, recordingLogger } from '../../test/scenes.js';
import { allNotesOf, isWrittenFor, lastCheckOf } from '../encryption-state.js';
import { expiredFiles } from '../expired-files.js';
import { storedNamesOf } from '../file-name.js';
import type { BackupHistory } from '../history.js';
import { portionOf } from '../verification/portion.js';
import { lastVerificationOf } from '../verification/scheduler.js';
import { runListingJob } from './jobs.js';
import { Listing, type ListingParts } from './listing.js';
import { emptyOutline, tallyOf, type Outline } from './outline.js';
import { outlineFile, type OutlineStore } from './saved-outlines.js';

afterAll(removeFolders);

const open = (target: PagedTarget, more: Partial<ListingParts> = {}): Listing =>
  new Listing({ target, logger: silentLogger, signal: new AbortController().signal, ...more });

function memoryOutlines(): OutlineStore {
  let text = '[]';
  return {
    read: () => Promise.resolve(JSON.parse(text) as Outline[]),
    write: (outlines) => {
      text = JSON.stringify(outlines);
      return Promise.resolve();
    },
  };
}

async function rounds(listing: Listing, count: number, isLeader = true): Promise<void> {
  for (let n = 0; n < count; n++) {
    const [own] = await listing.refresh(listing.histories[0]);
    listing.pace(own, isLeader);
    await listing.running;
  }
}

function first(histories: readonly BackupHistory[]): BackupHistory {
  if (histories[0] === undefined) throw new Error('there is no history');
  return histories[0];
}

function newestOf({ files, reachesEnd, runs: [run] }: BackupHistory): object {
  return {
    compared: files.slice(-4),
    reachesEnd,
    run: run && [run.image.index, run.end.index, run.untilMs, isWrittenFor(run, undefined)],
  };
}

const recordsOf = (history: BackupHistory): unknown[] => [
  history.origin,
  // A log file and a full backup may share the first index. An outline keeps either, because a member needs only these two fields.
  history.files[0]?.index,
  history.files[0]?.cluster,
  history.lagNotes.at(-1),
  lastCheckOf(history),
  lastVerificationOf(history),
];

it.each(newSeeds(1, 3))('seed %i: the outline agrees with the catalogue', async (seed) => {
  const random = seededRandom(seed);
  const target = new PagedTarget();
  const made = new MadeUpHistory(target).days(14, 30);
  const parts = { outlines: memoryOutlines(), recentFiles: 10 };
  const model = async (): Promise<BackupHistory> => first((await catalogueOf(target)).histories);
  const remove = target.remove.bind(target);
  let listing = open(target, parts);
  for (let step = 0; step < 60; step++) {
    made.event(random);
    for (let n = random(20); n >= 0; n--) made.log();
    const action = random(8);
    if (action === 0) listing = open(target, parts);
    else if (action === 1) listing.changed(made.fullBackup(random(60)).replace(/\.age$/, ''));
    else if (action === 2) {
      target.files.delete([...target.files.keys()].at(-1 - random(80)) ?? '');
      listing.review(listing.histories[0]);
    } else if (action < 5) {
      const expiry = {
        keep: 12 + random(4),
        isDueByDate: random(4) === 0,
        written: made.fullBackup(),
      };
      const expired = new Set(
        expiredFiles(await model(), expiry, expiry.written).flatMap(storedNamesOf),
      );
      const staying = [...target.files.keys()].filter((name) => !expired.has(name));
      let left = random(3) === 0 ? random(30) : Infinity;
      target.remove = (name) => (left-- > 0 ? remove(name) : Promise.reject(new Error('killed')));
      await listing.expire(made.folder, expiry, () => Promise.resolve(0)).catch(() => undefined);
      expect(staying.filter((name) => !target.files.has(name))).toEqual([]);
      if (left < 0) listing = open(target, parts);
      else {
        const whole = await model();
        expect(target.files.size).toBe(staying.length);
        expect(recordsOf(first(await listing.refresh()))).toEqual(recordsOf(whole));
        expect(listing.total()).toEqual(tallyOf([...whole.files, ...allNotesOf(whole)]));
      }
    }
    const own = first(await listing.refresh(listing.histories[0]));
    expect(newestOf(own), `step ${step}`).toEqual(newestOf(await model()));
  }
});

it('rounds, a change of leader and a restart cost the same at any age, and only a thread lists everything', async () => {
  const costOf = async (days: number): Promise<object> => {
    const target = new PagedTarget();
    const made = new MadeUpHistory(target).days(days, 60);
    let jobs = 0;
    const parts: Partial<ListingParts> = {
      outlines: memoryOutlines(),
      runListingJob: async (job) => {
        const { listed } = target;
        const result = await runListingJob(target, job);
        [jobs, target.listed] = [jobs + 1, listed];
        return result;
      },
    };
    const listing = open(target, parts);
    for (let n = 0; n < 25; n++) {
      made.log();
      await rounds(listing, 1, false);
    }
    listing.review(listing.histories[0]);
    await rounds(listing, 2);
    const { files } = first(await open(target, parts).refresh());
    expect(jobs).toBe(1);
    return { requests: target.requests, listed: target.listed, held: files.length };
  };
  expect(await costOf(45)).toEqual(await costOf(15));
});

it('finds a new history at once, a loss in the newest run in twenty rounds, and an older one by the sweep', async () => {
  const target = new PagedTarget();
  new MadeUpHistory(target).days(30, 100);
  const lines: string[] = [];
  const listing = open(target, { logger: recordingLogger(lines) });
  await listing.refresh();
  const logs = [...target.files.keys()].filter((name) => name.endsWith('.log'));
  for (const at of [150, -80]) target.files.delete(logs.at(at) ?? '');
  new MadeUpHistory(target, 2).days(1, 8);
  await rounds(listing, 1);
  expect(listing.total(first(listing.histories))).toMatchObject({ files: 10, bytes: 30 });
  await rounds(listing, 20);
  expect([first(listing.histories).reachesEnd, lines]).toEqual([false, []]);
  await rounds(listing, 10);
  expect(lines).toEqual([expect.stringMatching(/^warn: older files .* between revision 400 /)]);
});

it('finds the file at which a history forks among the files that it has left out', async () => {
  const target = new PagedTarget();
  new MadeUpHistory(target).days(15, 60);
  const listing = open(target);
  const history = first(await listing.refresh());
  for (const to of [300, 1600]) {
    const found = await listing.findLast(history, { from: 0, to }, ({ index }) => index <= to);
    expect(found?.index).toBe(to);
  }
});

it('verifications read a bounded portion each, and together every file', async () => {
  const target = new PagedTarget();
  new MadeUpHistory(target).days(12, 40);
  const unread = new Set(target.files.keys());
  let from: number | undefined;
  for (let n = 0; n < 5; n++) {
    const portion = await portionOf(target, '00000001', Infinity, { from, seed: 23, files: 100 });
    if (portion === undefined) throw new Error('there is no history');
    const { history, includes } = portion;
    const read = [...history.files, ...history.notes].filter(includes);
    expect(read.length).toBeLessThan(100 + 3 * 41);
    expect([history.gaps(), history.runs[0]?.logs.filter(includes).length]).toEqual([[], 40]);
    for (const { name } of read) unread.delete(name);
    from = portion.next;
  }
  expect([...unread]).toEqual([]);
});

it('ignores saved outlines that are torn or describe another target', async () => {
  const dataDir = newFolder();
  mkdirSync(join(dataDir, 'member'));
  const store = outlineFile(dataDir, 'here');
  expect(await store.read()).toEqual([]);
  for (const folder of ['a long name', 'short']) await store.write([emptyOutline(folder)]);
  expect(await store.read()).toEqual([emptyOutline('short')]);
  expect(await outlineFile(dataDir, 'there').read()).toEqual([]);
  const path = join(dataDir, 'member', 'backup-outline');
  writeFileSync(path, readFileSync(path, 'utf8').replace('short', 'a lon'));
  expect(await store.read()).toEqual([]);
});

it.each([
  ['a loss', 14, true, true],
  ['an interrupted or overdue retention', 13, true, false],
  ['a first upload that failed', 14, false, false],
])('recognizes log files without their full backup as %s', async (_, keep, wasSeen, isLoss) => {
  const target = new PagedTarget();
  new MadeUpHistory(target).days(14, 30);
  const listing = open(target, { keep });
  if (wasSeen) await listing.refresh();
  target.files.delete([...target.files.keys()].find((name) => name.endsWith('.db')) ?? '');
  await rounds(listing, 21);
  expect(listing.lossIn(listing.histories[0]) !== undefined).toBe(isLoss);
});
