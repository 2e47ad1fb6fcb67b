/**
 * Checks the order of events in the Raft loop, using a disk whose syncs finish only when the test says so: that nothing
 * is acknowledged before it is durable, which work waits for a sync, and how the loop stops.
 */
import { noMetrics, silentLogger } from '@kv/base';
import { MvccStore } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { PutRequest, RangeRequest } from '@kv/proto';
import { toIndex, toNodeId, toTerm, type Term } from '@kv/raft';
import { StableLog, type Wal, type WalBatch, nodeFileSystem } from '@kv/wal';
import { beforeEach, describe, expect, it } from 'vitest';
import { ApplyMetrics } from '../state/apply-observer.js';
import { RequestField } from '../requests/entry-codec.js';
import { Quota } from '../state/quota.js';
import { foundingOf } from '../startup/founding.js';
import { defaultMemberConfig } from '../ports/member-config.js';
import { noPeers } from '../ports/peer-transport.js';
import { loadReplicatedState } from '../state/replicated-state.js';
import { RequestMetrics } from './request-metrics.js';
import type { Storage } from '../startup/storage.js';
import { noLock } from '../startup/log-lock.js';
import { FakeClock } from '../testing/index.js';
import { INLINE_ENTRIES_MAX, QUICK_SYNCS_MIN } from './inline-sync.js';
import { Replica } from './replica.js';

/** A fake WAL whose syncs finish only when the test says so. */
class ManualLog {
  appended: WalBatch[] = [];
  readonly #syncs: { readonly resolve: () => void; readonly reject: (error: Error) => void }[] = [];

  append(batch: WalBatch): void {
    this.appended.push(batch);
  }

