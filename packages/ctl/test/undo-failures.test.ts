/** Goal: the advice after a failure of `undo` and its relatives helps, and is safe to follow. Method: the commands on a model of the store. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findCommand, flagSetOf, fromBytes, toBytes } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import { kvService, RangeResponse, type RangeRequest, type TxnRequest } from '@kv/proto/kv';
import { afterAll, expect, it } from 'vitest';
import { keyAfter } from '../src/changes/store.js';
import { importKeys } from '../src/commands/history/import.js';
import { log } from '../src/commands/history/log.js';
import { howToContinue } from '../src/commands/history/undo-namespace.js';
import { undo } from '../src/commands/history/undo.js';
import { howToWriteLeft, uncertainLines } from '../src/commands/history/write-plan.js';
import { commandTree } from '../src/commands/table.js';
import type { CommandContext } from '../src/context.js';
import { ExitError } from '../src/exit.js';
import { yamlPrinter } from '../src/print/yaml.js';
import { ModelStore } from './model-store.js';

const dir = mkdtempSync(join(tmpdir(), 'kvctl-undo-failures-'));
afterAll(() => {
  rmSync(dir, { recursive: true, force: true });
});

const FULL = new KvError('noSpace', 'database space exceeded', { outcome: 'definite' });
const LOST = new KvError('connectionLost', 'closed', { outcome: 'unknown' });

/** A store whose key `/a/k` was deleted after the revision `good`. */
class Server {
  readonly store = new ModelStore();
  readonly good: bigint;
  readonly ranges: string[][] = [];
  output = '';
  readError: KvError | undefined;
  /** Runs before a transaction that has a put. */
  beforePut: (() => void) | undefined;

  constructor() {
    this.store.commit([['/a/k', { value: 'old', lease: 0n }]]);
    this.good = this.store.revision;
    this.store.commit([['/a/k', undefined]]);
  }

  readonly call = async (method: unknown, request: RangeRequest & TxnRequest): Promise<unknown> => {
    const { store } = this;
    if (method === kvService.range) {
      if (this.readError !== undefined) throw this.readError;
      const [start, end] = [fromBytes(request.key), fromBytes(request.rangeEnd)];
      this.ranges.push([start, end]);
      const span = { start, end: end === '\0' ? undefined : end || keyAfter(start) };
      const { pairs } = await store.page(span, request.revision, 5);
      const kvs = pairs.map((each) => ({
        ...each,
        key: toBytes(each.key),
        value: toBytes(each.value),
      }));
      return { header: { clusterId: 1n, revision: store.revision }, kvs, more: false };
    }
    const put = request.success[0]?.request;
    if (put?.$case !== 'requestPut') return { succeeded: false };
    this.beforePut?.();
    const key = fromBytes(put.value.key);
    if (store.at().has(key)) return { succeeded: false };
    store.commit([[key, { value: fromBytes(put.value.value), lease: 0n }]]);
    return { succeeded: true };
  };

  failWith(error: KvError): void {
    this.beforePut = () => {
      throw error;
    };
  }

  /** Returns the command's error, if it has one. */
  async run(...words: readonly string[]): Promise<ExitError | undefined> {
    const { path, args } = findCommand(commandTree, words);
    const flags = flagSetOf(path);
    flags.parse(args);
    const ignore = (): undefined => undefined;
    const io = { stdout: (text: string) => (this.output += text), stderr: ignore, onStop: ignore };
    const configuration = {
      config: { requestBytesMax: Infinity },
      connect: () => this,
      printer: { format: 'simple' },
    };
    const context = { flags, args: flags.args, io, configure: () => configuration };
    const command = words[0] === 'log' ? log : words[0] === 'import' ? importKeys : undo;
    return command(context as unknown as CommandContext).then(ignore, (error: unknown) => {
      if (error instanceof ExitError) return error;
      throw error;
    });
  }

  rollBack(...words: readonly string[]): Promise<ExitError | undefined> {
    return this.run('undo', '-y', '--prefix=/a/', `--to=${this.good}`, ...words);
  }
}

it.each([
  ['full', FULL, []],
  ['full-skipping', FULL, ['--skip-changed']],
  ['lost', LOST, []],
  ['lost-skipping', LOST, ['--skip-changed']],
])(
  'saves an atomic plan that fails, so that it survives a compaction: %s',
  async (name, error, words) => {
    const [server, file] = [new Server(), join(dir, name)];
    server.failWith(error);
    const failure = await server.rollBack(`--plan-file=${file}`, ...words);
    expect(failure?.message).toContain(`continue with --resume "${file}"`);
    server.store.compact();
    server.beforePut = undefined;
    expect(await server.run('undo', '-y', `--resume=${file}`)).toBeUndefined();
    expect(server.store.at().get('/a/k')?.value).toBe('old');
  },
);

