/**
 * Deliberate bugs that show that the simulator detects them. For one simulation, each defect either wraps a port of the
 * members or replaces a method. The members' own code knows nothing about them.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Backend } from '@kv/mvcc';
import {
  kvService,
  PutRequest,
  RangeRequest,
  TxnRequest,
  watchService,
  WatchResponse,
} from '@kv/proto';
import { skipCommitInTermCheck } from '@kv/raft/testing';
import { LeaseEngine, Replica } from '@kv/member/internals';
import { crc32c } from '@kv/wire/crc32c';
import { CALM_NETWORK } from './network.js';
import type { Mistake } from './operator/actions.js';
import type { DamageKind, FaultKind, SimulationOptions } from './options.js';
import { forgottenRole, openReads, rememberedPermissions } from './planted-access.js';
import {
  forgottenAcknowledgements,
  forgottenFindings,
  ignoredWitnesses,
  noComparison,
  noScrub,
  outvotedByOne,
  unconfirmedSpare,
} from './planted-detection.js';
import { eagerSync } from './planted-disk.js';
import { cutsInMemoryOnly, featuresForAll, useInMemoryOnly } from './planted-feature.js';
import { oneLine, waitingForOneOnly } from './planted-lock.js';
import { agreementAfterStall, unsyncedWhenQuiet } from './planted-loop.js';
import {
  forgottenVotes,
  reusedReadIds,
  unconfirmedReadsInHandover,
  updatesThatMakeVoters,
} from './planted-raft.js';
import {
  foundingAfterRemoval,
  placeByAddress,
  repairFromAnyLeader,
  repairWithoutMajority,
  reusedIds,
} from './planted-repair.js';
import { uncheckedSnapshots } from './planted-snapshot.js';
import { all, changed, replaced, type Sabotage } from './sabotage.js';
import type { Check } from './violation.js';

export interface Defect {
  readonly name: string;
  /** The defect's number in the list of classic mistakes, or `+` for one that is specific to this project. */
  readonly row: number | '+';
  /** The checks that can catch this defect. Any of them may be the first to fail. */
  readonly caughtBy: readonly Check[];
  /** The defect must be caught by one of the seeds from 1 to this number. */
  readonly seedsMax: number;
  /** The first seed that catches the defect, if it is not 1. It is tried before all others. */
  readonly foundBySeed?: number;
  /** The simulation options that are overridden, so that the situations in which the defect matters occur often. */
  readonly overrides: Partial<SimulationOptions>;
  readonly install: () => Sabotage;
}

function often<Kind extends FaultKind | DamageKind = FaultKind>(
  ...kinds: readonly Kind[]
): ReadonlyMap<Kind, number> {
  return new Map(kinds.map((kind) => [kind, 1500]));
}

const crashes: Partial<SimulationOptions> = {
  machines: 3,
  syncMs: [5, 40],
  faultEveryMs: often('powerCut', 'blackout'),
};

/** The size of the store's state row. `POSITION` is the byte range of the consistent index and term within that row. */
const STATE_ROW_BYTES = 88;
const POSITION: readonly [number, number] = [4, 20];

/** A defect: the consistent index is written one transaction late, and not together with the entries' effects. */
function lateIndex(backend: Backend): Backend {
  let before: Uint8Array | undefined;
  return changed(backend, {
    writeRow: (bucket, key, value) => {
      if (value.length !== STATE_ROW_BYTES) {
        backend.writeRow(bucket, key, value);
        return;
      }
      const position = value.slice(...POSITION);
      const row = value.slice();
      row.set(before ?? position, POSITION[0]);
      const end = STATE_ROW_BYTES - 4;
      new DataView(row.buffer).setUint32(end, crc32c(row.subarray(0, end)));
      backend.writeRow(bucket, key, row);
      before = position;
    },
  });
}

