/** Goal: a restore verification never takes memory that its member needs, and one that does not succeed is reported with its cause. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { taskMetrics } from '@kv/member/testing';
import { MvccError } from '@kv/mvcc';
import { afterEach, expect, it } from 'vitest';
import { newFolder } from '../../test/memory-backup.js';
import { Site, stopAll } from '../../test/scenes.js';
import { MemoryTarget } from '../testing/memory-target.js';
import { attemptFile } from './attempt-note.js';
import type { RunVerification } from './scheduler.js';

const MIB = 1024 * 1024;
const VERIFY_MS = 60_000;

afterEach(stopAll);

const hang: RunVerification = (_task, _bytes, signal) =>
  new Promise((_, reject) => {
    signal.addEventListener('abort', () => {
      reject(signal.reason as Error);
    });
  });

/** A member with a key index of 100 MiB. Its verifications succeed, unless `tryOut` is set. */
class Scene {
  freeBytes = 250 * MIB;
  begunMs: number | undefined;
  attempts = 0;
  tryOut: RunVerification | undefined;
  readonly metrics = taskMetrics();

  get overdue(): string | undefined {
    return this.metrics.overdue()['backup-verification'];
  }

  start(site: Site): Site {
    const source = { ...site.memory.member.backupSource(), indexBytes: () => 100 * MIB };
    return site.startBackup(
      { verifyIntervalMs: VERIFY_MS },
      {
        source,
        metrics: this.metrics,
        freeMemoryBytes: () => this.freeBytes,
        attemptNote: {
          read: () => Promise.resolve(this.begunMs),
          write: (begunMs) => {
            this.begunMs = begunMs;
            return Promise.resolve();
          },
        },
        tryOut: async (task, ...rest) => {
          this.attempts += 1;
          if (this.tryOut !== undefined) return this.tryOut(task, ...rest);
          return {
            hash: 0,
            compactRevision: 0,
            ...(await source.hashAt(task.revision)),
            problems: [],
          };
        },
      },
    );
  }
}

async function open(settings: Partial<Scene>): Promise<readonly [Scene, Site]> {
  const scene = Object.assign(new Scene(), settings);
  return [scene, scene.start(await Site.open(new MemoryTarget()))];
}

const verified = (site: Site): Promise<void> =>
  site.until(() => site.backup.status().trial !== null, 'it is verified');

it('is skipped and reported while a second key index does not fit, and the backup goes on', async () => {
  const [scene, site] = await open({ freeBytes: 150 * MIB });
  await site.save('a', 'b', 'c');
  expect([scene.attempts, scene.overdue]).toEqual([0, 'no-memory']);
  expect(site.lines.filter((line) => line.includes('skipped'))).toEqual([
    expect.stringContaining('it needs about 205 MiB of memory, and 150 MiB are free'),
  ]);
  scene.freeBytes = 250 * MIB;
  await verified(site);
  expect([scene.overdue, scene.begunMs]).toEqual([undefined, undefined]);
});

it('is stopped when the memory runs low, and then waits for a whole interval', async () => {
  const [scene, site] = await open({ tryOut: hang });
  await site.until(() => scene.attempts === 1, 'it runs');
  const startedMs = site.nowMs;
  scene.freeBytes = 50 * MIB;
  await site.memory.clock.advance(100);
  expect([scene.overdue, site.backup.status().error]).toEqual(['no-memory', '']);
  Object.assign(scene, { freeBytes: 250 * MIB, tryOut: undefined });
  await verified(site);
  expect(site.nowMs - startedMs).toBeGreaterThan(VERIFY_MS);
});

it.each(['kill', 'clean stop'])(
  'waits after a restart only if it may have killed the process: %s',
  async (end) => {
    const [first, site] = await open({ tryOut: hang });
    await site.until(() => first.attempts === 1, 'it runs');
    const [startedMs, noteAtKill] = [site.nowMs, first.begunMs];
    await site.stopBackup();
    const second = new Scene();
    second.begunMs = end === 'kill' ? noteAtKill : first.begunMs;
    await verified(second.start(site));
    expect(site.nowMs - startedMs >= VERIFY_MS).toBe(end === 'kill');
    expect(site.lines.join().includes('the process died')).toBe(end === 'kill');
  },
);

it.each<[string, RunVerification]>([
  ['slow', hang],
  ['failing', () => Promise.reject(new Error('access denied'))],
  ['no-space', () => Promise.reject(new MvccError('disk-full', 'no space left'))],
])('becomes overdue under steady writes with the cause %s', async (cause, tryOut) => {
  const [scene, site] = await open({ tryOut });
  await site.until(() => scene.attempts > 0, 'it runs');
  expect(scene.overdue).toBeUndefined();
  for (let minute = 0; minute < 10; minute++) {
    await site.put(String(minute));
    await site.memory.clock.advance(60_000);
  }
  expect(scene.metrics.overdue()).toEqual({ 'backup-verification': cause });
});

it('the note outlives its process, and one that is missing, cleared or damaged delays nothing', async () => {
  const path = join(newFolder(), 'begun');
  const note = attemptFile(path);
  expect(await note.read()).toBeUndefined();
  await attemptFile(path).write(1234);
  expect(await note.read()).toBe(1234);
  await note.write(undefined);
  expect(await note.read()).toBeUndefined();
  writeFileSync(path, '12\0x');
  expect(await note.read()).toBeUndefined();
});
