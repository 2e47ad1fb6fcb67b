/** One run of a real member with its continuous backup, from its start until it is stopped or killed. */
import { cpSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { ContinuousBackup, lineageFile, openTarget, runTrial } from '@kv/backup';
import type { BackupParts } from '@kv/backup';
import { errorOf, hexOf, noMetrics, type Logger } from '@kv/base';
import { openStore } from '@kv/engine';
import { Member } from '@kv/member';
import type { MemberConfig, Witness } from '@kv/member';
import { Actor, ProcessClock } from '@kv/member/testing';
import type { Host, MachineClock, MemberNetwork } from '@kv/member/testing';
import { findingIn } from '../../index.js';
import type { Author } from '../model/backup-history.js';
import type { Timeline } from '../model/timeline.js';
import { immediateFileSystem, repeatable } from './disk.js';
import type { World } from './world.js';

const WAL_SEGMENT_BYTES = 4096;
/** As long as the daemon waits for the last log file when it stops. */
const STOP_GRACE_MS = 500;

export interface ProcessParts {
  readonly world: World;
  readonly config: MemberConfig;
  readonly machineClock: MachineClock;
  readonly network: MemberNetwork<MemberProcess>;
  readonly timeline: Timeline;
  readonly witness: Witness;
  readonly backsUp: boolean;
}

export class MemberProcess implements Host {
  readonly actor: Actor;
  readonly clock: ProcessClock;
  member: Member | undefined;
  /** Why the member exited by itself. */
  failure: Error | undefined;
  isReady = false;
  /** A killed process still closes its files, but nothing that it does has any effect. */
  isKilled = false;
  readonly #parts: ProcessParts;
  readonly #id: number;
  /** Each ends a request to the backup folder that is under way. */
  readonly #requests = new Set<() => void>();
  #backup: ContinuousBackup | undefined;

  constructor(parts: ProcessParts) {
    const { world, config, machineClock } = parts;
    this.#parts = parts;
    this.#id = world.serial();
    this.actor = new Actor(config.name);
    this.clock = new ProcessClock(world.time.events, this.actor, machineClock);
  }

  get isLeader(): boolean {
    const view = this.member?.view();
    return view !== undefined && view.leaderId === view.memberId;
  }

  /** Whether a request to the backup folder is under way. */
  get isBackingUp(): boolean {
    return this.#requests.size > 0;
  }

  /** Starts in the order of the daemon. Rejects with the error that the daemon would exit with. */
  async start(): Promise<void> {
    const { world, config, network, witness, backsUp } = this.#parts;
    const { time, defect } = world;
    const peers = network.transport(this);
    world.processes.add(this);
    const member = await Member.load(config, {
      clock: this.clock,
      logger: this.#logger(),
      random: world.chance.fork().below,
      fileSystem: immediateFileSystem,
      walSegmentBytes: WAL_SEGMENT_BYTES,
      openBackend: async (path) => repeatable(await time.alone(() => openStore(path)), time),
      openImage: async (path) =>
        repeatable(await time.alone(() => openStore(path, { locked: false })), time),
      peers: defect?.peers?.(peers) ?? peers,
      witness: {
        applied: (entries, changes) => {
          if (!this.isKilled) witness.applied(entries, changes);
        },
      },
    });
    this.member = member;
    void member.ready.then(() => (this.isReady = true));
    void member.failed.then((error) => (this.failure = error));
    if (backsUp) {
      const parts = this.#backupParts(member);
      this.#backup = new ContinuousBackup(defect?.backup?.(parts) ?? parts);
    }
    this.#backup?.start();
    await member.start();
  }

  /** Stops as the daemon does on SIGTERM. */
  async stop(): Promise<void> {
    const stopping = async (): Promise<void> => {
      await this.#backup?.flush(STOP_GRACE_MS);
      await this.member?.handOver(STOP_GRACE_MS);
      await this.#backup?.close(STOP_GRACE_MS);
      await this.member?.close();
    };
    await this.#parts.world.time.finish(stopping(), 'a member to stop');
    await this.close();
  }

  /** Kills all of the processes in the same instant. Each data directory keeps exactly what had been written by then. */
  static async kill(processes: readonly MemberProcess[]): Promise<void> {
    const disks = processes.map((process) => {
      const { world, config } = process.#parts;
      const copy = world.newPath('killed');
      cpSync(config.dataDir, copy, { recursive: true });
      process.isKilled = true;
      return { process, dataDir: config.dataDir, copy };
    });
    for (const { process, dataDir, copy } of disks) {
      await process.close();
      rmSync(dataDir, { recursive: true });
      renameSync(copy, dataDir);
    }
  }

  /** Releases the files and locks, which the kernel does for a real process. */
  async close(): Promise<void> {
    const { world } = this.#parts;
    this.isKilled = true;
    for (const end of this.#requests) end();
    const closing = Promise.all([this.#backup?.close(), this.member?.close()]);
    await world.time.finish(closing, 'a member to close');
    this.actor.end();
    world.processes.delete(this);
  }

  #backupParts(member: Member): BackupParts {
    const { world, config } = this.#parts;
    const { time, folder, settings, defect } = world;
    const source = member.backupSource();
    const below = hexOf(source.clusterId);
    const chance = world.chance.fork();
    const lineage = lineageFile(config.dataDir);
    const { recipients } = world.keys;
    const target = folder.target(below, {
      encrypts: recipients !== undefined,
      travel: () => this.#travel(chance.between(0, settings.latencyMsMax)),
      author: () => this.#author(member),
    });
    return {
      source,
      target: defect?.target?.(target) ?? target,
      settings: settings.backup,
      // Every other process treats nearly all files as a member treats those of an old backup.
      recentFiles: this.#id % 2 === 0 ? 4 : undefined,
      clock: this.clock,
      logger: this.#logger(),
      metrics: noMetrics,
      random: chance.below,
      lineage: {
        read: () => time.alone(() => lineage.read()),
        write: (contents) => time.alone(() => lineage.write(contents)),
      },
      isForced: member.isForced,
      // A header is made in libuv's pool.
      recipients: recipients && {
        id: recipients.id,
        newHeader: (label) => time.alone(() => recipients.newHeader(label)),
      },
      tryOut: (task) =>
        time.alone(async () => {
          const scratch = world.newPath('trial');
          mkdirSync(scratch);
          return runTrial(await openTarget(folder.path, below), { ...task, folder: scratch });
        }),
    };
  }

  async #travel(ms: number): Promise<void> {
    if (ms > 0 && !this.isKilled) {
      await new Promise<void>((resolve) => {
        const end = (): void => {
          this.#requests.delete(end);
          resolve();
        };
        this.#requests.add(end);
        this.clock.after(ms, end);
      });
    }
    if (this.isKilled) throw new Error('the process was killed');
  }

  #author(member: Member): Author {
    const { world, timeline } = this.#parts;
    const { nowMs } = world.time;
    const clockErrorMs = Math.round(this.clock.wallMs() - nowMs);
    const tenure = `${this.#id} ${member.backupSource().position().term} ${clockErrorMs}`;
    return { timeline, tenure, clockErrorMs, nowMs };
  }

  /** Warnings and errors go into the trace, where they help to explain a violation. */
  #logger(): Logger {
    const { world, config } = this.#parts;
    const enabled: Logger['enabled'] = (level) =>
      !this.isKilled && level !== 'debug' && level !== 'info';
    return {
      enabled,
      log: (level, message, fields = {}) => {
        const { error } = fields;
        // No step leaves damage that only the background checks could find, so any finding is a false alarm.
        const finding = findingIn(message, fields);
        if (finding !== undefined) this.failure ??= new Error(finding.text);
        const cause = error === undefined ? '' : `: ${errorOf(error).message}`;
        if (enabled(level)) world.comment(`    ${config.name} logs: ${message}${cause}`);
      },
    };
  }
}