/** A defect: a compaction deletes one record too many, which may be the newest version of a key. */
function greedyCompaction(backend: Backend): Backend {
  return changed(backend, {
    deleteRecords: (first, last) => {
      backend.deleteRecords(first, last + 1);
    },
  });
}

function bytesAsText(bytes: Uint8Array): Uint8Array {
  return Buffer.from(Buffer.from(bytes).toString('utf8'), 'utf8');
}

/** A defect: every read is served as a serializable read, without checking that the member is up to date. */
function withoutBarrier(path: string, request: Uint8Array): Uint8Array {
  if (path !== kvService.range.path) return request;
  return RangeRequest.encode({ ...RangeRequest.decode(request), serializable: true }).finish();
}

/** A defect: only the first two operations of a Txn are executed, as if it had failed midway without a rollback. */
function txnInPart(path: string, request: Uint8Array): Uint8Array {
  if (path !== kvService.txn.path) return request;
  const txn = TxnRequest.decode(request);
  const [success, failure] = [txn.success.slice(0, 2), txn.failure.slice(0, 2)];
  return TxnRequest.encode({ ...txn, success, failure }).finish();
}

function keysAsText(path: string, request: Uint8Array): Uint8Array {
  if (path === kvService.put.path) {
    const put = PutRequest.decode(request);
    return PutRequest.encode({ ...put, key: bytesAsText(put.key) }).finish();
  }
  if (path !== kvService.range.path) return request;
  const range = RangeRequest.decode(request);
  const [key, rangeEnd] = [bytesAsText(range.key), bytesAsText(range.rangeEnd)];
  return RangeRequest.encode({ ...range, key, rangeEnd }).finish();
}

/** A defect: a watcher gets a progress notification for a revision before it gets that revision's events. */
function earlyProgress(path: string, message: Uint8Array): readonly Uint8Array[] {
  if (path !== watchService.watch.path) return [message];
  const response = WatchResponse.decode(message);
  if (response.events.length === 0) return [message];
  return [WatchResponse.encode({ ...response, events: [], fragment: false }).finish(), message];
}

/** A defect: a deposed leader keeps revoking expired leases. */
function leasesOfTheDeposed(): () => void {
  return all(
    replaced(LeaseEngine.prototype, 'demote', () => () => undefined),
    replaced(LeaseEngine.prototype, 'confirmLeadership', () => (then) => {
      then(true);
    }),
  );
}

/** A defect: the leader keeps every entry that some member lacks, also if that member never returns. */
function logKeptForTheAbsent(): () => void {
  return replaced(
    Replica.prototype,
    'tick',
    (tick) =>
      function (this: Replica) {
        const [slowest] = [...this.status().progress.values()].sort((a, b) => a.match - b.match);
        this.retention.keepForRepair(slowest?.match);
        tick.call(this);
      },
  );
}

const calm: Partial<SimulationOptions> = { faultEveryMs: new Map() };
const partitions: Partial<SimulationOptions> = {
  machines: 3,
  faultEveryMs: often('isolation', 'pause', 'transfer'),
};

/**
 * Options under which a member with a slow disk lags behind acknowledged writes, and messages are delayed, duplicated
 * and reordered. Many clients keep a read waiting whenever the copy of an earlier response arrives.
 */
const lateAnswers: Partial<SimulationOptions> = {
  machines: 3,
  clients: 14,
  thinkMs: 1,
  syncMs: [1, 3],
  network: {
    ...CALM_NETWORK,
    delayMs: [0.5, 10],
    duplication: 1,
    straggling: 0.02,
    reordering: true,
  },
  faultEveryMs: new Map([['slowDisk', 500]]),
};

/**
 * Options under which leadership moves constantly. A new leader's first entry then commits later than the heartbeats
 * that confirm its leadership, so for a while it does not know that the last acknowledged write is committed.
 */
