/**
 * Helpers for the tests of backup histories (separate sequences of log entries in one backup) and of restores by time:
 * members with a backup, and restores that work as those of `kvutl` do.
 */
import type { LogFields, Logger } from '@kv/base';
import { FakeClock, MemoryMember } from '@kv/member/testing';
import { kvService, PutRequest } from '@kv/proto';
import { Catalogue } from '../src/catalogue.js';
import type { BackupParts, BackupSettings, ContinuousBackup } from '../src/continuous-backup.js';
import type { Lineage, LineageStore } from '../src/lineage.js';
import { restorePoint, type RestoreRequest } from '../src/restore-point.js';
import type { BackupTarget } from '../src/target/target.js';
import type { MemoryTarget } from '../src/testing/memory-target.js';
import { checkHistory } from '../src/check-files.js';
import { stateOf } from './history.js';
import { backUp, inMemory, newFolder, until } from './memory-backup.js';

export const INTERVAL_MS = 4000;

const running: (() => Promise<void>)[] = [];

export async function stopAll(): Promise<void> {
  for (const stop of running.splice(0).reverse()) await stop();
}

export function memoryLineage(lineage: Lineage = { entries: [] }): LineageStore {
  let stored = lineage;
  return {
    read: () => Promise.resolve(stored),
    write: (next) => {
      stored = next;
      return Promise.resolve();
    },
  };
}

export function recordingLogger(lines: string[]): Logger {
  return {
    enabled: () => true,
    log: (level: string, message: string, fields?: LogFields) =>
      lines.push(`${level}: ${message} ${JSON.stringify(fields ?? {})}`),
  };
}

/** One member and its backup. All such members have the same flags, and so the same cluster id. */
export class Site {
  readonly memory: MemoryMember;
  readonly target: MemoryTarget;
  readonly lines: string[] = [];
  lineage = memoryLineage();
  /** An offset that is added to the wall clock that the backup reads. */
  skewMs = 0;
  #backup: ContinuousBackup | undefined;

  private constructor(memory: MemoryMember, target: MemoryTarget) {
    this.memory = memory;
    this.target = target;
  }

  /**
   * Two members that start in the same millisecond of the fake clock create identical log entries, so they act like
   * copies of one disk.
   */
  static async open(target: MemoryTarget, startMs = 0): Promise<Site> {
    const clock = new FakeClock(Date.parse('2024-01-01T00:00:00Z') + startMs);
    const config = { snapshotCatchupEntries: 20 };
    const site = new Site(await MemoryMember.open({ clock, config }), target);
    running.push(async () => {
      await site.stopBackup();
      await site.memory.stop();
    });
    return site;
  }

  get backup(): ContinuousBackup {
    if (this.#backup === undefined) throw new Error('the backup is not started');
    return this.#backup;
  }

  get history(): string {
    return this.backup.status().history ?? '';
  }

  get nowMs(): number {
    return this.memory.clock.wallMs();
  }

  startBackup(settings: Partial<BackupSettings> = {}, more: Partial<BackupParts> = {}): this {
    const { clock } = this.memory;
    const logger = recordingLogger(this.lines);
    this.#backup = backUp(
      this.memory,
      this.target,
      clock,
      { intervalMs: INTERVAL_MS, ...settings },
      logger,
      {
        lineage: this.lineage,
        clock: {
          wallMs: () => clock.wallMs() + this.skewMs,
          monotonicMs: () => clock.monotonicMs(),
          idleMs: () => clock.idleMs(),
          yieldCore: () => undefined,
          after: (ms, callback) => clock.after(ms, callback),
          every: (ms, callback) => clock.every(ms, callback),
          soon: (callback) => {
            clock.soon(callback);
          },
        },
        ...more,
      },
    );
    return this;
  }

  /** Stops the backup as a crash would, without writing the entries that it still lacks. */
  async stopBackup(): Promise<void> {
    const closing = this.#backup?.close();
    await this.memory.clock.settle();
    await closing;
  }

  /** Writes the key `k0`, and returns the revision. */
  async put(value: string): Promise<number> {
    const request = PutRequest.create({ key: Buffer.from('k0'), value: Buffer.from(value) });
    return Number((await this.memory.call(kvService.put, request)).header?.revision);
  }

  /** Writes each value, and waits until it is in the backup, in a log file of its own. */
  async save(...values: readonly string[]): Promise<void> {
    await this.synced();
    for (const value of values) {
      await this.put(value);
      await this.synced();
    }
  }

  async synced(): Promise<void> {
    const revision = String(this.memory.member.backupSource().position().revision);
    await this.until(() => this.backup.status().backup?.revision === revision, 'it is backed up');
  }

  until(holds: () => boolean, what: string): Promise<void> {
    return until(this.memory.clock, holds, what);
  }

  wait(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    return this.until(() => this.nowMs >= endMs, 'time has passed');
  }
}

export const catalogueOf = async (target: BackupTarget): Promise<Catalogue> =>
  new Catalogue(await target.list());

export async function restore(target: BackupTarget, request: RestoreRequest = {}) {
  const catalogue = await catalogueOf(target);
  const restored = await restorePoint(target, catalogue, request, newFolder(), inMemory);
  await using replay = restored.replay;
  return { ...restored.point, bypassed: restored.bypassed, state: stateOf(replay.store) };
}

export async function problemsOf(target: BackupTarget): Promise<readonly string[]> {
  const problems: string[] = [];
  for (const history of (await catalogueOf(target)).histories) {
    problems.push(...(await checkHistory(target, history)).problems);
  }
  return problems;
}

/** Returns the name of the backup file of this kind (such as `db` or `log`) whose last entry has this revision. */
export async function fileOf(target: MemoryTarget, kind: string, revision: number) {
  const { files } = await catalogueOf(target);
  const found = files.find((file) => file.kind === kind && file.revision === revision);
  if (found === undefined) throw new Error(`there is no ${kind} of revision ${revision}`);
  return found.name;
}

/**
 * Renames the files of every backup history to the legacy layout, which has no notes (the marker files that
 * record forks and gaps). The contents can stay, because the reader for that release's files ignores the newer fields.
 */
export function nameAsReleased(target: MemoryTarget): void {
  for (const [name, content] of [...target.files]) {
    target.files.delete(name);
    if (!/\.(db|log|idle|ok)$/.test(name)) continue;
    const old = name.replace('history-', '').replace(/(\/\d{16}-\d+)-\d{8}T\d{9}Z/, '$1');
    target.files.set(old, content);
  }
}