  sync(): Promise<void> {
    return new Promise((resolve, reject) => this.#syncs.push({ resolve, reject }));
  }

  /** Whether the fake WAL accepts inline syncs. */
  quick = false;
  syncedNow = 0;

  syncNow(): boolean {
    if (this.quick) this.syncedNow += 1;
    return this.quick;
  }

  get syncsUnderWay(): number {
    return this.#syncs.length;
  }

  finishSync(error?: Error): void {
    const sync = this.#syncs.shift();
    if (error === undefined) sync?.resolve();
    else sync?.reject(error);
  }

  get entryCount(): number {
    return this.appended.reduce((sum, { entries }) => sum + entries.length, 0);
  }
}

let clock: FakeClock;
let log: ManualLog;
let replica: Replica;
let store: MvccStore;
let heard: string[];
let failures: Error[];
let logged: string[];
let receiver: Parameters<typeof noPeers.start>[1];

beforeEach(async () => {
  clock = new FakeClock();
  log = new ManualLog();
  heard = [];
  failures = [];
  logged = [];
  store = await MvccStore.open(new MemoryBackend());
  const founding = foundingOf(defaultMemberConfig);
  const recovered = {
    metadata: new Uint8Array(0),
    hardState: founding.hardState,
    entries: founding.entries,
    snapshot: {
      index: toIndex(0),
      term: toTerm(0),
      confState: {
        voters: [],
        learners: [],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      },
    },
    repair: undefined,
  };
  const storage: Storage = {
    dirs: { memberDir: '', snapDir: '', databasePath: '', walDir: '' },
    identity: founding,
    store,
    wal: log as unknown as Wal,
    logLock: noLock,
    log: StableLog.fromRecovered(recovered),
    recovered: { ...recovered, entriesBytes: 0, entriesCount: recovered.entries.length },
    introduced: [],
    isForced: false,
  };
  const observer = new ApplyMetrics(clock, silentLogger, noMetrics, 100);
  const requests = new RequestMetrics(clock, silentLogger, noMetrics, 300);
  replica = new Replica(
    defaultMemberConfig,
    storage,
    loadReplicatedState(store, defaultMemberConfig),
    new Quota(-1, () => 0),
    {
      clock,
      logger: { enabled: () => true, log: (_level, message) => void logged.push(message) },
      metrics: noMetrics,
      random: () => 0,
      peers: {
        ...noPeers,
        start: (_local, given) => {
          receiver = given;
        },
      },
      observer,
      requests,
      fileSystem: nodeFileSystem,
      openImage: () => new MemoryBackend(),
    },
    {
      exclusively: () => Promise.resolve(),
      deposed: () => undefined,
      failed: (error) => failures.push(error),
    },
  );
  replica.start({
    applied: (batch, _entries, answer) => {
      heard.push(`applied ${batch.changes.map(({ revision }) => revision).join(',')}`);
      if (batch.effects.some(({ type }) => type === 'termBegan')) replica.termBegan();
      answer();
    },
    restored: () => undefined,
  });
  await clock.settle();
  // Sync the member's vote for itself and the first entry of its term.
  while (log.syncsUnderWay > 0) {
    log.finishSync();
    await clock.settle();
  }
  expect(replica.leadership.isLeader).toBe(true);
  heard = [];
});

function put(name: string, onlyInTerm?: Term): void {
  const request = PutRequest.encode(PutRequest.create({ key: Buffer.from(name) })).finish();
  replica.proposer.propose(
    replica.proposer.draft(RequestField.put, request),
    {
      applied: () => heard.push(`${name} answered`),
      failed: (failure) => heard.push(`${name} ${failure}`),
    },
    onlyInTerm,
  );
}

function read(name: string): void {
  replica.readIndex.join({
    ready: () => heard.push(`${name} read at ${store.revision}`),
    failed: (failure) => heard.push(`${name} ${failure}`),
  });
}

describe('a put', () => {
  it('is applied, told and answered only after its entry is synced', async () => {
    put('a');
    await clock.settle();
    expect(log.syncsUnderWay).toBe(1);
    expect([heard, store.revision]).toEqual([[], 1]);
    log.finishSync();
    await clock.settle();
    expect(heard).toEqual(['applied 2', 'a answered']);
  });

  it('that arrives during a sync waits for the next one, with all that arrive until then', async () => {
    put('a');
    await clock.settle();
    const before = log.entryCount;
    for (let n = 0; n < 50; n++) put(`b${n}`);
    await clock.settle();
    expect(log.entryCount).toBe(before);
    log.finishSync();
    await clock.settle();
    expect(heard).toEqual(['applied 2', 'a answered']);
    expect([log.syncsUnderWay, log.entryCount]).toEqual([1, before + 50]);
    log.finishSync();
    await clock.settle();
    expect(heard).toHaveLength(2 + 1 + 50);
    expect(store.revision).toBe(52);
  });

  it('while the disk works on the next batch, the one before is applied and answered', async () => {
    put('a');
    await clock.settle();
    put('b');
    log.finishSync();
    await clock.settle();
    expect(heard).toEqual(['applied 2', 'a answered']);
    expect(log.syncsUnderWay).toBe(1);
  });

  it('bound to a term that is over is dropped, never proposed', async () => {
    const entries = log.entryCount;
    put('late', toTerm(1));
    put('now', toTerm(2));
    await clock.settle();
    expect(heard).toEqual(['late dropped']);
    expect(log.entryCount).toBe(entries + 1);
  });

  it('is refused when it is too large, before anything else', () => {
    const request = RangeRequest.encode(
      RangeRequest.create({ key: new Uint8Array(defaultMemberConfig.maxRequestBytes) }),
    ).finish();
    const draft = replica.proposer.draft(RequestField.put, request);
    replica.proposer.propose(draft, {
      applied: () => undefined,
      failed: (failure) => heard.push(failure),
    });
    expect(heard).toEqual(['requestTooLarge']);
  });

  it('that has no result in time fails, and its late result is told to nobody', async () => {
    put('a');
    await clock.settle();
    await clock.advance(7200);
    replica.tick();
    expect(heard).toEqual(['a timedOut']);
    log.finishSync();
    await clock.settle();
    expect(heard).toEqual(['a timedOut', 'applied 2']);
  });
});

describe('a put on a quick disk', () => {
  beforeEach(async () => {
    for (let n = 0; n < QUICK_SYNCS_MIN; n++) {
      put(`warm${n}`);
      await clock.settle();
      log.finishSync();
      await clock.settle();
    }
    heard = [];
    log.quick = true;
  });

  it('that is alone is synced, applied and answered in one turn', async () => {
    const { revision } = store;
    put('a');
    await clock.turns(1);
    expect([log.syncedNow, log.syncsUnderWay]).toEqual([1, 0]);
    expect(heard).toEqual([`applied ${revision + 1}`, 'a answered']);
  });

  it('that comes with others is synced and answered with them, if the disk takes next to no time', async () => {
    put('a');
    put('b');
    await clock.turns(1);
    expect([log.syncedNow, log.syncsUnderWay]).toEqual([1, 0]);
    expect(heard.slice(1)).toEqual(['a answered', 'b answered']);
  });

  it('that comes with many waits for the pool, where others can gather behind it', async () => {
    for (let n = 0; n <= INLINE_ENTRIES_MAX; n++) put(`many${n}`);
    await clock.settle();
    expect([log.syncedNow, log.syncsUnderWay, heard]).toEqual([0, 1, []]);
  });

  it('whose sync fails ends the member, and is answered to nobody', async () => {
    log.syncNow = () => {
      throw new Error('EIO');
    };
    put('a');
    await clock.settle();
    expect(failures.map(({ message }) => message)).toEqual(['EIO']);
    await replica.close();
    expect(heard).toEqual(['a stopped']);
  });
});

describe('a read', () => {
  it('needs no sync, and comes after what was answered before it', async () => {
    put('a');
    await clock.settle();
    log.finishSync();
    await clock.settle();
    read('r');
    await clock.settle();
    expect(heard.at(-1)).toBe('r read at 2');
    expect(log.syncsUnderWay).toBe(0);
  });

  it('that arrives after a put was answered sees it', async () => {
    put('a');
    read('before');
    await clock.settle();
    log.finishSync();
    await clock.settle();
    read('after');
    await clock.settle();
    expect(heard.filter((line) => line.startsWith('after'))).toEqual(['after read at 2']);
  });
});

it('a heartbeat that Raft refuses is logged once a minute, however often it arrives', async () => {
  const refusals = async (): Promise<number> => {
    receiver.receive({
      type: 'MsgHeartbeat',
      from: toNodeId(7n),
      to: foundingOf(defaultMemberConfig).memberId,
      term: toTerm(0),
      commit: toIndex(0),
      context: new Uint8Array(0),
    });
    await clock.settle();
    return logged.filter((message) => message === 'refused a message from another member').length;
  };
  expect(await refusals()).toBe(1);
  await clock.advance(59_000);
  expect(await refusals()).toBe(1);
  await clock.advance(1000);
  expect(await refusals()).toBe(2);
});

describe('the end', () => {
  it('a failed sync ends it at once: told once, answered to nobody as success, not tried again', async () => {
    put('a');
    await clock.settle();
    log.finishSync(new Error('EIO'));
    put('b');
    await clock.settle();
    expect(failures.map(({ message }) => message)).toEqual(['EIO']);
    expect(log.syncsUnderWay).toBe(0);
    await replica.close();
    expect(heard).toEqual(['a stopped', 'b stopped']);
  });

  it('closing waits for the sync that is under way, and applies nothing after it', async () => {
    put('a');
    await clock.settle();
    let closed = false;
    const closing = replica.close().then(() => {
      closed = true;
    });
    await clock.settle();
    expect(closed).toBe(false);
    log.finishSync();
    await closing;
    expect(heard).toEqual(['a stopped']);
    expect(store.revision).toBe(1);
  });
});