it('keeps the plan of a key that was created again, and says how to write that key', async () => {
  const [server, file] = [new Server(), join(dir, 'created-again')];
  server.failWith(FULL);
  await server.rollBack(`--plan-file=${file}`);
  server.beforePut = undefined;
  server.store.commit([['/a/k', { value: 'new', lease: 0n }]]);
  server.store.compact();
  const resume = ['undo', '-y', `--resume=${file}`];
  const advice =
    /Keep ".*": it holds the old values.*delete the key, and then continue with --resume/;
  expect((await server.run(...resume))?.message).toMatch(advice);
  expect(await server.run(...resume, '--skip-changed')).toBeUndefined();
  expect(server.output).toMatch(advice);
  expect(server.output).not.toContain('Delete "');
  server.store.commit([['/a/k', undefined]]);
  expect(await server.run(...resume)).toBeUndefined();
  expect(server.store.at().get('/a/k')?.value).toBe('old');
  expect(server.output).toContain('Delete "');
});

const STEP = {
  key: 'k',
  guard: 5n,
  before: { value: 'b', lease: 0n },
  after: { value: 'a', lease: 0n },
};

it('advises no deletion of a key that --resume would still not write', () => {
  expect(howToWriteLeft('p', [{ step: STEP, reason: 'changed' }])).not.toContain('delete');
});

it('cuts a long list of keys whose outcome is unknown', () => {
  const linesOf = (length: number): readonly string[] =>
    uncertainLines(Array.from({ length }, () => STEP));
  expect(linesOf(10)).toHaveLength(10);
  expect(linesOf(128).slice(10)).toEqual(['Perhaps written: 118 more, 128 keys in all.']);
});

it('points to a saved plan after a compaction', async () => {
  const server = new Server();
  server.readError = new KvError('compacted', 'compacted', { outcome: 'definite' });
  expect((await server.rollBack())?.message).toContain('`kvctl undo --resume FILE`');
});

it('names the permission for all keys of Kubernetes', async () => {
  const server = new Server();
  server.readError = new KvError('permissionDenied', 'denied', { outcome: 'definite' });
  const failure = await server.run('undo', '--namespace=shop', '--to=2');
  expect(failure?.message).toContain('ROLE readwrite --prefix /registry/`');
});

it('gives no hint to compact if the plan cannot be saved', async () => {
  const server = new Server();
  server.failWith(FULL);
  const failure = await server.rollBack(`--plan-file=${join(dir, 'absent', 'plan')}`);
  expect(failure?.message).toContain('Do not compact');
  expect(failure?.cause).toBeUndefined();
});

it('advises a snapshot when a namespace is restored from the history', () => {
  expect(howToContinue(7n)).toMatch(
    /snapshot save FILE.*one member in --endpoints.*--backup FILE --to 7$/,
  );
  expect(howToContinue(undefined)).not.toContain('snapshot');
});

it('names the key that has changed', async () => {
  const server = new Server();
  server.beforePut = () => {
    server.store.commit([['/a/k', { value: 'other', lease: 0n }]]);
  };
  expect((await server.rollBack())?.message).toContain('after the plan was made: "/a/k".');
});

it.each([
  [['--prefix=/a/'], ['/a/', '/a0']],
  [
    ['--prefix=', '--all-keys'],
    ['\0', '\0'],
  ],
  [['--exact-key=/a/k'], ['/a/k', '']],
])(
  'first reads the range of %j, so that a refusal names the right permission',
  async (words, range) => {
    const server = new Server();
    await server.run('undo', '--dry-run', `--to=${server.good}`, ...words);
    expect(server.ranges[0]).toEqual(range);
  },
);

it.each([
  [['log', '/a/', '--from=20', '--to=15'], '--from is revision 20, which is after revision 15'],
  [['undo', '/a/k'], '--exact-key'],
  [['import', dir], 'is a folder'],
])('explains a wrong command line: case %#', async (words, message) => {
  expect((await new Server().run(...words))?.message).toContain(message);
});

it('prints no value in YAML if only the keys were read', () => {
  let text = '';
  const write = (bytes: string | Uint8Array): void => {
    text += String(bytes);
  };
  const pair = {
    key: toBytes('k'),
    value: toBytes(''),
    createRevision: 2n,
    modRevision: 2n,
    version: 1n,
    lease: 0n,
  };
  yamlPrinter({ stdout: write, stderr: write }, false).get(
    RangeResponse.create({ kvs: [pair] }),
    false,
    true,
  );
  expect(text).toBe('---\nkey: k\ncreate_revision: 2\nmod_revision: 2\nversion: 1\n');
});
