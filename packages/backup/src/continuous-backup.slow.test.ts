/**
 * Tests which member writes the backup, and what happens when something fails. Goal: at most one backup interval of
 * writes is missing, whichever member leads, and a faulty target cannot harm a member. Method: in-memory members on a
 * fake clock, and a target that fails or hangs on demand.
 */
import type { Logger } from '@kv/base';
import { MemoryCluster, MemoryMember } from '@kv/member/testing';
import { CompactionRequest, kvService, PutRequest } from '@kv/proto';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { withRestored, backUp, newFolder, removeFolders, until } from '../test/memory-backup.js';
import { recordingLogger } from '../test/scenes.js';
import { Catalogue } from './catalogue.js';
import type { BackupSettings, ContinuousBackup } from './continuous-backup.js';
import { MemoryTarget } from './testing/memory-target.js';
import { runTrial } from './verification/restore-and-hash.js';
import { checkFiles } from './check-files.js';

const intervalMs = 10_000;

let running: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of running.reverse()) await stop();
  running = [];
});
afterAll(removeFolders);

async function put(member: MemoryMember, key: string, size = 1): Promise<number> {
  const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.alloc(size, key) });
  return Number((await member.call(kvService.put, request)).header?.revision);
}

async function openMember(catchupEntries = 5000): Promise<MemoryMember> {
  const memory = await MemoryMember.open({ config: { snapshotCatchupEntries: catchupEntries } });
  running.push(() => memory.stop());
  return memory;
}

function start(
  memory: MemoryMember,
  target: MemoryTarget,
  settings: Partial<BackupSettings> = {},
  logger?: Logger,
): ContinuousBackup {
  const backup = backUp(memory, target, memory.clock, { intervalMs, ...settings }, logger);
  running.push(() => backup.close());
  return backup;
}

const newestIn = async (target: MemoryTarget): Promise<number> =>
  new Catalogue(await target.list()).runs[0]?.end.revision ?? 0;

const reaches = (memory: MemoryMember, backup: ContinuousBackup, revision: number) =>
  until(
    memory.clock,
    () => Number(backup.status().backup?.revision) >= revision,
    `revision ${revision} is in the backup: ${JSON.stringify(backup.status())}`,
  );

describe('a cluster', () => {
  it('misses at most the interval, though its leaders are killed one after the other', async () => {
    // With these settings, members would discard log entries within half a backup interval unless the backup made them
    // retain the entries.
    const cluster = await MemoryCluster.open(3, { snapshotCatchupEntries: 2, snapshotCount: 5 });
    const target = new MemoryTarget();
    const backups = new Map<MemoryMember, ContinuousBackup>();
    const run = (member: MemoryMember): void => {
      backups.set(member, backUp(member, target, cluster.clock, { intervalMs }));
    };
    cluster.members.forEach(run);
    const acknowledged: (readonly [atMs: number, revision: number])[] = [];
    for (let round = 0; round < 4; round++) {
      for (let n = 0; n < 40; n++) {
        const revision = await put(await cluster.leader(), `${round} ${n}`);
        acknowledged.push([cluster.clock.wallMs(), revision]);
        await cluster.clock.advance(1000);
        const before = cluster.clock.wallMs() - intervalMs;
        const old = acknowledged.findLast(([atMs]) => atMs <= before)?.[1] ?? 0;
        expect(await newestIn(target), `round ${round}, put ${n}`).toBeGreaterThanOrEqual(old);
      }
      const leader = await cluster.leader();
      // Stop the leader's backup too, as the exit of its process would.
      void backups.get(leader)?.close();
      await cluster.kill(leader);
      await cluster.leader();
      await leader.start();
      run(leader);
    }
    // No leader had to begin a new backup history.
    expect(new Set(Array.from(target.files.keys(), (name) => name.split('/')[0])).size).toBe(1);
    expect(await checkFiles(target, new Catalogue(await target.list()))).toEqual([]);
    const closing = Promise.all(Array.from(backups.values(), (backup) => backup.close()));
    await cluster.clock.settle();
    await closing;
    await cluster.stop();
  });
});

