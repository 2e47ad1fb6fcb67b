/**
 * Runs the whole `undo` command against a model of the store, with concurrent writers, expiring leases, signals, a closed output, and
 * requests that are lost, delayed or unanswered. The command is repeated or resumed until it succeeds.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findCommand, flagSetOf, fromBytes, toBytes } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import { kvService, type RangeRequest, type TxnRequest } from '@kv/proto/kv';
import type { LeaseTimeToLiveRequest } from '@kv/proto/lease';
import { afterAll, expect, test } from 'vitest';
import { isSame, keyAfter, type Content } from '../src/changes/store.js';
import { undo } from '../src/commands/history/undo.js';
import { commandTree } from '../src/commands/table.js';
import type { CommandContext } from '../src/context.js';
import { ExitError } from '../src/exit.js';
import { OutputClosed, type StopSignal } from '../src/io.js';
import { forSeeds, LEASES, ModelStore, pick, type Random } from './model-store.js';

const PREFIXES = ['/registry/', '/app/'];
const EXCLUDED = '/app/beat';
const dir = mkdtempSync(join(tmpdir(), 'kvctl-undo-model-'));
let plans = 0;
afterAll(() => {
  rmSync(dir, { recursive: true, force: true });
});

const keyOf = (random: Random): string =>
  pick(random, [...PREFIXES, ...PREFIXES, EXCLUDED, '/other/']) + String(random(6));
const isInScope = (key: string): boolean =>
  PREFIXES.some((prefix) => key.startsWith(prefix)) && !key.startsWith(EXCLUDED);

/** Serves the RPCs that `undo` uses, and checks each write that it applies. */
class ModelServer {
  readonly store = new ModelStore();
  /** The keys that other clients, or the end of a lease, have changed since the first run began. */
  readonly disturbed = new Set<string>();
  /** The keys that the end of a lease has deleted. */
  readonly expired = new Set<string>();
  /** The keys that `undo` has written, in order. */
  readonly written: string[] = [];
  /** The revision at which the plan in use was made. */
  plannedAt = 0n;
  signal: (() => void) | undefined;
  readonly #random: Random;
  readonly #opsMax: number;
  readonly #delayed: TxnRequest[] = [];
  /** Failed assertions. The command would catch them if they were thrown. */
  readonly violations: string[] = [];
  #outage = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#opsMax = pick(random, [2, 4, 128]);
    for (let edit = 10 + random(40); edit > 0; edit--) {
      const content = { value: `v${random(3)}`, lease: pick(random, [0n, 0n, 0n, 0n, ...LEASES]) };
      this.store.commit([[keyOf(random), random(4) === 0 ? undefined : content]]);
    }
  }

  readonly call = async (method: unknown, request: unknown): Promise<unknown> => {
    if (method === kvService.range) return this.#range(request as RangeRequest);
    if (method === kvService.txn) return this.#txn(request as TxnRequest);
    const isAlive = await this.store.hasLease((request as LeaseTimeToLiveRequest).ID);
    return { grantedTTL: isAlive ? 60n : 0n };
  };

  deliverDelayed(): void {
    for (const request of this.#delayed.splice(0)) this.#apply(request);
  }

  async #range({ key, rangeEnd, revision, limit }: RangeRequest): Promise<unknown> {
    const start = fromBytes(key);
    const span = { start, end: fromBytes(rangeEnd) || keyAfter(start) };
    const { pairs, more } = await this.store.page(span, revision, Number(limit) || 1);
    const kvs = pairs.map((pair) => ({
      ...pair,
      key: toBytes(pair.key),
      value: toBytes(pair.value),
    }));
    return { header: { clusterId: 1n, revision: this.store.revision }, kvs, more };
  }

  #txn(request: TxnRequest): unknown {
    const random = this.#random;
    this.#disturb();
    if (request.compare.length > this.#opsMax) {
      throw new KvError('tooManyOps', 'too many operations', { outcome: 'definite' });
    }
    if (this.#outage === 0 && random(8) === 0) this.#outage = 1 + random(4);
    if (this.#outage === 0) return { succeeded: this.#apply(request) };
    this.#outage--;
    const fate = pick(random, ['refused', 'requestLost', 'responseLost', 'delayed']);
    if (fate === 'responseLost') this.#apply(request);
    if (fate === 'delayed') this.#delayed.push(request);
    throw new KvError('connectionLost', fate, {
      outcome: fate === 'refused' ? 'definite' : 'unknown',
    });
  }

  #disturb(): void {
    const { store } = this;
    const random = this.#random;
    if (random(3) === 0) this.deliverDelayed();
    if (random(12) === 0) this.signal?.();
    if (random(6) === 0) {
      const key = keyOf(random);
      const lease = pick(random, [0n, ...store.leases]);
      store.commit([[key, { value: `other ${store.revision}`, lease }]]);
      this.disturbed.add(key);
    }
    const [lease] = store.leases;
    if (lease !== undefined && random(30) === 0) {
      for (const pair of store.at().values()) {
        if (pair.lease !== lease) continue;
        this.disturbed.add(pair.key);
        this.expired.add(pair.key);
      }
      store.expire(lease);
    }
  }

  #apply({ compare, success }: TxnRequest): boolean {
    const state = this.store.at();
    const holds = compare.every(
      ({ key, targetUnion }) =>
        (state.get(fromBytes(key))?.modRevision ?? 0n) === targetUnion?.value,
    );
    if (!holds) return false;
    const changes = success.map(({ request }): [string, Content | undefined] => {
      if (request?.$case === 'requestDeleteRange') return [fromBytes(request.value.key), undefined];
      if (request?.$case !== 'requestPut') throw new Error('undo only puts and deletes');
      const { key, value, lease } = request.value;
      return [fromBytes(key), { value: fromBytes(value), lease }];
    });
    const require = (isTrue: boolean, problem: string): void => {
      if (!isTrue) this.violations.push(problem);
    };
    const objects = changes.filter(([key]) => key.startsWith('/registry/'));
    require(objects.length <= 1, 'two objects share a revision');
    for (const [key, content] of changes) {
      const { lease = 0n, modRevision = 0n } = state.get(key) ?? {};
      require(isInScope(key), `${key} is not in the scope`);
      require(lease === 0n && (content?.lease ?? 0n) === 0n, `${key} has a lease`);
      require(modRevision <= this.plannedAt, `${key} changed after the plan`);
      this.written.push(key);
    }
    this.store.commit(changes);
    return true;
  }
}

