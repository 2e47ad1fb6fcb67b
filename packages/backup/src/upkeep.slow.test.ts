/**
 * Goal: log rounds, full backups, verification and expiry always end, and one that is slow or fails starves no other and is reported.
 * Method: a member that is written to all the time, on a fake clock, with a target that delays or refuses chosen requests.
 */
import { taskMetrics } from '@kv/member/testing';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { HOUR_MS, newFolder, removeFolders } from '../test/memory-backup.js';
import { catalogueOf, problemsOf, restore, Site, stopAll } from '../test/scenes.js';
import { parseName } from './file-name.js';
import type { BackupSettings } from './settings.js';
import type { BackupTarget } from './target/target.js';
import { MemoryTarget } from './testing/memory-target.js';
import { runTrial } from './verification/restore-and-hash.js';

afterEach(stopAll);
afterAll(removeFolders);

const STEPS = ['log', 'full', 'verification', 'expiry'] as const;
type Step = (typeof STEPS)[number];
/** Returns how many milliseconds a request takes, or throws to refuse it. */
type Rule = (step: Step | 'other', name: string) => number;

const refuse = (): never => {
  throw new Error('AccessDenied');
};
const namesOf = ({ target }: Site, suffix: string): readonly string[] =>
  [...target.files.keys()].filter((name) => name.endsWith(suffix));

async function open(settings: Partial<BackupSettings> = {}, restores = false) {
  const files = new MemoryTarget();
  const site = await Site.open(files);
  const { clock } = site.memory;
  const source = site.memory.member.backupSource();
  const metrics = taskMetrics();
  let rule: Rule = () => 0;
  let done: (Step | 'other')[] = [];
  /** Work on the real disk, which the fake clock must not outrun. */
  let real: Promise<unknown> | undefined;
  const request = async <T>(step: Step | 'other', name: string, work: () => Promise<T>) => {
    const startedMs = clock.monotonicMs();
    while (clock.monotonicMs() < startedMs + rule(step, name)) {
      await new Promise<void>((resolve) => clock.after(1000, resolve));
    }
    const result = await work();
    if (step !== 'expiry' || name.endsWith('.db')) done.push(step);
    return result;
  };
  const target: BackupTarget = {
    address: files.address,
    list: (after) => request('other', '', () => files.list(after)),
    read: (name) => files.read(name),
    write: (name, chunks, signal) => {
      const step = name.endsWith('.log') ? 'log' : name.endsWith('.db') ? 'full' : 'other';
      return request(step, name, () => files.write(name, chunks, signal));
    },
    remove: (name) => request('expiry', name, () => files.remove(name)),
    sweep: () => request('other', '', () => files.sweep()),
    close: () => undefined,
  };
  site.startBackup(
    { intervalMs: 2000, fullIntervalMs: 8000, verifyIntervalMs: 8000, keep: 1, ...settings },
    {
      target,
      metrics,
      tryOut: (task) =>
        request('verification', '', async () => {
          if (restores) return (real = runTrial(files, { ...task, folder: newFolder() }));
          // Most tests need only know that the files are still there, which is much faster than a restore.
          expect((await catalogueOf(files)).histories[0]?.runTo(task)).toBeDefined();
          return {
            ...((await source.hashAt(task.revision)) ?? expect.unreachable()),
            problems: [],
          };
        }),
    },
  );
  await site.save('first');
  /** Writes once a second until `holds` returns true. */
  const writeUntil = async (holds: () => boolean): Promise<void> => {
    for (let n = 0; !holds(); n++) {
      expect(n, `only this was done: ${[...new Set(done)].join()}`).toBeLessThan(600);
      await site.put(`${n}`);
      await clock.pause(1000);
      await real;
    }
  };
  return {
    site,
    metrics,
    writeUntil,
    obey: (next: Rule): void => {
      rule = next;
    },
    /** Writes until each of these steps has succeeded twice. */
    recur: (steps: readonly Step[]): Promise<void> => {
      done = [];
      return writeUntil(() =>
        steps.every((step) => done.filter((each) => each === step).length > 1),
      );
    },
    /** Lets the delayed requests end, for which the backup would wait when it closes. */
    [Symbol.asyncDispose]: async (): Promise<void> => {
      rule = () => 0;
      await clock.pause(1000);
      await real;
    },
  };
}

