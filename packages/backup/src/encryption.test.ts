/**
 * Goal: an encrypted backup restores like a plain one, reveals no data, and notices every change to its files. Method: members in memory on
 * a fake clock, whose files the tests then read and change.
 * Promise: secret
 */
import { newKeyPair, parseIdentities } from '@kv/age';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { fakeClockRecipients, removeFolders } from '../test/memory-backup.js';
import {
  catalogueOf,
  fileOf,
  INTERVAL_MS,
  memoryLineage,
  problemsOf,
  restore,
  Site,
  stopAll,
} from '../test/scenes.js';
import { checkHistory } from './check-files.js';
import { deleteHistory } from './delete-history.js';
import { withIdentities } from './encrypted-files.js';
import type { BackupHistory } from './history.js';
import type { BackupTarget } from './target/target.js';
import { MemoryTarget } from './testing/memory-target.js';
import { recordVerification } from './verification/record.js';

const SECRET = 'planted-secret-';
const [ann, bob] = [await newKeyPair(), await newKeyPair()];
const forAnn = { recipients: await fakeClockRecipients(ann.recipient) };
const forBob = { recipients: await fakeClockRecipients(bob.recipient) };

afterEach(stopAll);
afterAll(removeFolders);

async function unlocked(target: BackupTarget, ...pairs: readonly { identity: string }[]) {
  const text = pairs.map(({ identity }) => identity).join('\n');
  return withIdentities(target, await parseIdentities(new Map([['keys', text]])));
}

async function historyOf(target: BackupTarget): Promise<BackupHistory> {
  const [history] = (await catalogueOf(target)).histories;
  if (history === undefined) throw new Error('there is no history');
  return history;
}

const namesOf = ({ files }: MemoryTarget, pattern: RegExp): readonly string[] =>
  [...files.keys()].filter((name) => pattern.test(name));

const digestOf = (target: MemoryTarget, name: string): string =>
  namesOf(target, /\.digest$/).find((each) => each.startsWith(name)) ?? '';

/** Also waits for the retention and the round that follow the last of them. */
async function untilFullBackups(site: Site, count: number): Promise<void> {
  const written = (): number => site.lines.filter((line) => line.includes('wrote a full')).length;
  await site.until(() => written() >= count, 'a full backup is written');
  await site.wait(INTERVAL_MS);
}

