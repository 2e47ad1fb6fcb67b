/**
 * The damaged member's side of a repair. It runs while the member is closed, so nothing is served, voted or acknowledged meanwhile. DESIGN.md
 * ("Repair") has the safety argument.
 *
 * ```
 *   lost store:  ask ─▶ fetch and verify a copy ─▶ set the store aside ─▶ record the copy in the WAL ─▶ start
 *   lost log:    ask ─▶ get a new id ─▶ set the store and the WAL aside ─▶ start as a learner
 * ```
 */
import { MvccError } from '@kv/mvcc';
import { loadSnapshots, readLog } from '@kv/wal';
import { withDefaults, type ResolvedPorts } from '../member-ports.js';
import type { Joining } from '../ports/bootstrap-network.js';
import { errorOf, MemberError, type Lost } from '../ports/errors.js';
import type { MemberId } from '../ports/ids.js';
import { hexOf } from '../ports/int64.js';
import type { MemberConfig } from '../ports/member-config.js';
import { FINDING_NAME } from '../services/integrity/finding-file.js';
import { readClusterFile, writeClusterFile } from '../services/repair/cluster-file.js';
import { NO_LEADER, type Decision, type RepairRequest } from '../services/repair/protocol.js';
import { dataDirOf, type DataDir } from '../startup/data-dir.js';
import { decodeIdentity, foundingOf, type Identity } from '../startup/founding.js';
import { RECORD_NAME } from '../startup/log-place.js';
import { Asker, type Response } from './asker.js';
import { isFailedRead, isRemoval, isRepairable, lostIn } from './damage.js';
import type { RepairHost, SelfRepairPorts } from './ports.js';
import { beginReplacing, endReplacing, findInterruptedRepair } from './repair-file.js';
import { fetchStore, lacksRoom, recordStore, type Offered } from './replacement-store.js';

/** How long a lone founder listens for former peers before it founds its cluster. Running members dial twice a second. */
const LISTEN_MS = 1500;
/** How often a member that was told of its removal tries to reach the cluster before it accepts that. */
const REMOVAL_ROUNDS = 4;
/** A member whose store may still open waits this many election timeouts for a leader, before it returns to restore the quorum. */
const LEADERLESS_ELECTIONS = 5;
const NO_ROOM_PAUSE_MS = 5000;
const LOGIN_PAUSE_MS = 1000;

const NO_RESPONSE = 'no other member responds';
const NO_LEADER_HINT =
  'a repair needs a quorum of healthy members. Start those that are down. If a majority has lost its data, see "Recover from a lost quorum" in the manual';
const OLDER_PEER = 'a member runs etcd or an older release';

interface FailedJoin {
  readonly peerUrls?: readonly string[];
  readonly memberId?: MemberId | undefined;
}

type Request = Omit<RepairRequest, 'secret'>;