describe('a burst of writes', () => {
  it('is saved long before the interval ends, so that the members can forget its entries', async () => {
    const memory = await openMember();
    const backup = start(memory, new MemoryTarget(), { intervalMs: 200_000 });
    await reaches(memory, backup, 1);
    const startedMs = memory.clock.monotonicMs();
    let revision = 0;
    for (let n = 0; n < 5; n++) revision = await put(memory, 'a', 1024 * 1024);
    await reaches(memory, backup, revision);
    expect(memory.clock.monotonicMs() - startedMs).toBeLessThan(50_000);
  });
});

describe('a cluster that is idle', () => {
  it('can be restored as of every time until now, with one file more', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    const backup = start(memory, target);
    const revision = await put(memory, 'a');
    await reaches(memory, backup, revision);
    const idleMs = memory.clock.wallMs() + 10 * intervalMs;
    await until(memory.clock, () => memory.clock.wallMs() > idleMs + intervalMs, 'time passes');
    const at = (timeMs: number) => withRestored(target, { timeMs }, ({ store }) => store.revision);
    expect(await at(idleMs)).toBe(revision);
    expect([...target.files.keys()].filter((name) => name.endsWith('.idle'))).toHaveLength(1);

    const reached = backup.status().backup?.time ?? '';
    expect(Date.parse(reached)).toBeGreaterThan(idleMs);
    await expect(at(memory.clock.wallMs() + 1)).rejects.toThrow(`to ${reached})`);

    const next = await put(memory, 'b');
    await reaches(memory, backup, next);
    expect(await at(idleMs)).toBe(revision);
    expect(await at(Date.parse(backup.status().backup?.time ?? ''))).toBe(next);
  });
});

