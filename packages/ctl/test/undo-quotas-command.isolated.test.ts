/** Goal: `undo` and `import` respect quotas, and their advice is safe to follow. Method: the commands on a model of a server with one quota. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findCommand, flagSetOf, fromBytes, toBytes } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import { kvService, type RangeRequest, type TxnRequest } from '@kv/proto/kv';
import { quotaExceededError, writeRateError } from '@kv/proto/quota-errors';
import { quotasService } from '@kv/proto/quotas';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { keyAfter, type Content } from '../src/changes/store.js';
import { importKeys } from '../src/commands/history/import.js';
import { undo } from '../src/commands/history/undo.js';
import { commandTree } from '../src/commands/table.js';
import type { CommandContext } from '../src/context.js';
import { ExitError } from '../src/exit.js';
import { ModelStore } from './model-store.js';

const dir = mkdtempSync(join(tmpdir(), 'kvctl-undo-quotas-'));
let files = 0;
afterAll(() => {
  rmSync(dir, { recursive: true, force: true });
});
afterEach(() => {
  vi.useRealTimers();
});

type Change = readonly [string, Content | undefined];

const keys = (start: string, length: number, value: string | undefined): Change[] =>
  Array.from({ length }, (_, n) => [
    `/q/${start}${100 + n}`,
    value === undefined ? undefined : { value, lease: 0n },
  ]);
const bytesOf = (state: ReadonlyMap<string, Content>): number =>
  [...state].reduce((sum, [key, { value }]) => sum + key.length + value.length, 0);
const refusal = ({ message }: { message: string }): KvError =>
  new KvError('unrecognized', message, { outcome: 'definite', details: message });

class Server {
  readonly store = new ModelStore();
  readonly plan = join(dir, `plan-${++files}`);
  readonly limits = { keys: 0, bytes: 0, rate: 0 };
  /** For each transaction that was applied, its number of changes and the number of keys after it. */
  readonly writes: { readonly changes: number; readonly keys: number }[] = [];
  isListed = true;
  rateRefusals = 0;
  quotaRefusals = 0;
  output = '';

  readonly call = async (method: unknown, request: RangeRequest & TxnRequest): Promise<unknown> => {
    await Promise.resolve();
    if (method === quotasService.list) return { quotas: this.isListed ? [this.#quota()] : [] };
    if (method === kvService.range) return this.#range(request);
    const responses = request.success.flatMap(({ request: op }) =>
      op?.$case === 'requestRange'
        ? { response: { $case: 'responseRange', value: this.#range(op.value) } }
        : [],
    );
    return { succeeded: responses.length > 0 || this.#txn(request), responses };
  };

  #quota(): unknown {
    const { store, limits } = this;
    return {
      prefix: toBytes('/q/'),
      maxKeys: BigInt(limits.keys),
      maxBytes: BigInt(limits.bytes),
      marginBytes: 0n,
      maxBytesPerSecond: BigInt(limits.rate),
      usedKeys: BigInt(store.at().size),
      usedBytes: BigInt(bytesOf(store.at())),
    };
  }

  #range({ key, rangeEnd, revision }: RangeRequest): unknown {
    const start = fromBytes(key);
    const end = fromBytes(rangeEnd) || keyAfter(start);
    const kvs = [...this.store.at(revision).values()]
      .filter((pair) => pair.key >= start && pair.key < end)
      .sort((a, b) => (a.key < b.key ? -1 : 1))
      .map((pair) => ({ ...pair, key: toBytes(pair.key), value: toBytes(pair.value) }));
    return { header: { clusterId: 1n, revision: this.store.revision }, kvs, more: false };
  }

  #txn({ compare, success }: TxnRequest): boolean {
    const { store, limits } = this;
    if (compare.length > 128) throw new KvError('tooManyOps', 'too many', { outcome: 'definite' });
    const before = store.at();
    const holds = compare.every(
      ({ key, targetUnion }) =>
        targetUnion?.value === (before.get(fromBytes(key))?.modRevision ?? 0n),
    );
    if (!holds) return false;
    if (this.rateRefusals-- > 0) throw refusal(writeRateError('/q/', limits.rate));
    const changes = success.flatMap(({ request }): Change[] => {
      if (request?.$case === 'requestDeleteRange')
        return [[fromBytes(request.value.key), undefined]];
      if (request?.$case !== 'requestPut') return [];
      return [[fromBytes(request.value.key), { value: fromBytes(request.value.value), lease: 0n }]];
    });
    const after = new Map<string, Content>(before);
    for (const [key, content] of changes) {
      if (content === undefined) after.delete(key);
      else after.set(key, content);
    }
    for (const [unit, old, use] of [
      ['keys', before.size, after.size],
      ['bytes', bytesOf(before), bytesOf(after)],
    ] as const) {
      if (limits[unit] === 0 || use <= Math.max(old, limits[unit])) continue;
      this.quotaRefusals++;
      throw refusal(quotaExceededError('/q/', limits[unit], unit));
    }
    store.commit(changes);
    this.writes.push({ changes: changes.length, keys: after.size });
    return true;
  }

  /** Returns the command's error message, or '' if it succeeds. */
  run(...words: readonly string[]): Promise<string> {
    const { path, args } = findCommand(commandTree, [...words, '--yes']);
    const flags = flagSetOf(path);
    flags.parse(args);
    const print = (text: string): string => (this.output += text);
    const io = { stdout: print, stderr: print, onStop: () => undefined };
    const configuration = {
      config: { requestBytesMax: Infinity },
      connect: () => this,
      printer: { format: 'simple' },
    };
    const context = { flags, args: flags.args, io, configure: () => configuration };
    return (words[0] === 'import' ? importKeys : undo)(context as unknown as CommandContext).then(
      () => '',
      (error: unknown) => {
        if (error instanceof ExitError) return error.message;
        throw error;
      },
    );
  }

  /** Stores `old`, makes the `later` changes, and undoes those. */
  undo(old: Change[], later: Change[], ...words: readonly string[]): Promise<string> {
    this.store.commit(old);
    const to = `--to=${this.store.revision}`;
    this.store.commit(later);
    return this.run('undo', '--prefix=/q/', to, `--plan-file=${this.plan}`, ...words);
  }

  resume(...words: readonly string[]): Promise<string> {
    return this.run('undo', `--resume=${this.plan}`, ...words);
  }
}

function serverWith(limits: Partial<Server['limits']>, isListed = true): Server {
  const server = Object.assign(new Server(), { isListed });
  Object.assign(server.limits, limits);
  return server;
}

const replaced = (old: number, now: number): [Change[], Change[]] => [
  keys('a', old, 'v'),
  [...keys('a', old, undefined), ...keys('z', now, 'v')],
];

it('refuses a plan that cannot fit before it writes, and finishes it with the advised limit after a compaction', async () => {
  const server = serverWith({ keys: 100 });
  const advice =
    /Nothing was written.*`kvctl quota set \/q\/ --keys=200`, and then continue with --resume/;
  expect(await server.undo(...replaced(200, 100))).toMatch(advice);
  expect(await server.resume()).toMatch(advice);
  expect(server.writes).toEqual([]);
  server.store.compact();
  server.limits.keys = 200;
  expect(await server.resume()).toBe('');
  expect([server.store.at().size, server.quotaRefusals]).toEqual([200, 0]);
});

it('names the limit in a dry run', async () => {
  const server = serverWith({ bytes: 10 });
  expect(await server.undo(...replaced(2, 0), '--dry-run')).toBe('');
  expect(server.output).toMatch(/A real run would fail.*`kvctl quota set \/q\/ --bytes=16`/);
});

it('writes one transaction that frees as much as it takes, even above the limit', async () => {
  expect(await serverWith({ keys: 1 }).undo(...replaced(5, 5))).toBe('');
});

it('does not count steps twice that a crashed run made without a record', async () => {
  const server = serverWith({ keys: 200 });
  await server.undo(...replaced(200, 0));
  writeFileSync(server.plan, readFileSync(server.plan, 'latin1').replace(/\n\n[^]*/, '\n'));
  expect(await server.resume()).toBe('');
});

it('names the flag for keys at a limit of one key', async () => {
  const server = serverWith({ keys: 1 }, false);
  expect(await server.undo(...replaced(3, 0))).toMatch(/limited to 1 key\. .*--keys=NUMBER/);
});

it('advises no deletion at a quota that it cannot read, and notices keys that were deleted anyway', async () => {
  const server = serverWith({ keys: 200 }, false);
  const stop = await server.undo(...replaced(300, 0));
  expect(stop).toMatch(
    /limited to 200 keys\. Stopped after 128 of 300.*kvctl quota set \/q\/ --keys=/,
  );
  expect(stop).not.toContain('delete');
  server.store.commit(keys('a', 128, undefined));
  expect(await server.resume()).toBe('');
  expect(server.output).toMatch(
    /128 keys that an earlier run wrote have been deleted since.*Keep .*--rewrite-deleted/,
  );
  expect(server.output).not.toContain('Delete "');
  expect(await server.resume('--overwrite')).toBe('');
  expect(server.store.at().size).toBe(172);
  server.limits.keys = 300;
  expect(await server.resume('--rewrite-deleted')).toBe('');
  expect([server.store.at().size, await server.resume()]).toEqual([300, '']);
});

it.each([true, false])(
  'shrinks values before it grows others (the quota is listed: %s)',
  async (isListed) => {
    const server = serverWith({ bytes: 150 * (7 + 1 + 7 + 20) }, isListed);
    const sized = (a: number, z: number): Change[] => [
      ...keys('a', 150, 'x'.repeat(a)),
      ...keys('z', 150, 'x'.repeat(z)),
    ];
    expect(await server.undo(sized(20, 1), sized(1, 20))).toBe('');
    expect(server.quotaRefusals).toBe(isListed ? 0 : 1);
  },
);

it('keeps a full prefix full under a write rate, in small transactions, and announces the wait', async () => {
  const server = serverWith({ keys: 200, rate: 64 });
  expect(await server.undo(...replaced(200, 200))).toBe('');
  expect(server.quotaRefusals).toBe(0);
  expect(Math.min(...server.writes.map((write) => write.keys))).toBe(199);
  expect(Math.max(...server.writes.map((write) => write.changes))).toBe(17);
  expect(server.output).toContain(
    'Waiting for the write rate of "/q/": at 64 bytes per second, the plan takes about 25 seconds',
  );
});

it.each([2, 200])(
  'waits for a rate that refuses a plan of %i keys, and says so once',
  async (count) => {
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    const server = Object.assign(serverWith({ rate: 1 }, false), { rateRefusals: 3 });
    const run: { result?: string } = {};
    const running = server.undo(...replaced(count, 0)).then((result) => (run.result = result));
    while (run.result === undefined)
      await Promise.race([running, vi.advanceTimersByTimeAsync(1000)]);
    expect([run.result, server.store.at().size]).toEqual(['', count]);
    expect(server.output.match(/Waiting for the write rate of "\/q\/"/g)).toHaveLength(1);
  },
);
