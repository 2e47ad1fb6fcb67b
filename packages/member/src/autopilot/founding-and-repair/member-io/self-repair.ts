/** The interface through which a process runs the member's state machine: before it opens a damaged member, and for one without a WAL. */
import { loadSnapshots, readLog } from '@kv/wal';
import { invariant } from '@kv/wire';
import { withDefaults, type ResolvedPorts } from '../../../member-ports.js';
import type { Joining } from '../../../ports/bootstrap-network.js';
import { DamageError, MemberError } from '../../../ports/errors.js';
import type { MemberConfig } from '../../../ports/member-config.js';
import { ConflictFile } from '../../../tasks/integrity/conflict-file.js';
import { WITHOUT_DATA } from '../../../startup/abridged-log.js';
import { dataDirOf, type DataDir } from '../../../startup/data-dir.js';
import { decodeIdentity, type Identity } from '../../../startup/founding.js';
import {
  clusterFilePath,
  readClusterFile,
  writeClusterFile,
  type KnownCluster,
} from '../cluster-file.js';
import { readInstance, spendInstance } from '../instance-file.js';
import type { Damage } from '../member-machine/types.js';
import { complete, runWithoutData } from './bootstrap.js';
import { isFailedRead, isRemoval, isRepairable, lostIn } from './damage.js';
import { flagsOf } from './flags.js';
import type { JoinProcedure, RepairHost, SelfRepairPorts } from './ports.js';
import { findInterruptedRepair } from './repair-file.js';
import { Runner, type Continuation, type RunOptions } from './runner.js';

/** Carries the new identity that the cluster has granted to an open member over to the next start in the same process. */
class GrantedRepair extends DamageError {
  readonly joining: Joining;

  constructor(message: string, joining: Joining) {
    super('log', message);
    this.joining = joining;
  }
}

/** Gets one member ready to be opened. Use a new object for each start. */
export class SelfRepair {
  readonly #config: MemberConfig;
  readonly #ports: ResolvedPorts;
  readonly #host: RepairHost;
  readonly #dirs: DataDir;
  /** The identity that the cluster has given to this process, until the WAL is created with it. */
  #granted: Joining | undefined;

  constructor(config: MemberConfig, ports: SelfRepairPorts) {
    this.#config = config;
    this.#ports = withDefaults(ports);
    this.#host = ports.host;
    this.#dirs = dataDirOf(config.dataDir, config.walDir);
  }