const newLeaders: Partial<SimulationOptions> = {
  machines: 3,
  clients: 12,
  thinkMs: 3,
  syncMs: [1, 40],
  network: { ...CALM_NETWORK, delayMs: [0.5, 5], loss: 0.1, reordering: true },
  faultEveryMs: new Map([['transfer', 100]]),
};

/** Options under which leaders are killed, elections collide, and a member loses power right after it has voted. */
const crashesAfterVotes: Partial<SimulationOptions> = {
  machines: 3,
  clients: 5,
  thinkMs: 20,
  syncMs: [1, 2],
  safetyMs: 15_000,
  network: { ...CALM_NETWORK, delayMs: [1, 60], loss: 0.1, reordering: true },
  faultEveryMs: new Map([
    ['voteCut', 30],
    ['kill', 500],
  ]),
  config: { preVote: false, electionTimeoutMs: 300, initialElectionTickAdvance: false },
};

const manyChanges: Partial<SimulationOptions> = {
  machines: 3,
  network: { ...CALM_NETWORK, delayMs: [0.5, 2] },
  faultEveryMs: new Map([
    ['churn', 150],
    ['membership', 300],
  ]),
  config: { strictReconfigCheck: false },
};

/**
 * Options under which members fall behind the retained log and need snapshots, and the network corrupts half of those.
 */
const damagedCopies: Partial<SimulationOptions> = {
  machines: 3,
  clients: 4,
  thinkMs: 30,
  network: { ...CALM_NETWORK, delayMs: [0.5, 2], damage: 0.5 },
  faultEveryMs: new Map([
    ['isolation', 1500],
    ['kill', 1500],
  ]),
  config: { snapshotCount: 10, snapshotCatchupEntries: 5, maxWals: 1, maxSnapshots: 1 },
};

/** Options under which permissions change constantly while clients send many requests. */
const manyUsers: Partial<SimulationOptions> = {
  machines: 3,
  clients: 5,
  thinkMs: 30,
  faultEveryMs: new Map(),
  users: { everyMs: 50 },
};

/** Options under which one of three members is soon damaged. Clients do little, so that no read or compaction comes upon the damage first. */
function damagedBy(...kinds: readonly DamageKind[]): Partial<SimulationOptions> {
  return {
    machines: 3,
    clients: 1,
    thinkMs: 1500,
    safetyMs: 8000,
    faultEveryMs: often(),
    damageEveryMs: often(...kinds),
  };
}

/** The defects of repairs do not concern the founding, and a majority founds the cluster sooner. */
const REPAIRING = { autopilot: true, strictFounding: false };

/** Options under which a cluster with `--autopilot` runs briefly, and then has a majority of its disks damaged. */
const damagedMajority: Partial<SimulationOptions> = {
  ...damagedBy(),
  thinkMs: 100,
  safetyMs: 3000,
  config: REPAIRING,
  damagesMajority: true,
};

/** Options under which the careless operator makes these mistakes in a cluster with `--autopilot`. */
function carelessly(...mistakes: readonly Mistake[]): Partial<SimulationOptions> {
  return {
    ...damagedBy(),
    config: REPAIRING,
    operator: { mistakes, everyMs: 700, foundsAlone: false, hasBackup: false },
  };
}

