/** Everything that the parts of one seed share: chance, time, the scratch directory, the backup folder and the trace. */
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Chance } from '../../index.js';
import { OperationCounts } from '../statistics.js';
import { BackupFolder } from './backup-folder.js';
import type { Defect } from './defect.js';
import { Keys } from './keys.js';
import { makeScratch } from './scratch.js';
import { chooseSettings, type Settings } from './settings.js';
import { SimulatedTime } from './time.js';

export class World {
  readonly chance: Chance;
  readonly settings: Settings;
  readonly defect: Defect | undefined;
  readonly time: SimulatedTime = new SimulatedTime();
  readonly counts: OperationCounts = new OperationCounts();
  readonly folder: BackupFolder;
  readonly keys: Keys;
  /** Whether the clients also set and delete quotas. It follows from the seed's number, so that it changes no other seed. */
  readonly hasQuotas: boolean;
  readonly lines: string[] = [];
  /** The processes that have to be stopped before the scratch directory is removed. */
  readonly processes: Set<{ close(): Promise<void> }> = new Set();
  readonly #root = makeScratch();
  readonly #hash = createHash('sha256');
  readonly #print: ((line: string) => void) | undefined;
  #serial = 0;

  constructor(seed: number, defect?: Defect, print?: (line: string) => void) {
    this.chance = new Chance(seed);
    this.settings = chooseSettings(this.chance);
    this.keys = new Keys(seed, this.#root);
    this.hasQuotas = seed % 3 === 0;
    this.defect = defect;
    this.#print = print;
    this.folder = new BackupFolder(join(this.#root, 'backup'), this.time, (line) => {
      this.log(line);
    });
  }

  /** The same for every run of a seed. */
  get traceHash(): string {
    return this.#hash.copy().digest('hex').slice(0, 16);
  }

  /** A number that this seed has not used yet. */
  serial(): number {
    return ++this.#serial;
  }

  /** A path in the scratch directory at which nothing exists yet. */
  newPath(name: string): string {
    return join(this.#root, `${name}-${this.serial()}`);
  }

  /** Adds a line to the trace. */
  log(text: string): void {
    this.#hash.update(this.comment(text));
  }

  /** Adds a line that is left out of the trace hash, because it may hold real times or the names of temporary files. */
  comment(text: string): string {
    const time = new Date(this.time.nowMs).toISOString().slice(11, -1);
    const line = `${time} ${text.replaceAll(`${this.#root}/`, '')}`;
    this.lines.push(line);
    this.#print?.(line);
    return line;
  }

  async close(): Promise<void> {
    // After a violation, a process may be in any condition. Its errors would only hide the violation.
    for (const process of this.processes) await process.close().catch(() => undefined);
    rmSync(this.#root, { recursive: true, force: true });
  }
}