describe('a backup of revisions 1 to 4', () => {
  const original = new MemoryTarget();
  const sibling = new MemoryTarget();
  let secondMs = 0;
  const copy = (): MemoryTarget => {
    const target = new MemoryTarget();
    for (const [name, bytes] of original.files) target.files.set(name, Buffer.from(bytes));
    return target;
  };

  beforeAll(async () => {
    const site = (await Site.open(original)).startBackup({}, forAnn);
    await site.save(`${SECRET}2`);
    await site.wait(INTERVAL_MS);
    secondMs = site.nowMs - 1500;
    await site.save(`${SECRET}3`, `${SECRET}4`);
    await site.wait(INTERVAL_MS);
    await (await Site.open(sibling, 5)).startBackup({}, forAnn).synced();
    await stopAll();
  });

  it('has only age files and files without contents, and the secret is in none', () => {
    expect(namesOf(original, /\.age$/).length).toBeGreaterThanOrEqual(4);
    for (const [name, bytes] of original.files) {
      expect(bytes.includes(SECRET), name).toBe(false);
      if (name.endsWith('.age')) expect(bytes.toString('latin1', 0, 18)).toBe('age-encryption.org');
      else expect(bytes.length, name).toBe(32);
    }
  });

  it('restores the newest state, a revision and a time with its key', async () => {
    const target = await unlocked(original, bob, ann);
    expect(await restore(target)).toMatchObject({ state: `k0=${SECRET}4`, wasEncrypted: true });
    expect((await restore(target, { at: { revision: 3 } })).state).toBe(`k0=${SECRET}3`);
    expect((await restore(target, { at: { timeMs: secondMs } })).state).toBe(`k0=${SECRET}2`);
  });

  it('is intact without a key, but restores neither without one nor with a wrong one', async () => {
    expect(await problemsOf(original)).toEqual([]);
    await expect(restore(original)).rejects.toThrow('is encrypted, and no identity was given');
    const wrong = await unlocked(original, bob);
    expect(await problemsOf(wrong)).toEqual([]);
    await expect(restore(wrong)).rejects.toThrow(
      `none of the given identities, but for the recipients with the id ${forAnn.recipients.id}`,
    );
  });

  const move = ({ files }: MemoryTarget, from: string, to: string): void => {
    files.set(to, files.get(from) ?? Buffer.of());
    files.delete(from);
  };
  const swap = (target: MemoryTarget, a: string, b: string): void => {
    move(target, a, 'aside');
    move(target, b, a);
    move(target, 'aside', b);
  };
  type Names = Readonly<Record<'db' | 'second' | 'third' | 'last', string>>;

  it.each<[string, RegExp, (target: MemoryTarget, names: Names) => unknown]>([
    [
      'a changed full backup',
      /db\.age is damaged/,
      (target, { db }) => {
        target.flipBit(db, 8 * 5000);
      },
    ],
    [
      'a changed log file',
      /log\.age is damaged/,
      (target, { third }) => {
        target.flipBit(third, 8 * (target.files.get(third)?.length ?? 0) - 1);
      },
    ],
    [
      'a changed recipient in a header',
      /log\.age is damaged/,
      (target, { third }) => {
        target.flipBit(third, 8 * 40);
      },
    ],
    [
      'a truncated file',
      /db\.age is damaged/,
      ({ files }, { db }) => files.set(db, files.get(db)?.subarray(0, 4000) ?? Buffer.of()),
    ],
    [
      'exchanged log files',
      /is damaged: it was written as/,
      (target, { second, third }) => {
        swap(target, second, third);
      },
    ],
    [
      'log files that were reordered with their digests',
      /is damaged: it was written as/,
      (target, { second, third }) => {
        const [ofSecond, ofThird] = [digestOf(target, second), digestOf(target, third)];
        swap(target, second, third);
        move(target, ofSecond, ofSecond.replace(second, third));
        move(target, ofThird, ofThird.replace(third, second));
      },
    ],
    [
      'the full backup of another cluster, with its digest',
      /db\.age is damaged: it was written as/,
      (target, { db }) => {
        const [other = ''] = namesOf(sibling, /\.db\.age$/);
        move(target, digestOf(target, db), digestOf(sibling, other).replace(other, db));
        target.files.set(db, sibling.files.get(other) ?? Buffer.of());
      },
    ],
    [
      'a changed digest',
      /does not match its digest file/,
      (target, { third }) => {
        const digest = digestOf(target, third);
        move(target, digest, digest.replace(/[\da-f]{64}/, '0'.repeat(64)));
      },
    ],
    ['a missing full backup', /no usable full backup/, ({ files }, { db }) => files.delete(db)],
    ['a missing log file', /gap in the log/, ({ files }, { third }) => files.delete(third)],
    [
      'a missing digest file',
      /gap in the log/,
      (target, { third }) => target.files.delete(digestOf(target, third)),
    ],
    [
      'a missing last log file, with its digest',
      /gap in the log/,
      (target, { last }) => [digestOf(target, last), last].map((name) => target.files.delete(name)),
    ],
    [
      'a missing last log file, with the idle files',
      /gap in the log/,
      (target, { last }) =>
        [...namesOf(target, /\.idle$/), last].map((name) => target.files.delete(name)),
    ],
  ])('notices %s, with a key and without', async (_, message, tamper) => {
    const target = copy();
    const logOf = (revision: number): Promise<string> => fileOf(target, 'log', revision);
    const db = await fileOf(target, 'db', 1);
    tamper(target, { db, second: await logOf(2), third: await logOf(3), last: await logOf(4) });
    const keyed = await unlocked(target, ann);
    expect((await problemsOf(target)).join()).toMatch(message);
    expect((await problemsOf(keyed)).join()).toMatch(message);
    await expect(restore(keyed)).rejects.toMatchObject({
      code: 'damaged',
      message: expect.stringMatching(message) as unknown,
    });
  });

  it('reports a changed digest file, which does not prevent a restore', async () => {
    const target = copy();
    const digest = digestOf(target, await fileOf(target, 'db', 1));
    target.flipBit(digest, 0);
    expect(await problemsOf(target)).toEqual([`${digest} is damaged: its SHA-256 does not match`]);
    expect((await restore(await unlocked(target, ann))).revision).toBe(4);
  });

  it('is deleted completely without a key, with a file whose digest was never written', async () => {
    const target = copy();
    target.files.delete(digestOf(target, await fileOf(target, 'log', 4)));
    await deleteHistory(target, await historyOf(target));
    expect([...target.files.keys()]).toEqual([]);
  });
});

