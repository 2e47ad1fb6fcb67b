/**
 * The ports of a member, and their defaults. A port is an injected interface to the outside world, such as the clock,
 * the disk or the network.
 */
import {
  noMetrics,
  silentLogger,
  systemClock,
  systemRandom,
  type Clock,
  type Logger,
  type Metrics,
  type Random,
} from '@kv/base';
import { MemoryBudget } from '@kv/load';
import { SqliteBackend, type Backend, type RequestResult } from '@kv/mvcc';
import { defaultMvccLimits } from '@kv/mvcc/internal';
import type { Entry } from '@kv/raft';
import { nodeFileSystem, type FileSystem } from '@kv/wal';
import { SEGMENT_BYTES } from '@kv/wal/internal';
import type { AuditLog } from './ports/audit.js';
import { noNetwork, type BootstrapNetwork } from './ports/bootstrap-network.js';
import type { MemoryGauge } from './ports/memory.js';
import { noPasswords, type PasswordHasher } from './ports/passwords.js';
import { noPeers, type PeerTransport } from './ports/peer-transport.js';
import type { SignedTokens } from './ports/signed-tokens.js';
import { lockLog, noLock, type Lock } from './startup/log-lock.js';

/**
 * The dependencies that a caller can inject into a member. All are optional, and the defaults suit a member that has a
 * process to itself.
 */
export interface MemberPorts {
  readonly clock?: Clock;
  readonly logger?: Logger;
  readonly metrics?: Metrics;
  readonly random?: Random;
  /** The file system that holds the WAL and the snapshot files. */
  readonly fileSystem?: FileSystem;
  /**
   * Measures the memory of the process, so that writes can be refused when it is nearly full. Without it, the member
   * accepts writes until it runs out of memory.
   */
  readonly memory?: MemoryGauge;
  /**
   * Triggers a minor garbage collection. It is called while large responses are read, to free their buffers early. The
   * default does nothing.
   */
  readonly collectYoungGarbage?: () => void;
  /** Starts a full garbage collection. It is called when a burst of writes has left much garbage. */
  readonly collectGarbage?: () => void;
  /**
   * Limits the memory that is held on behalf of clients. The transports share the same budget. The default has no
   * limit.
   */
  readonly budget?: MemoryBudget;
  /** The size of a WAL segment file. The default is 64 MB, as in etcd. */
  readonly walSegmentBytes?: number;
  /** The maximum number of applied batches that share one commit of the store. The default is 64. */
  readonly commitBatchesMax?: number;
  /**
   * Locks the WAL directory against other members. It needs a lock of its own because `--wal-dir` can put it outside
   * the data directory. The default lock is released when the process exits. On a `fileSystem` without locks, the
   * default is not to lock.
   */
  readonly lockLog?: (directory: string) => Lock;
  /** Opens the database at this path, and fails if another process has it open. The default opens it with SQLite. */
  readonly openBackend?: (path: string) => Backend | Promise<Backend>;
  /**
   * Opens a database snapshot that was received from another member, while this member's own store stays open. The
   * default opens it with SQLite.
   */
  readonly openImage?: (path: string) => Backend | Promise<Backend>;
  readonly peers?: PeerTransport;
  /** The network through which a member queries its peers before it takes part in Raft. The default reaches no peer. */
  readonly bootstrap?: BootstrapNetwork;
  /** Hashes and verifies passwords. Without it, passwords cannot be set or checked. */
  readonly passwords?: PasswordHasher;
  /**
   * Signs and verifies tokens (JWT). If it is given, it replaces the simple tokens that each member keeps in memory.
   */
  readonly signedTokens?: SignedTokens;
  /** Receives the audit records. Without it, nothing is audited. */
  readonly audit?: AuditLog;
  /**
   * Resolves with the highest revision that the cluster is known to have reached, for example by its backup, or with 0. A forced start asks
   * for it, and skips beyond it. It must not reject.
   */
  readonly highestRevision?: () => Promise<number>;
  readonly witness?: Witness;
}

/**
 * Observes each applied batch before any client gets a response. The simulator and audits use it. It must not throw or
 * change anything.
 */
export interface Witness {
  /**
   * `entries` are consecutive, and the first few may have been applied before. `changes` are the results of the newly
   * applied ones. The watch events of a very large request are left out; see `omittedRange`.
   */
  applied(entries: readonly Entry[], changes: readonly RequestResult[]): void;
}

type OptionalPorts = 'audit' | 'collectGarbage' | 'memory' | 'signedTokens' | 'witness';

/** The member's injected dependencies after defaults have been filled in. The optional ones have no default. */
export type ResolvedPorts = Required<Omit<MemberPorts, OptionalPorts>> &
  Pick<MemberPorts, OptionalPorts>;

export function withDefaults(ports: MemberPorts): ResolvedPorts {
  const { fileSystem = nodeFileSystem } = ports;
  return {
    clock: ports.clock ?? systemClock,
    logger: ports.logger ?? silentLogger,
    metrics: ports.metrics ?? noMetrics,
    random: ports.random ?? systemRandom,
    fileSystem,
    walSegmentBytes: ports.walSegmentBytes ?? SEGMENT_BYTES,
    commitBatchesMax: ports.commitBatchesMax ?? defaultMvccLimits.commitBatchesMax,
    lockLog: ports.lockLog ?? (fileSystem.lock === undefined ? () => noLock : lockLog),
    openBackend: ports.openBackend ?? ((path) => SqliteBackend.open(path)),
    openImage: ports.openImage ?? ((path) => SqliteBackend.openImage(path)),
    peers: ports.peers ?? noPeers,
    bootstrap: ports.bootstrap ?? noNetwork,
    passwords: ports.passwords ?? noPasswords,
    budget: ports.budget ?? new MemoryBudget({ limitBytes: Infinity }),
    highestRevision: ports.highestRevision ?? (() => Promise.resolve(0)),
    collectYoungGarbage: ports.collectYoungGarbage ?? (() => undefined),
    ...(ports.signedTokens === undefined ? {} : { signedTokens: ports.signedTokens }),
    ...(ports.audit === undefined ? {} : { audit: ports.audit }),
    ...(ports.collectGarbage === undefined ? {} : { collectGarbage: ports.collectGarbage }),
    ...(ports.memory === undefined ? {} : { memory: ports.memory }),
    ...(ports.witness === undefined ? {} : { witness: ports.witness }),
  };
}
