/**
 * Responses that are measured and sent in steps are byte for byte those of the simple encoding in memory. A second store executes each
 * request at once and gives the expected bytes. Writes, compactions and other reads come between the steps, and clients stall or leave.
 */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { MvccStore, valueOf } from '@kv/mvcc';
import { runRangeQuery } from '@kv/mvcc/internal';
import type { Key, KeyRange, LeaseId, RangeQuery, ReadView, Revision, WriteTxn } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { RpcCode } from '@kv/rpc';
import { expect, it } from 'vitest';
import { READER_STALL_MS } from '../../ports/request-limits.js';
import type { Compare, RangeCommand, TxnCommand, TxnOp } from '../../requests/command.js';
import type { RangeOutcome, TxnOpOutcome, TxnOutcome } from '../../requests/outcome.js';
import { wholeRange } from '../../state/kv.js';
import { seededRandom } from '../../testing/index.js';
import { PartedCall } from '../../testing/parted-call.js';
import { ReaderBench } from '../../testing/reader-bench.js';
import { encodeResponse, responseSize, type FullOpOutcome } from './kv-encode.js';

/** The first seed has a budget that is small enough to force responses in parts. */
const SEEDS = fixedThenNewSeeds(1, 2);
const KEYS = 700;

class Requests {
  readonly #random: (bound: number) => number;
  readonly #store: MvccStore;

  constructor(random: (bound: number) => number, store: MvccStore) {
    this.#random = random;
    this.#store = store;
  }