it('continues after a leader that stopped between a file and its digest, and expires that file', async () => {
  const target = new MemoryTarget();
  const site = (await Site.open(target)).startBackup({}, forAnn);
  await site.save('a');
  const write = target.write.bind(target);
  target.write = (name, ...rest) =>
    name.endsWith('.digest') ? Promise.reject(new Error('crash')) : write(name, ...rest);
  await site.put('b');
  await site.until(() => site.backup.status().error.includes('crash'), 'the digest fails');
  await site.stopBackup();
  target.write = write;
  const unfinished = async () =>
    (await historyOf(target)).encryptionNotes.filter(({ kind }) => kind === 'unfinished');
  expect(await unfinished()).not.toEqual([]);
  expect(await problemsOf(target)).toEqual([]);

  site.startBackup({ keep: 1, fullIntervalMs: 2 * INTERVAL_MS }, forAnn);
  for (const count of [2, 3, 4]) {
    await site.save(`c${count}`);
    await untilFullBackups(site, count);
  }
  await site.stopBackup();
  expect(await unfinished()).toEqual([]);
  expect(namesOf(target, /\.db\.age$/)).toHaveLength(1);
  expect(namesOf(target, /\.digest$/)).toHaveLength(namesOf(target, /\.age$/).length);
  expect(await problemsOf(target)).toEqual([]);
  expect((await restore(await unlocked(target, ann))).state).toBe('k0=c4');
});

it('begins a new full backup when the recipients change, and only then', async () => {
  const target = new MemoryTarget();
  const site = (await Site.open(target)).startBackup();
  await site.save('plain');
  for (const [n, parts] of [forAnn, forAnn, forBob].entries()) {
    await site.stopBackup();
    await site.put(`before ${n}`);
    await site.startBackup({}, parts).save(`after ${n}`);
    await untilFullBackups(site, n < 2 ? 2 : 3);
  }
  const history = await historyOf(target);
  const fullBackups = history.files.filter(({ kind }) => kind === 'db');
  expect(fullBackups.map(({ encryption }) => encryption?.recipients)).toEqual([
    undefined,
    forAnn.recipients.id,
    forBob.recipients.id,
  ]);
  expect(site.backup.status().encryption).toEqual({
    recipients: forBob.recipients.id,
    isInUse: true,
    plainFiles: namesOf(target, /\.(db|log)$/).length,
    check: null,
  });
  const ofBob = await unlocked(target, bob);
  expect((await restore(ofBob)).state).toBe('k0=after 2');
  expect((await restore(target, { at: { revision: 2 } })).state).toBe('k0=plain');
  await expect(restore(ofBob, { at: { revision: 6 } })).rejects.toThrow(forAnn.recipients.id);
  expect((await restore(await unlocked(target, ann), { at: { revision: 6 } })).state).toBe(
    'k0=after 1',
  );
  const forOthers = history.files.filter(
    ({ encryption }) => encryption?.recipients === forAnn.recipients.id,
  );
  expect(await checkHistory(ofBob, history)).toMatchObject({
    problems: [],
    unopened: forOthers.map(({ name }) => name),
  });
});

describe('a leader without recipients', () => {
  const untilRefused = (site: Site): Promise<void> =>
    site.until(() => site.backup.status().error.includes('writes no plain text'), 'it refuses');

  it('writes nothing to an encrypted backup, unless it is allowed to', async () => {
    const target = new MemoryTarget();
    const site = (await Site.open(target)).startBackup({}, forAnn);
    await site.save('a');
    await site.stopBackup();
    const before = [...target.files.keys()];
    await site.startBackup().put('b');
    await untilRefused(site);
    await site.wait(3 * INTERVAL_MS);
    await site.stopBackup();
    expect([...target.files.keys()]).toEqual(before);

    await site.startBackup({ allowsPlaintext: true }).synced();
    await untilFullBackups(site, 2);
    expect((await restore(target)).state).toBe('k0=b');
  });

  it('writes nothing to an empty target if its data was restored from an encrypted backup', async () => {
    const site = await Site.open(new MemoryTarget());
    const parent = {
      history: '0000002a',
      index: 9,
      term: 2,
      revision: 4,
      wasEncrypted: true,
    } as const;
    site.lineage = memoryLineage({ entries: [], fork: { cause: 'restore', parent } });
    await untilRefused(site.startBackup());
    expect(site.target.files.size).toBe(0);
  });
});

it('keeps the check of the digests apart from a restore verification', async () => {
  const target = new MemoryTarget();
  const site = await Site.open(target);
  const settings = { verifyIntervalMs: 2 * INTERVAL_MS };
  await site.startBackup(settings, forAnn).save('a');
  const status = () => site.backup.status();
  await site.until(() => status().encryption?.check?.revision === '2', 'the files are checked');
  expect(status().trial).toBe(null);

  await recordVerification(target, await historyOf(target), site.nowMs);
  await site.until(() => status().trial?.revision === '2', 'the verification is known');

  target.flipBit(await fileOf(target, 'db', 1), 8 * 5000);
  await site.until(
    () => status().error.includes('the last check of the encrypted files failed'),
    'the damage is found',
  );
  await untilFullBackups(site, 2);
  expect((await restore(await unlocked(target, ann))).state).toBe('k0=a');

  // Nobody has shown yet that there is a key for the new recipients.
  await site.stopBackup();
  await site.startBackup({}, forBob).save('b');
  await untilFullBackups(site, 3);
  expect(status().trial).toBe(null);
});