describe('a target', () => {
  it('that fails for a while is written what it missed, and the reason is logged once', async () => {
    const memory = await openMember(20);
    const target = new MemoryTarget();
    const lines: string[] = [];
    const logger = {
      enabled: () => true,
      log: (level: string, message: string) => lines.push(`${level}: ${message}`),
    };
    const backup = start(memory, target, {}, logger);
    await put(memory, 'a');
    await reaches(memory, backup, 2);
    let attempts = 0;
    const message = (): string => `no space left on device, open '/backups/${attempts}.tmp'`;
    target.obstacle = () => {
      attempts += 1;
      return Promise.reject(new Error(message()));
    };
    for (let n = 0; n < 100; n++) {
      await put(memory, 'b');
      await memory.clock.advance(500);
    }
    expect(backup.status()).toMatchObject({ error: message() });
    target.obstacle = () => Promise.resolve();
    await reaches(memory, backup, 102);
    expect(backup.status()).toMatchObject({ error: '' });
    expect(lines.filter((line) => line.startsWith('warn'))).toEqual(['warn: the backup failed']);
    expect([...target.files.keys()].filter((name) => name.endsWith('.db'))).toHaveLength(1);
  });

  it('that never answers delays neither puts nor the end of the member', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    target.obstacle = () => new Promise(() => undefined);
    const backup = start(memory, target);
    for (let n = 0; n < 50; n++) {
      expect(await put(memory, 'a')).toBe(n + 2);
      await memory.clock.advance(1000);
    }
    const closing = backup.close(500);
    await memory.clock.advance(5000);
    await closing;
  });

  it.each([
    ['works', () => Promise.resolve(), true, 2],
    ['fails', () => Promise.reject(new Error('away')), false, 0],
    ['never answers', () => new Promise<void>(() => undefined), false, 0],
  ])(
    'that %s is finished before its first round, with a true report',
    async (kind, obstacle, isComplete, revision) => {
      const memory = await openMember();
      const target = new MemoryTarget();
      await put(memory, 'a');
      target.obstacle = obstacle;
      let result: boolean | undefined;
      // Only the target that never answers needs the limit, and the simulated clock must not outrun the others.
      void start(memory, target)
        .finish(kind === 'never answers' ? 1000 : 1e9)
        .then((each) => (result = each));
      await until(memory.clock, () => result !== undefined, 'the backup is finished');
      target.obstacle = () => Promise.resolve();
      expect([result, await newestIn(target)]).toEqual([isComplete, revision]);
    },
  );

  it('gets a new full backup when the log no longer has what it lacks', async () => {
    const memory = await openMember(20);
    const target = new MemoryTarget();
    const backup = start(memory, target);
    await put(memory, 'a');
    await reaches(memory, backup, 2);
    target.obstacle = () => Promise.reject(new Error('away'));
    for (let n = 0; n < 100; n++) {
      await put(memory, 'b');
      // Let the member discard its log, as it does when the retained log reaches its size limit.
      memory.member.backupSource().keepFrom(undefined);
    }
    target.obstacle = () => Promise.resolve();
    await reaches(memory, backup, 102);
    expect([...target.files.keys()].filter((name) => name.endsWith('.db'))).toHaveLength(2);
    await expect(withRestored(target, { revision: 50 }, () => 0)).rejects.toThrow(
      /revisions 2 to 2 .*, revisions 102 to 102/,
    );
  });

  it('that somebody has emptied gets a new full backup', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    const lines: string[] = [];
    const backup = start(memory, target, {}, recordingLogger(lines));
    await put(memory, 'a');
    await reaches(memory, backup, 2);
    target.files.clear();
    await put(memory, 'b');
    await reaches(memory, backup, 3);
    expect(await withRestored(target, undefined, ({ store }) => store.revision)).toBe(3);
    expect(lines).toContainEqual(expect.stringMatching(/^warn: .* has disappeared/));
  });

  it('keeps as many full backups as it is told, and the log since the oldest', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    const backup = start(memory, target, { keep: 2, fullIntervalMs: 20_000 });
    for (let n = 0; n < 150; n++) {
      await put(memory, `k${n}`);
      await memory.clock.advance(1000);
    }
    await reaches(memory, backup, 151);
    const { files, runs } = new Catalogue(await target.list());
    expect(runs.length).toBeGreaterThanOrEqual(2);
    expect(runs.length).toBeLessThanOrEqual(3);
    const oldest = Math.min(...runs.map(({ image }) => image.index));
    expect(oldest).toBeGreaterThan(80);
    expect(files.every(({ index }) => index >= oldest)).toBe(true);
    for (const { end } of runs) expect(end.revision).toBe(151);
  });
});

