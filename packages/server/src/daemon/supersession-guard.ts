/**
 * Stops a member whose cluster a restore or a recovery has replaced, and spreads the records of the recoveries that have produced this member's cluster.
 *
 * Lost machines may boot again, and a majority of them would serve as a second cluster. Only an explicit record stops a member. A newer
 * history in the backup, or a peer with another identity, may just as well be a copy for staging.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  formatSupersession,
  parseSupersessions,
  supersedes,
  type ClusterName,
  type Supersession,
} from '@kv/backup';
import { errorOf, type Clock, type Logger } from '@kv/base';
import { dataPath } from '@kv/base/data-directory';
import { writeSmallFile } from './small-files.js';
import { StartError } from './start-error.js';

export const POLL_MS = 10_000;
/** How long a start waits for the first responses before it admits clients. A target or a peer that is down delays it by no more than this. */
export const FIRST_LOOK_MS = 2000;
const PUBLISH_RETRY_MS = 60_000;

export interface SupersessionParts {
  readonly dataDir: string;
  readonly name: string;
  readonly own: () => ClusterName;
  /** The records in the member's settings. */
  readonly configured: string;
  /** After a forced start, the identity of the cluster whose other members it has removed. */
  readonly forcedFrom?: string | undefined;
  /** Returns a reader for the target and for each peer, by a description of the place. */
  readonly sources: () => ReadonlyMap<string, () => Promise<readonly Supersession[]>>;
  /** Writes a record into the backup's target. Absent without a backup. */
  readonly publish?: ((record: Supersession) => Promise<void>) | undefined;
  readonly clock: Pick<Clock, 'after' | 'every'>;
  readonly logger: Logger;
}

/** A forced start or a restore adds to `supersedes`, and `kvutl cluster start` moves the records of `superseded` to `overruled`. */
type RecordFile = 'superseded' | 'overruled' | 'supersedes';

function recordsIn(dataDir: string, file: RecordFile): Supersession[] {
  try {
    return parseSupersessions(readFileSync(dataPath(dataDir, `member/${file}`), 'utf8'));
  } catch {
    return [];
  }
}

/** Returns the records that this member has made itself, and saves that of the present forced start. */
function recordsOfForcedStarts({ dataDir, own, forcedFrom }: SupersessionParts): Supersession[] {
  const earlier = recordsIn(dataDir, 'supersedes');
  const old = { clusterId: own().clusterId, identity: forcedFrom };
  if (forcedFrom === undefined || earlier.some((record) => supersedes(record, old))) return earlier;
  const records = [...earlier, { ...old, by: randomBytes(8).toString('hex') }];
  const text = records.map((record) => `${formatSupersession(record)}\n`).join('');
  try {
    writeSmallFile(dataDir, 'member/supersedes', text);
  } catch {
    // This process still spreads the record, and the backup then keeps it.
  }
  return records;
}

const supersededError = (record: Supersession, place: string, name: string): StartError =>
  new StartError(
    'this member exits because a restore or a recovery has superseded its cluster',
    `a restore or a recovery has superseded the cluster ${record.clusterId}, as ${place} records. This member's data are kept`,
    {
      code: 'superseded',
      hint:
        `"kvctl salvage --member ${name}" brings back any writes that only this member has. ` +
        `To bring this machine into the recovered cluster, run "kvutl cluster add DIR ${name}=HOST", or "replace" if the folder still lists ${name}. ` +
        `Only if the old cluster must serve again, run "kvutl cluster start ${name} --overrule-recovery" on this machine`,
    },
  );

/** Throws if an earlier process has found a record. The target may be out of reach by now. */
export function refuseSuperseded(dataDir: string, name: string): void {
  const [record] = recordsIn(dataDir, 'superseded');
  if (record) throw supersededError(record, dataPath(dataDir, 'member/superseded'), name);
}

export class SupersessionGuard {
  /** Resolves with the error for the operator once a record names this member's cluster. Never rejects. */
  readonly failed: Promise<Error>;
  /** Resolves when every source has responded once, or after `FIRST_LOOK_MS`. */
  readonly hasLooked: Promise<void>;
  readonly #parts: SupersessionParts;
  readonly #records: readonly Supersession[];
  /** The sources with a request in progress. A hung one is not asked again, and holds up no other. */
  readonly #asked = new Set<string>();
  readonly #timers: { cancel(): void }[] = [];
  #fail: (error: Error) => void = () => undefined;
  #isClosed = false;

  constructor(parts: SupersessionParts) {
    const { configured, clock } = parts;
    this.#parts = parts;
    this.#records = [...parseSupersessions(configured), ...recordsOfForcedStarts(parts)];
    this.failed = new Promise((resolve) => (this.#fail = resolve));
    this.hasLooked = new Promise((resolve) => {
      this.#timers.push(clock.after(FIRST_LOOK_MS, resolve));
      void this.#look().then(resolve);
    });
    this.#timers.push(clock.every(POLL_MS, () => void this.#look()));
  }

  /** What this member tells its peers. A folder that was led back to an earlier cluster must not make that cluster stop itself. */
  get records(): readonly Supersession[] {
    return this.#records.filter((record) => !supersedes(record, this.#parts.own()));
  }

  /** Call this once the member has a quorum. Until then, the operator can still cancel the recovery. */
  publish(): void {
    for (const record of this.records) this.#publish(record, true);
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers.splice(0)) timer.cancel();
  }

  #publish(record: Supersession, isFirst: boolean): void {
    const { publish, clock, logger } = this.#parts;
    publish?.(record).catch((error: unknown) => {
      if (this.#isClosed) return;
      if (isFirst) {
        logger.log('warn', 'cannot yet record in the backup that the old cluster is superseded', {
          'old-cluster-id': record.clusterId,
          error: errorOf(error).message,
        });
      }
      const retry = clock.after(PUBLISH_RETRY_MS, () => {
        this.#timers.splice(this.#timers.indexOf(retry), 1);
        this.#publish(record, false);
      });
      this.#timers.push(retry);
    });
  }

  async #look(): Promise<void> {
    const idle = [...this.#parts.sources()].filter(([place]) => !this.#asked.has(place));
    await Promise.all(
      idle.map(async ([place, read]) => {
        this.#asked.add(place);
        const records = await read().catch(() => []);
        this.#asked.delete(place);
        for (const record of records) this.#consider(record, place);
      }),
    );
  }

  #consider(record: Supersession, place: string): void {
    const { dataDir, name, own } = this.#parts;
    if (this.#isClosed || !supersedes(record, own())) return;
    if (recordsIn(dataDir, 'overruled').some(({ by }) => by === record.by)) return;
    try {
      writeSmallFile(dataDir, 'member/superseded', `${formatSupersession(record)}\n`);
    } catch {
      // The member must stop even if its disk is full.
    }
    this.#fail(supersededError(record, place, name));
  }
}