  /**
   * Call this before `Member.load`, with the error that ended the previous run, if any. It repairs that damage, or completes an interrupted
   * repair, and waits for the cluster without a time limit. It rejects if the cluster refuses: with `failure` itself if that is a removal.
   */
  async prepare(failure?: Error): Promise<void> {
    const { fileSystem, lockLog } = this.#ports;
    const { memberDir, snapDir, walDir } = this.#dirs;
    fileSystem.makeDirectory(memberDir);
    const error = findInterruptedRepair(fileSystem, memberDir) ?? failure;
    if (error === undefined) return;
    if (!isRepairable(this.#config, error)) throw error;
    this.#refuseIfHoldingLostWrites(error);
    for (const directory of [snapDir, walDir]) fileSystem.makeDirectory(directory);
    const lock = lockLog(walDir);
    try {
      this.#granted = await (error instanceof GrantedRepair
        ? this.#accept(error.joining)
        : this.#repair(error));
    } finally {
      lock.release();
    }
  }

  /** See `BootstrapNetwork.decide`. `join` is the procedure of `--join`, if the member has that flag. */
  async decide(join?: JoinProcedure): Promise<Joining | undefined> {
    return (
      this.#takeGranted() ?? complete(await this.#runWithoutData(join), this.#config, this.#ports)
    );
  }

  /**
   * Asks for a new id while the member is still open on files that were deleted, so that it gives them up only once the cluster has
   * granted that. It touches no file. Resolves with the error to pass to `prepare` at the next start, and rejects if the cluster refuses.
   */
  async awaitGrant(failure: Error, signal: AbortSignal, known: KnownCluster): Promise<Error> {
    const { peerUrls: _, ...own } = known;
    const damage: Damage = { lost: 'log', reason: failure.message, own, kind: 'stillOpen' };
    const outcome = await this.#runDamaged(damage, known, { failure, signal });
    invariant(outcome.type === 'granted', 'a lost log is repaired by a new id');
    return new GrantedRepair(failure.message, outcome.joining);
  }

  /** Call this when the member is ready. From then on, a removal is final for its `instanceId`. */
  noteReady(): Promise<void> {
    return spendInstance(this.#ports.fileSystem, this.#config);
  }

  /** The error has no cause, because that would make it repairable too. */
  #refuseIfHoldingLostWrites({ message }: Error): void {
    const { fileSystem } = this.#ports;
    const { memberDir } = this.#dirs;
    const file = new ConflictFile(fileSystem, memberDir);
    if (file.read(readClusterFile(fileSystem, memberDir).memberId) === undefined) return;
    throw new MemberError(
      'damaged_data',
      `${message}. Autopilot does not repair this member, because ${file.path} records that it holds committed writes that other members have lost`,
    );
  }

  #takeGranted(): Joining | undefined {
    const granted = this.#granted;
    this.#granted = undefined;
    return granted;
  }

  #runWithoutData(join: JoinProcedure | undefined): Promise<Continuation> {
    return runWithoutData(this.#config, this.#ports, this.#host, join);
  }

  #runDamaged(damage: Damage, known: KnownCluster, options: RunOptions): Promise<Continuation> {
    const abilities = { hasHost: true, hasBackup: false, canLogIn: this.#host.logIn !== undefined };
    // A member that has had data never founds, whatever its flags say.
    const flags = flagsOf(this.#config, { type: 'listed' }, abilities);
    const { fileSystem } = this.#ports;
    const instance =
      damage.kind === 'stillOpen' ? undefined : readInstance(fileSystem, this.#config);
    const start = { known, record: undefined, damage, instance, nonce: '' };
    return new Runner(this.#config, this.#ports, this.#host).run(flags, start, options);
  }

  async #accept(joining: Joining): Promise<Joining> {
    const { clusterId, memberId: formerId, others } = joining;
    const known = { clusterId, formerId, peerUrls: others.flatMap(({ peerUrls }) => peerUrls) };
    await writeClusterFile(this.#ports.fileSystem, this.#dirs.memberDir, known);
    await new Runner(this.#config, this.#ports, this.#host).replace('log');
    return joining;
  }

  async #repair(failure: Error): Promise<Joining | undefined> {
    const known = readClusterFile(this.#ports.fileSystem, this.#dirs.memberDir);
    const identity = await this.#readIdentity();
    const { memberId, clusterId } = identity ?? known;
    const file = known.memberId === memberId && known.clusterId === clusterId ? known : undefined;
    const isLogIntact = lostIn(failure) === 'store' && identity !== undefined;
    // A restore reuses the ids. Only the file shows that the log belongs to the same starting state as the cluster's store.
    const keepsLog = isLogIntact && file !== undefined;
    if (isLogIntact && !keepsLog) {
      const message =
        'autopilot cannot keep the log and the ID, because cluster.json does not name this member';
      this.#ports.logger.log('warn', message, { path: clusterFilePath(this.#dirs.memberDir) });
    }
    const damage: Damage = {
      lost: keepsLog ? 'store' : 'log',
      reason: failure.message,
      own: {
        memberId,
        clusterId,
        fingerprint: file?.fingerprint,
        clusterIdentity: file?.clusterIdentity,
      },
      kind: isRemoval(failure) ? 'removal' : isFailedRead(failure) ? 'failedRead' : 'plain',
    };
    const outcome = await this.#runDamaged(damage, known, { failure });
    return outcome.type === 'granted' ? outcome.joining : undefined;
  }

  /** Returns undefined if the WAL is missing or damaged. */
  async #readIdentity(): Promise<Identity | undefined> {
    const { fileSystem } = this.#ports;
    const { snapDir, walDir } = this.#dirs;
    try {
      const { snapshots } = await loadSnapshots(snapDir, fileSystem);
      return decodeIdentity(
        readLog(walDir, { snapshots, fileSystem, abridge: WITHOUT_DATA }).metadata,
      );
    } catch (error) {
      const isMissing = error instanceof Error && 'code' in error && error.code === 'not-found';
      if (isMissing || lostIn(error) === 'log') return undefined;
      throw error;
    }
  }
}