describe('a restore verification', () => {
  it('restores the backup, and leaves its mark for other members', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    const backup = start(memory, target, { verifyIntervalMs: 60_000 });
    await put(memory, 'a');
    await until(memory.clock, () => backup.status().trial !== null, 'a trial has succeeded');
    expect(new Catalogue(await target.list()).lastTrial?.revision).toBeGreaterThan(0);
  });

  it('succeeds whether history was compacted before or after the full backup', async () => {
    for (const isBefore of [true, false]) {
      const memory = await openMember();
      const target = new MemoryTarget();
      const compact = async () => {
        const revision = BigInt(await put(memory, 'b'));
        await memory.call(kvService.compact, CompactionRequest.create({ revision }));
      };
      for (let n = 0; n < 10; n++) await put(memory, 'a');
      if (isBefore) await compact();
      const first = start(memory, target);
      await reaches(memory, first, 11);
      if (!isBefore) await compact();
      const backup = start(memory, target, { verifyIntervalMs: 60_000 });
      await until(memory.clock, () => backup.status().trial !== null, 'a trial has succeeded');
      expect(backup.status().error).toBe('');
    }
  });

  it('that fails is reported, and followed by a good full backup', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    const backup = start(memory, target, { verifyIntervalMs: 600_000 });
    await put(memory, 'a');
    await until(memory.clock, () => backup.status().trial !== null, 'a trial has succeeded');
    const [image = ''] = [...target.files.keys()].filter((name) => name.endsWith('.db'));
    target.flipBit(image, 8 * 5000);
    for (const name of target.files.keys()) if (name.endsWith('.ok')) target.files.delete(name);
    await backup.close();
    let trials = 0;
    const settings = { intervalMs, verifyIntervalMs: 24 * 3_600_000 };
    const again = backUp(memory, target, memory.clock, settings, undefined, {
      tryOut: (task) => {
        trials += 1;
        return runTrial(target, { ...task, folder: newFolder() });
      },
    });
    running.push(() => again.close());
    await until(memory.clock, () => again.status().error !== '', 'the trial fails');
    expect(again.status().error).toContain(`${image} is damaged`);
    await put(memory, 'b');
    const images = () => [...target.files.keys()].filter((name) => name.endsWith('.db'));
    await until(memory.clock, () => images().length > 1, 'another full backup');
    await until(memory.clock, () => trials > 1, 'it is verified without the usual delay');
    expect(await withRestored(target, undefined, ({ store }) => store.revision)).toBe(3);
  });

  it('goes on to the other old files after a damaged one, which it reports until it is repaired', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    const writer = start(memory, target, { fullIntervalMs: 1, keep: 99 });
    const fullBackups = () => [...target.files.keys()].filter((name) => name.endsWith('.db'));
    while (fullBackups().length < 6) await reaches(memory, writer, await put(memory, 'a'));
    await writer.close();
    const [first = '', , later = ''] = fullBackups();
    for (const name of [first, later]) target.flipBit(name, 0);
    const trials: ReturnType<typeof runTrial>[] = [];
    const settings = { intervalMs: 1000, verifyIntervalMs: 1000 };
    const backup = backUp(memory, target, memory.clock, settings, undefined, {
      tryOut: (task) => {
        const portion = { ...task.portion, seed: 0, files: 1 };
        const trial = runTrial(target, { ...task, portion, folder: newFolder() });
        trials.push(trial);
        return trial;
      },
    });
    running.push(() => backup.close());
    const nextReport = async (): Promise<string[]> => {
      await until(memory.clock, () => trials.length > 0, 'a verification begins');
      const { problems = [] } = (await trials.shift()) ?? {};
      return problems.flatMap((text) => /^\S+(?= is damaged)/.exec(text) ?? []).sort();
    };
    let report = await nextReport();
    expect(report).toEqual([first]);
    for (let n = 0; n < 10 && !report.includes(later); n++) {
      report = await nextReport();
      expect(report).toContain(first);
    }
    expect(await nextReport()).toEqual([first, later]);
    expect(backup.status().trial).toBeNull();
    expect(backup.status().error).toContain(`${later} is damaged`);
    target.flipBit(later, 0);
    target.files.delete(first);
    expect(await nextReport()).toEqual([]);
    await until(memory.clock, () => backup.status().error === '', 'the error is cleared');
  });

  it('and a check find one flipped bit, wherever it is', async () => {
    const memory = await openMember();
    const target = new MemoryTarget();
    const backup = start(memory, target, { fullIntervalMs: 20_000 });
    for (let n = 0; n < 30; n++) {
      await put(memory, `k${n}`);
      await memory.clock.advance(1000);
    }
    await reaches(memory, backup, 31);
    const catalogue = new Catalogue(await target.list());
    expect(await checkFiles(target, catalogue)).toEqual([]);
    for (const { name, bytes, kind } of catalogue.files) {
      const step = kind === 'db' ? 8 * 997 + 1 : 13;
      for (let bit = 0; bit < 8 * bytes; bit += step) {
        target.flipBit(name, bit);
        expect(await checkFiles(target, catalogue), `${name}, bit ${bit}`).toHaveLength(1);
        target.flipBit(name, bit);
      }
      target.flipBit(name, 4 * bytes);
      const task = { revision: 31, compactRevision: -1, folder: newFolder() };
      const found = await runTrial(target, task).then(
        ({ problems }) => problems.join(),
        (error: unknown) => String(error),
      );
      expect(found).toContain(`${name} is damaged`);
      target.flipBit(name, 4 * bytes);
    }
  });
});