  pick<T>(...choices: readonly T[]): T {
    return choices[this.#random(choices.length)] as T;
  }

  key(n = this.#random(KEYS)): Key {
    return `k${String(n).padStart(5, '0')}` as Key;
  }

  /** Values share long prefixes, are prefixes of each other, and are often equal. */
  value(): Buffer {
    const prefix = Buffer.alloc(this.#random(30) === 0 ? 17_000 : this.pick(0, 3, 200, 200), 'p');
    const tail = Array.from({ length: this.#random(6) }, () => this.pick(0, 112, 255));
    return Buffer.concat([prefix, Buffer.from(tail)]);
  }

  keys(widthMax = KEYS): KeyRange {
    const start = this.#random(KEYS);
    const end = this.key(start + this.#random(widthMax));
    const some: KeyRange = { type: 'range', start: this.key(start), end };
    const single: KeyRange = { type: 'single', key: this.key() };
    return widthMax < KEYS
      ? this.pick<KeyRange>(some, single)
      : this.pick<KeyRange>(some, some, single, { type: 'all' });
  }

  revision(): number {
    const lowest = Math.max(1, this.#store.compactRevision);
    return lowest + this.#random(this.#store.revision - lowest + 1);
  }

  range(): RangeCommand {
    const bound = (): number => (this.#random(8) === 0 ? this.revision() : 0);
    const query: RangeQuery = {
      range: this.keys(),
      limit: this.pick(0, 0, 1, this.#random(40), this.#random(KEYS)),
      sortOrder: this.pick('none', 'ascend', 'descend'),
      sortTarget: this.pick('key', 'key', 'key', 'version', 'create', 'mod', 'value'),
      keysOnly: this.#random(5) === 0,
      countOnly: this.#random(12) === 0,
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    };
    const revision = this.pick(0, 0, this.revision());
    return { type: 'range', query, revision, serializable: true, sortKnown: true };
  }

  compare(): Compare {
    const operand = this.pick<Compare['operand']>(
      { target: this.pick('version', 'create', 'mod'), counter: this.pick(0, 1, this.revision()) },
      { target: 'value', value: this.value() },
      { target: 'lease', lease: 0n as LeaseId },
    );
    return {
      range: this.keys(),
      operand,
      result: this.pick('equal', 'notEqual', 'greater', 'less'),
    };
  }

  op(depth: number): TxnOp {
    const kind = this.#random(10);
    const prevKv = this.#random(2) === 0;
    if (kind < 3) return this.range();
    if (kind < 4) return { type: 'deleteRange', range: this.keys(60), prevKv };
    if (kind < 5 && depth < 2) return this.txn(() => this.op(depth + 1));
    const lease = this.pick(0n, 0n, 7n) as LeaseId;
    const key = this.key();
    return {
      type: 'put',
      key,
      value: this.value(),
      lease,
      prevKv,
      ignoreValue: false,
      ignoreLease: false,
    };
  }

  txn(op: () => TxnOp): TxnCommand {
    const ops = (): TxnOp[] => Array.from({ length: this.#random(7) }, op);
    const compares = Array.from({ length: this.#random(3) }, () => this.compare());
    return { type: 'txn', compares, success: ops(), failure: ops() };
  }
}

function holds(view: ReadView, { range, operand, result }: Compare): boolean {
  const { kvs } = runRangeQuery(view, wholeRange(range));
  if (kvs.length === 0 && operand.target === 'value') return false;
  return (kvs.length === 0 ? [undefined] : kvs).every((kv) => {
    const counters = { version: kv?.version, create: kv?.createRevision, mod: kv?.modRevision };
    let order = 0;
    if ('counter' in operand) order = (counters[operand.target] ?? 0) - operand.counter;
    else if ('lease' in operand) order = Number((kv?.lease ?? 0n) - operand.lease);
    else if ('value' in operand && kv) order = Buffer.compare(valueOf(kv), operand.value);
    const relations = {
      equal: order === 0,
      notEqual: order !== 0,
      greater: order > 0,
      less: order < 0,
    };
    return result === 'unknown' || relations[result];
  });
}

/**
 * The reference implementation of a Txn. It chooses all branches first, and returns a function that executes them with
 * every key-value pair in memory.
 */
function planSimply(txn: WriteTxn, command: TxnCommand, isNested = false): () => TxnOutcome {
  const succeeded = command.compares.every((compare) => holds(txn.view(), compare));
  const ops = (succeeded ? command.success : command.failure).map((op) =>
    op.type === 'txn' ? planSimply(txn, op, true) : () => executeSimply(txn, op),
  );
  return () => {
    const responses = ops.map((execute) => execute());
    return { type: 'txn', revision: isNested ? 0 : txn.view().revision, succeeded, responses };
  };
}

function executeSimply(txn: WriteTxn, op: Exclude<TxnOp, TxnCommand>): TxnOpOutcome {
  if (op.type === 'empty') return op;
  if (op.type === 'range') return rangeSimply(txn, op);
  if (op.type === 'put') {
    const previous = op.prevKv ? txn.view().get(op.key) : undefined;
    return { type: 'put', revision: txn.put(op.key, op.value, op.lease).modRevision, previous };
  }
  const previous = op.prevKv ? txn.range(wholeRange(op.range)).kvs : [];
  const deleted = txn.deleteRange(op.range);
  return { type: 'deleteRange', revision: txn.view().revision, deleted, previous };
}

function rangeSimply(txn: WriteTxn, { revision, query }: RangeCommand): RangeOutcome {
  const view = revision === 0 ? txn.view() : (txn.read(revision as Revision) as ReadView);
  return { type: 'range', revision: txn.view().revision, ...runRangeQuery(view, query) };
}

async function run(seed: number): Promise<{ whole: number; parted: number }> {
  const random = seededRandom(seed);
  const bench = await ReaderBench.open(seed % 3 === 0 ? Infinity : 4_000_000);
  const { store, reader, headers, budget } = bench;
  const model = await MvccStore.open(new MemoryBackend());
  const requests = new Requests(random, store);
  const otherClients = budget.open({ client: 'test', what: 'ballast', shed: () => undefined });
  const calls: { call: PartedCall; expected: Buffer; isWrite: boolean }[] = [];
  const expectOf = (isWrite: boolean, execute: (txn: WriteTxn) => FullOpOutcome): PartedCall => {
    const txn = model.begin();
    txn.beginRequest();
    const outcome = execute(txn);
    txn.endRequest();
    txn.end();
    const call = new PartedCall(new Uint8Array(0));
    call.room = requests.pick(1, 50_000, Infinity);
    calls.push({
      call,
      isWrite,
      expected: encodeResponse(headers, outcome, responseSize(headers, outcome)),
    });
    return call;
  };
  const write = (commands: readonly (() => TxnCommand)[], compacts: boolean): void => {
    const txn = store.begin();
    const answers = commands.map((make) => {
      const command = make();
      const call = expectOf(true, (other) => planSimply(other, command)());
      return { call, outcome: bench.execute(txn, command) };
    });
    if (compacts) txn.compact(store.revision);
    txn.end();
    for (const { call, outcome } of answers) reader.respondToWrite(call, outcome);
  };
  const puts = (): TxnCommand => {
    const success = Array.from({ length: 200 }, () => requests.op(2)).filter(
      ({ type }) => type === 'put',
    );
    return { type: 'txn', compares: [], success, failure: [] };
  };
  write(
    Array.from({ length: 12 }, () => puts),
    false,
  );

  for (let n = 0; n < 500; n++) {
    const action = random(100);
    const open = calls.filter(({ call }) => call.end === undefined);
    const some = open[random(open.length)]?.call;
    if (action < 14) {
      const command = requests.range();
      reader.range(
        expectOf(false, (txn) => rangeSimply(txn, command)),
        command,
        0,
      );
    } else if (action < 18) {
      // Use only ranges at the current revision. A compaction that runs during the compares could make a range at an
      // old revision fail, which the model cannot foresee.
      const command = requests.txn(() => ({ ...requests.range(), revision: 0 }));
      reader.txn(
        expectOf(false, (txn) => planSimply(txn, command)()),
        command,
        0,
      );
    } else if (action < 26) {
      const mixed = (): TxnCommand => requests.txn(() => requests.op(0));
      write([mixed, requests.pick(mixed, puts)], random(4) === 0);
    } else if (action < 28) bench.compact(requests.revision());
    else if (action < 34) bench.removeCompacted();
    else if (action < 35) some?.cancel();
    else if (action < 38) otherClients.hold(requests.pick(0, 3_050_000));
    else if (action < 39) await bench.clock.advance(requests.pick(1000, 1000, READER_STALL_MS));
    else if (action < 44) await bench.clock.settle();
    else if (action < 65) some?.read();
    else for (const step of bench.steps.splice(random(bench.steps.length), 3)) step();
  }
  otherClients.close();
  while (calls.some(({ call }) => call.end === undefined)) {
    for (const { call } of calls) call.read();
    await bench.clock.settle();
    bench.runSteps();
  }

  const seen = { whole: 0, parted: 0 };
  for (const { call, expected, isWrite } of calls) {
    if (call.end?.type === 'failed') {
      expect(call.end.error.message).toMatch(/read nothing|held back compaction|memory/);
      if (isWrite) expect(call.end.error.code).toBe(RpcCode.unavailable);
    }
    const received = call.response ?? Buffer.concat(call.parts);
    const wanted = call.response === undefined ? expected.subarray(0, received.length) : expected;
    expect(wanted.equals(received)).toBe(true);
    if (call.response !== undefined) seen[call.byteLength === undefined ? 'whole' : 'parted']++;
  }
  expect(bench.held).toEqual({ pins: 0, budgetBytes: 0, keptBytes: 0 });
  expect(bench.removeCompacted()).toBe(true);
  return seen;
}

it(
  'responses in steps equal those built in memory',
  async () => {
    let whole = 0;
    let parted = 0;
    for (const seed of SEEDS) {
      const seen = await run(seed).catch((cause: unknown) => {
        throw new Error(`seed ${seed} fails`, { cause });
      });
      whole += seen.whole;
      parted += seen.parted;
    }
    expect(whole).toBeGreaterThan(0);
    expect(parted).toBeGreaterThan(0);
  },
  Math.max(120_000, SEEDS.length * 20_000),
);