interface Line {
  readonly key?: string;
  readonly write?: boolean;
  readonly after?: unknown;
  readonly outcome?: string;
  readonly result?: string;
  readonly written?: number;
  readonly not_written?: number;
  readonly unknown?: number;
}

/** `lines` is empty if the output is closed. */
async function run(
  server: ModelServer,
  words: readonly string[],
  isClosed: boolean,
): Promise<{ readonly isDone: boolean; readonly lines: readonly Line[] }> {
  const { path, args } = findCommand(commandTree, ['undo', '--yes', '-w', 'json', ...words]);
  const flags = flagSetOf(path);
  flags.parse(args);
  let stdout = '';
  const io = {
    stdout: (bytes: string) => {
      if (isClosed) throw new OutputClosed();
      stdout += bytes;
    },
    stderr: () => undefined,
    onStop: (signals: readonly StopSignal[], listener: () => void) => {
      expect(signals).toContain('SIGHUP');
      server.signal = listener;
    },
  };
  const configuration = { config: { requestBytesMax: Infinity }, connect: () => server };
  const context = { flags, args: flags.args, io, configure: () => configuration };
  const isDone = await undo(context as unknown as CommandContext).then(
    (code) => code === 0,
    (error: unknown) => {
      if (!(error instanceof ExitError)) throw error;
      return false;
    },
  );
  server.deliverDelayed();
  const lines = stdout.split('\n').slice(0, -1);
  return { isDone, lines: lines.map((line) => JSON.parse(line) as Line) };
}

test('undo reports what it wrote, harms no other client, and finishes when it is run again', async () => {
  const seen = { unknown: 0, resumed: 0, repeated: 0 };
  await forSeeds(async (random) => {
    const server = new ModelServer(random);
    const { store } = server;
    const wanted = pick(random, [...store.states.keys()]);
    const [before, target] = [store.at(), store.at(wanted)];
    const scope = [...PREFIXES.map((prefix) => `--prefix=${prefix}`), `--exclude=${EXCLUDED}`];
    const skipping = ['--gone-leases=skip', ...(random(2) === 0 ? ['--skip-changed'] : [])];
    let file = '';
    for (let runs = 0, isDone = false; !isDone; runs++) {
      expect(runs).toBeLessThan(100);
      let words = [`--resume=${file}`];
      if (existsSync(file) && random(2) === 0) seen.resumed++;
      else {
        if (runs > 0) seen.repeated++;
        file = join(dir, `plan-${++plans}`);
        server.plannedAt = store.revision;
        words = [...scope, `--to=${wanted}`, `--plan-file=${file}`];
      }
      const start = server.written.length;
      const result = await run(server, [...words, ...skipping], random(8) === 0);
      ({ isDone } = result);
      expect(server.violations).toEqual([]);
      checkReport(result.lines, server.written.slice(start), server);
      seen.unknown += result.lines.at(-1)?.unknown ?? 0;
    }
    for (const key of new Set([...before.keys(), ...target.keys()])) {
      if (server.disturbed.has(key)) continue;
      const isLeased = [before, target].some((state) => (state.get(key)?.lease ?? 0n) !== 0n);
      const expected = isInScope(key) && !isLeased ? target : before;
      expect(isSame(store.at().get(key), expected.get(key)), key).toBe(true);
    }
  }, 200);
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(0);
});

/** `now` are the keys that this run has written. */
function checkReport(lines: readonly Line[], now: readonly string[], server: ModelServer): void {
  if (lines.length === 0) return;
  const planned = lines.flatMap(({ key, write }) => (write === true ? [key ?? ''] : []));
  expect(now).toEqual(planned.filter((key) => now.includes(key)));
  const { result, written = 0, not_written: unwritten = 0, unknown = 0 } = lines.at(-1) ?? {};
  if (result === undefined) {
    expect(now).toEqual([]);
    return;
  }
  expect(written + unwritten + unknown).toBe(planned.length);
  expect(now.length).toBeLessThanOrEqual(written + unknown);
  // A planned deletion also counts as written if the end of a lease has made it first.
  const made = lines.filter(
    ({ key = '', write, after }) =>
      write === true &&
      (server.written.includes(key) || (after === undefined && server.expired.has(key))),
  );
  expect(written).toBeLessThanOrEqual(made.length);
  for (const { key, outcome } of lines)
    if (outcome === 'not_written') expect(now).not.toContain(key);
}