describe('under writes that never stop', () => {
  it('all steps recur if each request takes 2 s', async () => {
    await using scene = await open({ intervalMs: 20_000, fullIntervalMs: 20_000 }, true);
    scene.obey(() => 2000);
    await scene.recur(STEPS);
    expect(scene.site.lines.filter((line) => line.includes('failed'))).toEqual([]);
    expect(await problemsOf(scene.site.target)).toEqual([]);
  });

  it.each(STEPS)('all steps recur if the step %s is slow', async (slow) => {
    await using scene = await open();
    scene.obey((step) => (step === slow ? (slow === 'expiry' ? 3000 : 20_000) : 0));
    await scene.recur(STEPS);
    expect(scene.site.lines.filter((line) => line.includes('failed'))).toEqual([]);
  });

  // Nothing expires without a new full backup, and neither do the files that a verification is reading.
  it.each([
    ['log', 'failing', ['full', 'verification', 'expiry']],
    ['full', 'failing', ['log', 'verification']],
    ['verification', 'failing', ['log', 'full', 'expiry']],
    ['expiry', 'failing', ['log', 'full', 'verification']],
    ['log', 'slow', []],
    ['full', 'slow', ['log', 'verification']],
    ['verification', 'slow', ['log', 'full']],
    ['expiry', 'slow', ['log', 'full', 'verification']],
  ] as const)('the step %s is reported as %s, while %j recur', async (broken, cause, others) => {
    await using scene = await open();
    const { metrics } = scene;
    scene.obey((step) => (step !== broken ? 0 : cause === 'slow' ? Infinity : refuse()));
    await scene.recur(others);
    if (broken === 'verification') {
      // A verification has minutes to succeed, however short its interval is.
      await scene.site.memory.clock.pause(HOUR_MS);
      await scene.recur(others);
    }
    await scene.writeUntil(() => `backup-${broken}` in metrics.overdue());
    expect(metrics.overdue()).toEqual({ [`backup-${broken}`]: cause });
    scene.obey(() => 0);
    await scene.recur([broken]);
    expect(metrics.overdue()).toEqual({});
  });

  it('the status keeps the error of a full backup while log files succeed', async () => {
    await using scene = await open();
    const { metrics, site } = scene;
    const fill = (): never => {
      throw new Error('ENOSPC: no space left on device');
    };
    scene.obey((step) => (step === 'full' ? fill() : 0));
    await scene.writeUntil(() => 'backup-full' in metrics.overdue());
    await scene.recur(['log']);
    expect(metrics.overdue()).toEqual({ 'backup-full': 'no-space' });
    expect(site.backup.status()).toMatchObject({
      error: 'ENOSPC: no space left on device',
      problems: ['write-failed', 'no-space'],
    });
    expect(site.lines.filter((line) => /backup (failed|works again)/.test(line))).toHaveLength(1);
    scene.obey(() => 0);
    await scene.recur(['full']);
    expect(site.backup.status()).toMatchObject({ error: '', problems: [] });
  });

  it('a target that refuses early deletions loses its old files, and no others', async () => {
    await using scene = await open();
    const { site } = scene;
    const ageOf = (name: string): number => site.nowMs - (parseName(name, 0)?.timeMs ?? 0);
    scene.obey((step, name) => (step === 'expiry' && ageOf(name) < 30_000 ? refuse() : 0));
    await scene.recur(STEPS);
    await scene.recur(STEPS);
    const names = ['.db', '.log', '.idle'].flatMap((suffix) => namesOf(site, suffix));
    expect(Math.max(...names.map(ageOf))).toBeLessThan(50_000);
    expect(await problemsOf(site.target)).toEqual([]);
    expect(site.backup.status()).toMatchObject({
      error: expect.stringMatching(/^expired files could not be deleted: /) as unknown,
      problems: ['expiry-failed'],
    });
    expect(site.lines.filter((line) => line.startsWith('warn'))).toHaveLength(2);
  });
});

describe('an idle cluster', () => {
  const settings = { fullIntervalMs: HOUR_MS, verifyIntervalMs: 0, keep: 2 };
  const passHour = async (site: Site): Promise<void> => {
    await site.memory.clock.pause(HOUR_MS);
    await site.wait(4000);
  };

  it('renews its full backups, and its earlier times stay restorable', async () => {
    await using scene = await open(settings);
    const { site } = scene;
    scene.obey((step) => (step === 'expiry' ? refuse() : 0));
    await passHour(site);
    const [timeMs, before] = [site.nowMs, [...namesOf(site, '.db'), ...namesOf(site, '.idle')]];
    scene.obey(() => 0);
    for (let n = 0; n < 3; n++) await passHour(site);
    expect(namesOf(site, '.db')).toHaveLength(2);
    expect(before.filter((name) => site.target.files.has(name))).toEqual([]);
    expect((await restore(site.target, { at: { timeMs } })).state).toBe('k0=first');
  });

  it('writes one full backup in each interval after its clock was set back', async () => {
    await using scene = await open(settings);
    const { site } = scene;
    await passHour(site);
    site.skewMs = -24 * HOUR_MS;
    await passHour(site);
    expect(site.lines.filter((line) => line.includes('wrote a full image'))).toHaveLength(3);
  });
});