/** Repairs one member before it is opened. Use a new object for each start. */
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
    for (const directory of [snapDir, walDir]) fileSystem.makeDirectory(directory);
    const lock = lockLog(walDir);
    try {
      await this.#repair(error);
    } finally {
      lock.release();
    }
  }

  /**
   * See `BootstrapNetwork.rejoin`. It finds out whether the cluster knows this member although its data directory is empty, and if so gets it
   * a new id. `failedJoin` is what `--join` has learned before it failed: the cluster's peer URLs, and the member that has this one's.
   */
  async rejoin(failedJoin?: FailedJoin): Promise<Joining | undefined> {
    const granted = this.#granted;
    this.#granted = undefined;
    const { autopilot, forceNewCluster, initialClusterState } = this.#config;
    if (granted !== undefined || autopilot !== true || forceNewCluster) return granted;
    const { fileSystem } = this.#ports;
    const known = readClusterFile(fileSystem, this.#dirs.memberDir);
    const request = {
      lost: 'log',
      reason: 'the data directory is empty',
      memberId: failedJoin?.memberId ?? known.memberId,
    } as const;
    const asker = this.#asker(request, [...known.peerUrls, ...(failedJoin?.peerUrls ?? [])]);
    const mayFound = initialClusterState === 'new' && known.peerUrls.length === 0;
    if (!asker.knowsPeers()) {
      if (!mayFound && failedJoin === undefined) return undefined;
      await asker.wait('a member without data listens for former peers', undefined, LISTEN_MS);
      if (!mayFound && !asker.knowsPeers()) return undefined;
    }
    for (let isKnown = false; ;) {
      const response = await asker.ask();
      if (response === undefined) {
        if (asker.hasOlderPeer && !isKnown) return undefined;
        if (mayFound && !isKnown && (await this.#hasNoBackup(asker))) return undefined;
        await asker.wait(
          NO_RESPONSE,
          'this member has no data. If it should have, check --data-dir, and that its disk is mounted',
        );
        continue;
      }
      const { decision, isLeader } = response;
      if (decision.type === 'stranger' && (isLeader || !isKnown)) return undefined;
      if (!isKnown) {
        this.#logAsking(request);
        // Otherwise the member would found a cluster if it were restarted while its peers are down.
        await writeClusterFile(fileSystem, this.#dirs.memberDir, {
          ...known,
          peerUrls: asker.urls,
        });
      }
      isKnown = true;
      if (decision.type === 'identity') return this.#joining(decision, response);
      await this.#wait(
        asker,
        decision,
        'this member has run before, but its data directory is empty',
      );
    }
  }

  async #repair(error: Error): Promise<void> {
    const { request, peerUrls } = await this.#describe(error);
    const asker = this.#asker(request, peerUrls);
    // Nearly always an operator has removed the member, and then it exits without a word about repairs.
    let isInDoubt = isRemoval(error);
    if (!isInDoubt) this.#logAsking(request);
    const { clock, logger } = this.#ports;
    const patienceMs = isFailedRead(error)
      ? LEADERLESS_ELECTIONS * this.#config.electionTimeoutMs
      : Infinity;
    for (let rounds = 1, ledMs = clock.monotonicMs(); ; rounds++) {
      const response = await asker.ask();
      if (response?.isLeader === true) ledMs = clock.monotonicMs();
      else if (clock.monotonicMs() - ledMs >= patienceMs) {
        logger.log(
          'warn',
          'autopilot starts the member on its damaged store, because the cluster has no leader without it',
        );
        return;
      }
      const { decision = this.#withoutResponse(asker, rounds) } = response ?? {};
      if (isInDoubt) {
        if (response === undefined ? rounds >= REMOVAL_ROUNDS : isFinal(decision)) {
          logger.log('info', 'autopilot does not repair a member that was removed');
          throw error;
        }
        isInDoubt = response === undefined;
        if (!isInDoubt) this.#logAsking(request);
      }
      if (decision.type === 'stranger' && response?.isLeader === true) {
        throw refusal(error.message, 'the cluster has no such member');
      }
      if (response !== undefined && decision.type === 'identity') {
        await this.#replace('log', () => Promise.resolve());
        this.#granted = this.#joining(decision, response);
        return;
      }
      if (response !== undefined && decision.type === 'store') {
        if (await this.#replaceStore(asker, response.url, decision)) return;
      } else await this.#wait(asker, decision, error.message);
    }
  }

  /** Reads what is left of the member's identity, and decides whether its log can be kept. */
  async #describe(error: Error): Promise<{
    readonly request: Omit<Request, 'peerUrls'>;
    readonly peerUrls: readonly string[];
  }> {
    const known = readClusterFile(this.#ports.fileSystem, this.#dirs.memberDir);
    const identity = await this.#readIdentity();
    const { memberId, clusterId } = identity ?? known;
    const own = known.memberId === memberId && known.clusterId === clusterId ? known : undefined;
    // A restore reuses the ids. Only the file shows that the log belongs to the same starting state as the cluster's store.
    const keepsLog = lostIn(error) === 'store' && identity !== undefined && own !== undefined;
    const request = {
      lost: keepsLog ? 'store' : 'log',
      reason: error.message,
      memberId,
      clusterId,
      fingerprint: own?.fingerprint,
    } as const;
    return { request, peerUrls: known.peerUrls };
  }

  /** Returns undefined if the WAL is missing or damaged. */
  async #readIdentity(): Promise<Identity | undefined> {
    const { fileSystem } = this.#ports;
    const { snapDir, walDir } = this.#dirs;
    try {
      const { snapshots } = await loadSnapshots(snapDir, fileSystem);
      return decodeIdentity(readLog(walDir, { snapshots, fileSystem }).metadata);
    } catch (error) {
      const isMissing = error instanceof Error && 'code' in error && error.code === 'not-found';
      if (isMissing || lostIn(error) === 'log') return undefined;
      throw error;
    }
  }

  /** Resolves with false if the member has to ask again. */
  async #replaceStore(asker: Asker, url: string, offered: Offered): Promise<boolean> {
    const ports = this.#ports;
    const lack = lacksRoom(offered, this.#dirs, ports);
    if (lack !== undefined) {
      await asker.wait(
        lack,
        'free some space. If the folder member/set-aside exists, you may delete it',
        NO_ROOM_PAUSE_MS,
      );
      return false;
    }
    const fields = {
      'remote-peer-url': url,
      'snapshot-index': offered.index,
      bytes: offered.bytes,
    };
    ports.logger.log(
      'info',
      "autopilot fetches the leader's store, on which a majority agrees",
      fields,
    );
    let reason = "the transfer of the leader's store broke off";
    const meta = await fetchStore(asker, url, offered, this.#dirs, ports).catch(
      (error: unknown) => {
        if (!(error instanceof MvccError) || lostIn(error) === undefined) throw error;
        reason = "the copy of the leader's store arrived damaged";
        return undefined;
      },
    );
    if (meta === undefined) {
      await asker.wait(reason);
      return false;
    }
    await this.#replace('store', () => recordStore(meta, offered, this.#dirs, this.#config, ports));
    ports.logger.log('info', 'autopilot replaced the store, and kept the log and the ID', fields);
    return true;
  }

  async #replace(lost: Lost, then: () => Promise<void>): Promise<void> {
    const { fileSystem, logger } = this.#ports;
    const { memberDir } = this.#dirs;
    await beginReplacing(fileSystem, memberDir, lost);
    const folder = await this.#host.setAside(lost);
    logger.log('info', 'autopilot set the damaged data aside', { lost, path: folder });
    await then();
    await endReplacing(
      fileSystem,
      memberDir,
      lost === 'log' ? [FINDING_NAME, RECORD_NAME] : [FINDING_NAME],
    );
  }

  #asker(request: Omit<Request, 'peerUrls'>, urls: readonly string[]): Asker {
    const { initialCluster, initialAdvertisePeerUrls: peerUrls, name } = this.#config;
    const configured = initialCluster.flatMap((member) =>
      member.name === name ? [] : member.peerUrls,
    );
    return new Asker({ ...request, peerUrls }, [...urls, ...configured], this.#ports, this.#host);
  }

  #withoutResponse(asker: Asker, rounds: number): Decision {
    if (asker.hasOlderPeer) return { type: 'refused', reason: OLDER_PEER };
    // A member that knows no peer gives them a few rounds to dial in.
    return !asker.knowsPeers() && rounds > 2 * REMOVAL_ROUNDS
      ? { type: 'refused', reason: 'it knows no other member' }
      : { type: 'waiting', reason: NO_RESPONSE };
  }

  /** Waits before the next request. Throws if the cluster has refused. `problem` says what is wrong with the member. */
  async #wait(asker: Asker, decision: Decision, problem: string): Promise<void> {
    if (decision.type === 'refused') throw refusal(problem, decision.reason);
    if (decision.type !== 'needsLogin') {
      const reason = decision.type === 'waiting' ? decision.reason : NO_LEADER;
      return asker.wait(reason, reason === NO_LEADER ? NO_LEADER_HINT : undefined);
    }
    const { logIn } = this.#host;
    if (logIn === undefined) {
      const needed =
        'a peer certificate that the leader verifies, or --join-user with the role root';
      throw refusal(problem, `authentication is on, so a new ID needs ${needed}`);
    }
    try {
      asker.useToken(await logIn(decision.clientUrls));
      await asker.wait('the member has logged in');
    } catch (error) {
      const hint = 'check --join-user, its password, and --join-cacert';
      await asker.wait(`the login failed: ${errorOf(error).message}`, hint, LOGIN_PAUSE_MS);
    }
  }

  /** Resolves with true if the backup shows no earlier history of the cluster that this member would found. */
  async #hasNoBackup(asker: Asker): Promise<boolean> {
    const { findBackup } = this.#host;
    if (findBackup === undefined) return true;
    const { clusterId } = foundingOf(this.#config);
    const address = await findBackup(clusterId);
    if (address === undefined) return true;
    const problem = `this member has no data, but ${address} has a backup of its cluster ${hexOf(clusterId)}`;
    const remedy =
      'check --data-dir, and that its disk is mounted. If the data is lost, restore the backup with "kvutl snapshot restore". To found a new ' +
      'cluster instead, use another --initial-cluster-token';
    if (!asker.knowsPeers()) throw new MemberError('damaged_data', `${problem}: ${remedy}`);
    await asker.wait(`${problem}, and ${NO_RESPONSE}`, remedy, LOGIN_PAUSE_MS);
    return false;
  }

  #joining({ memberId, clusterId }: Identity, { members }: Response): Joining {
    this.#ports.logger.log(
      'info',
      'autopilot gave this member a new ID, and it returns as a learner',
      {
        'local-member-id': memberId,
        'cluster-id': clusterId,
      },
    );
    const others = members
      .filter(({ id }) => id !== memberId)
      .map((member) => ({ ...member, isLearner: false, name: '', clientUrls: [] }));
    return { memberId, clusterId, others };
  }

  #logAsking({ lost, reason }: Pick<Request, 'lost' | 'reason'>): void {
    this.#ports.logger.log('warn', 'autopilot asks the cluster to repair this member', {
      lost,
      reason,
      hint: 'do not remove this member unless the cluster refuses the repair',
    });
  }
}

const isFinal = ({ type }: Decision): boolean => type === 'stranger' || type === 'refused';

/** The error has no `cause`, so that it is not taken for damage to repair. */
function refusal(problem: string, reason: string): MemberError {
  return new MemberError(
    'damaged_data',
    `autopilot cannot repair this member: ${reason}. The damage: ${problem}`,
  );
}