export const defects: readonly Defect[] = [
  {
    name: 'ack-before-sync',
    row: 1,
    caughtBy: ['log-matching', 'durability', 'linearizability', 'start', 'state-machine'],
    seedsMax: 10,
    foundBySeed: 5,
    overrides: crashes,
    install: () => ({ fileSystem: eagerSync }),
  },
  {
    name: 'apply-before-durable-on-one-member',
    row: 2,
    caughtBy: ['log-matching', 'durability', 'linearizability', 'start', 'state-machine'],
    seedsMax: 80,
    foundBySeed: 63,
    overrides: crashes,
    install: () => ({
      fileSystem: (fileSystem, machine) => (machine === 0 ? eagerSync(fileSystem) : fileSystem),
    }),
  },
  {
    name: 'index-in-another-transaction',
    row: 3,
    caughtBy: ['state-machine', 'start'],
    seedsMax: 10,
    overrides: crashes,
    install: () => ({ backend: lateIndex }),
  },
  {
    name: 'no-read-barrier',
    row: 4,
    caughtBy: ['linearizability', 'history-read'],
    seedsMax: 10,
    foundBySeed: 2,
    overrides: partitions,
    install: () => ({ request: withoutBarrier }),
  },
  {
    name: 'read-id-reused',
    row: 5,
    caughtBy: ['linearizability'],
    seedsMax: 40,
    foundBySeed: 4,
    overrides: lateAnswers,
    install: () => ({ remove: reusedReadIds() }),
  },
  {
    name: 'read-before-commit-in-term',
    row: 6,
    caughtBy: ['linearizability'],
    seedsMax: 100,
    overrides: newLeaders,
    install: () => ({ remove: skipCommitInTermCheck() }),
  },
  {
    name: 'vote-not-persisted',
    row: 7,
    caughtBy: ['log-matching', 'state-machine', 'member-ended', 'durability', 'linearizability'],
    seedsMax: 300,
    foundBySeed: 274,
    overrides: crashesAfterVotes,
    install: () => ({ remove: forgottenVotes() }),
  },
  {
    name: 'revoke-without-leadership',
    row: 8,
    caughtBy: ['lease-early', 'lease-answer'],
    seedsMax: 20,
    foundBySeed: 4,
    overrides: { ...partitions, clients: 5, thinkMs: 30 },
    install: () => ({ remove: leasesOfTheDeposed() }),
  },
  {
    name: 'compaction-takes-the-newest',
    row: 9,
    caughtBy: [
      'linearizability',
      'history-read',
      'state-machine',
      'start',
      'state-hash',
      'member-ended',
      'watch-reliable',
      // Every member rejects the damaged snapshots that the others send, so the cluster stops making progress.
      'convergence',
      'progress',
    ],
    seedsMax: 10,
    overrides: { ...crashes, safetyMs: 15_000 },
    install: () => ({ backend: greedyCompaction }),
  },
  {
    name: 'progress-before-events',
    row: 10,
    caughtBy: ['watch-bookmarkable'],
    seedsMax: 10,
    overrides: calm,
    install: () => ({ written: earlyProgress }),
  },
  {
    name: 'resumed-from-header',
    row: 11,
    caughtBy: ['watch-resumable'],
    seedsMax: 40,
    foundBySeed: 2,
    overrides: { ...crashes, watchers: 3, thinkMs: 20 },
    install: () => ({ resumesFromHeader: true }),
  },
  {
    name: 'transaction-in-part',
    row: 12,
    caughtBy: ['exactly-once', 'linearizability', 'durability'],
    seedsMax: 10,
    overrides: calm,
    install: () => ({ request: txnInPart }),
  },
  {
    name: 'snapshot-without-checksum',
    row: 14,
    caughtBy: ['member-ended', 'start', 'state-hash', 'state-machine', 'linearizability'],
    seedsMax: 40,
    overrides: damagedCopies,
    install: uncheckedSnapshots,
  },
  {
    name: 'update-makes-voters',
    row: '+',
    caughtBy: ['membership'],
    seedsMax: 20,
    foundBySeed: 2,
    overrides: manyChanges,
    install: () => ({ remove: updatesThatMakeVoters() }),
  },
  {
    name: 'feature-for-all',
    row: '+',
    caughtBy: ['state-machine'],
    seedsMax: 5,
    overrides: {
      ...calm,
      machines: 3,
      upgrades: { olderMachines: 1, everyMs: 3000 },
      config: { revisionTimesIntervalMs: 200 },
    },
    install: () => ({ remove: featuresForAll() }),
  },
  {
    name: 'log-cut-in-memory-only',
    row: '+',
    caughtBy: ['state-machine'],
    seedsMax: 5,
    overrides: { ...calm, machines: 1, featureSwitchEveryMs: 1500 },
    install: () => ({ remove: cutsInMemoryOnly() }),
  },
  {
    name: 'permission-remembered',
    row: '+',
    caughtBy: ['state-machine', 'linearizability'],
    seedsMax: 5,
    overrides: manyUsers,
    install: () => ({ remove: rememberedPermissions() }),
  },
  {
    name: 'reads-for-everybody',
    row: '+',
    caughtBy: ['linearizability'],
    seedsMax: 5,
    overrides: manyUsers,
    install: () => ({ remove: openReads() }),
  },
  {
    name: 'role-forgotten-at-start',
    row: '+',
    caughtBy: ['state-machine', 'linearizability'],
    seedsMax: 10,
    overrides: { ...manyUsers, faultEveryMs: often('kill', 'isolation') },
    install: () => ({ remove: forgottenRole() }),
  },
  {
    name: 'waits-for-one-only',
    row: '+',
    caughtBy: ['linearizability'],
    seedsMax: 5,
    overrides: oneLine,
    install: () => ({ remove: waitingForOneOnly() }),
  },
  {
    name: 'keys-as-text',
    row: 15,
    caughtBy: ['exactly-once', 'linearizability', 'durability', 'history-read'],
    seedsMax: 10,
    overrides: calm,
    install: () => ({ request: keysAsText }),
  },
  {
    name: 'client-resends',
    row: 16,
    caughtBy: ['exactly-once'],
    seedsMax: 20,
    overrides: { ...partitions, faultEveryMs: often('clientCut', 'pause') },
    install: () => ({ resends: true }),
  },
  {
    name: 'witnesses-ignored',
    row: '+',
    caughtBy: ['state-hash'],
    seedsMax: 10,
    foundBySeed: 2,
    overrides: damagedBy('rollback'),
    install: () => ({ remove: ignoredWitnesses() }),
  },
  {
    name: 'acknowledgements-forgotten',
    row: '+',
    caughtBy: ['member-ended'],
    seedsMax: 5,
    overrides: damagedBy(),
    install: () => ({ remove: forgottenAcknowledgements() }),
  },
  {
    name: 'finding-forgotten-at-start',
    row: '+',
    caughtBy: ['state-hash'],
    seedsMax: 10,
    foundBySeed: 2,
    overrides: damagedBy('rollback'),
    install: () => ({ remove: forgottenFindings() }),
  },
  {
    name: 'store-never-scrubbed',
    row: '+',
    caughtBy: ['state-hash'],
    seedsMax: 40,
    foundBySeed: 5,
    overrides: damagedBy('bitFlip'),
    install: () => ({ remove: noScrub() }),
  },
  {
    name: 'spare-without-asking',
    row: '+',
    caughtBy: ['member-ended'],
    seedsMax: 20,
    overrides: {
      ...damagedBy(),
      thinkMs: 100,
      safetyMs: 2000,
      clockRates: [1, 1, 1],
      damagesSimultaneously: true,
    },
    install: () => ({ remove: unconfirmedSpare() }),
  },
  {
    name: 'stores-never-compared',
    row: '+',
    caughtBy: ['state-hash'],
    seedsMax: 40,
    overrides: damagedBy('alteration'),
    install: () => ({ remove: noComparison() }),
  },
  {
    name: 'quota-use-not-stored',
    row: '+',
    caughtBy: ['state-machine'],
    seedsMax: 10,
    overrides: { machines: 3, faultEveryMs: often('kill'), quotaEveryMs: 300 },
    install: () => ({ remove: useInMemoryOnly() }),
  },
  {
    name: 'outvoted-by-one',
    row: '+',
    caughtBy: ['member-ended'],
    seedsMax: 60,
    foundBySeed: 8,
    overrides: { ...damagedBy('alteration'), faultEveryMs: often('pause'), safetyMs: 20_000 },
    install: () => ({ remove: outvotedByOne() }),
  },
  {
    name: 'repair-without-majority',
    row: '+',
    caughtBy: ['durability', 'membership'],
    seedsMax: 60,
    foundBySeed: 17,
    overrides: damagedMajority,
    install: () => ({ remove: repairWithoutMajority() }),
  },
  {
    name: 'repair-from-differing-leader',
    row: '+',
    caughtBy: ['durability'],
    seedsMax: 60,
    foundBySeed: 7,
    overrides: damagedMajority,
    install: () => ({ remove: repairFromAnyLeader() }),
  },
  {
    name: 'old-id-reused',
    row: '+',
    caughtBy: ['durability'],
    seedsMax: 10,
    foundBySeed: 2,
    overrides: { ...damagedBy('rollback'), config: REPAIRING },
    install: () => ({ remove: reusedIds() }),
  },
  {
    name: 'removed-founder-founds-again',
    row: '+',
    caughtBy: ['durability'],
    seedsMax: 10,
    foundBySeed: 2,
    overrides: carelessly('wipe', 'remove'),
    install: () => ({ remove: foundingAfterRemoval() }),
  },
  {
    name: 'stranger-takes-a-place',
    row: '+',
    caughtBy: ['membership'],
    seedsMax: 10,
    foundBySeed: 2,
    overrides: carelessly('stranger'),
    install: () => ({ remove: placeByAddress() }),
  },
  {
    name: 'stale-read-in-handover',
    row: '+',
    caughtBy: ['linearizability', 'history-read'],
    seedsMax: 40,
    foundBySeed: 10,
    overrides: {
      machines: 3,
      // A client whose write is held sends no reads, so there are many clients with long pauses.
      clients: 60,
      thinkMs: 400,
      safetyMs: 8000,
      syncMs: [1, 2],
      network: { ...CALM_NETWORK, straggling: 0.005 },
      faultEveryMs: new Map([
        ['transfer', 150],
        ['oneWay', 2000],
      ]),
      outbreakEveryMs: 5000,
      config: { stepAside: true },
    },
    install: () => ({ remove: unconfirmedReadsInHandover() }),
  },
  {
    name: 'log-kept-for-the-absent',
    row: '+',
    caughtBy: ['progress'],
    seedsMax: 5,
    overrides: { ...calm, machines: 3, safetyMs: 2000, breaksMinority: true },
    install: () => ({ remove: logKeptForTheAbsent() }),
  },
  {
    name: 'quiet-member-skips-its-sync',
    row: '+',
    caughtBy: ['log-matching', 'durability', 'linearizability', 'start', 'state-machine'],
    seedsMax: 10,
    overrides: crashes,
    install: () => ({ remove: unsyncedWhenQuiet() }),
  },
  {
    name: 'overdue-tick-counts-as-agreement',
    row: '+',
    caughtBy: ['log-matching', 'durability', 'linearizability', 'state-machine'],
    seedsMax: 20,
    foundBySeed: 5,
    overrides: {
      machines: 3,
      clients: 8,
      thinkMs: 30,
      safetyMs: 8000,
      syncMs: [1, 3],
      // The defect does harm only if the followers lack an entry of the stalled leader.
      network: { ...CALM_NETWORK, delayMs: [0.5, 10], loss: 0.3 },
      faultEveryMs: new Map([['starvation', 300]]),
    },
    install: () => ({ remove: agreementAfterStall() }),
  },
];

/** One defect for each distinct profile of faults (its `overrides`). Healthy members must pass under each of them. */
export const profileDefects: readonly Defect[] = defects.filter(
  ({ overrides }, at) =>
    defects.findIndex((other) => isDeepStrictEqual(other.overrides, overrides)) === at,
);

export function findDefect(name: string): Defect | undefined {
  return defects.find((defect) => defect.name === name);
}
