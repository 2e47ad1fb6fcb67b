/** `top` against real servers: every protocol is counted, members add up, and a missing member or service is named. */
import { run as runKvctl, type Io } from '@kv/ctl';
import { Cluster, etcdPath, Member, need, needs } from '@kv/harness';
import { refusingAddresses } from '@kv/rpc/testing';
import { expect, test } from 'vitest';
import { runHere } from '../conformance/run-here.js';
import type { Result } from '../conformance/runner.js';

interface View {
  readonly members: number;
  readonly problems: readonly string[];
  readonly prefixes: readonly { prefix: string; reads: number; writes: number }[];
  readonly clients: readonly { user: string; host: string }[];
  readonly space: { readonly total: { readonly keys: number } } | null;
}

const argsOf = (endpoints: string, words: string): string[] => [
  `--endpoints=${endpoints}`,
  '--command-timeout=60s',
  ...words.split(' '),
];

const run = (endpoints: string, words: string): Promise<Result> =>
  runHere(argsOf(endpoints, words), {}, '');

/** Repeats `load` and `top` until a view has reads and writes for all `prefixes`. On a slow machine, a short interval can miss some. */
async function viewWith(
  endpoints: string,
  flags: string,
  prefixes: readonly string[],
  load: () => Promise<unknown>,
): Promise<View> {
  for (let intervalMs = 300; ; intervalMs *= 2) {
    const state = { isDone: false };
    const top = run(endpoints, `top -w json --interval ${intervalMs}ms ${flags}`).finally(() => {
      state.isDone = true;
    });
    while (!state.isDone) await load();
    const { exit, stdout, stderr } = await top;
    expect(exit, stderr).toBe(0);
    const view = JSON.parse(stdout) as View;
    const busy = view.prefixes.filter(({ reads, writes }) => reads > 0 && writes > 0);
    if (busy.length < prefixes.length && intervalMs < 4000) continue;
    expect(busy.map(({ prefix }) => prefix).sort()).toEqual(prefixes);
    return view;
  }
}

async function putAndGet({ endpoint }: Member, key: string): Promise<void> {
  await run(endpoint, `put ${key} v`);
  await run(endpoint, `get ${key}`);
}

test.each([0, 2])('with %i I/O threads, gRPC, the gateway and /kv/ are counted', async (n) => {
  await using server = await Member.start({ args: [`--io-threads=${n}`] });
  const send = async (path: string, init: RequestInit): Promise<string> => {
    const response = await fetch(`http://${server.endpoint}${path}`, init);
    expect(response.status, path).toBeLessThan(300);
    return response.text();
  };
  const post = { method: 'POST', body: JSON.stringify({ key: btoa('gateway/k') }) };
  const prefixes = ['gateway/', 'grpc/', 'http/'];
  const view = await viewWith(server.endpoint, '--depth=1', prefixes, async () => {
    await putAndGet(server, 'grpc/k');
    await send('/v3/kv/put', post);
    await send('/v3/kv/range', post);
    await send('/kv/http/k', { method: 'PUT', body: 'v' });
    await send('/kv/http/k', {});
  });
  expect(view.clients).toMatchObject([{ user: '', host: '127.0.0.1' }]);
  expect(view.space?.total.keys).toBe(3);
  expect(JSON.parse(await send('/v3/_kv/top/space', { method: 'POST', body: '{}' }))).toMatchObject(
    { total: { keys: '3' } },
  );
});

test('members add up, each once, and one that is missing is named', async () => {
  await using cluster = await Cluster.start({ members: 2 });
  const [a, b] = [cluster.member(0), cluster.member(1)];
  const load = (): Promise<unknown> => Promise.all([putAndGet(a, 'a/k'), putAndGet(b, 'b/k')]);
  await load();
  expect((await viewWith(a.endpoint, '--cluster', ['a/', 'b/'], load)).members).toBe(2);
  const twice = `${a.endpoint},http://${a.endpoint}`;
  expect(await viewWith(twice, '--no-space', ['a/'], load)).toMatchObject({
    members: 1,
    space: null,
  });

  const [dead = ''] = await refusingAddresses(1);
  const partial = await run(`${dead},${a.endpoint}`, 'top --interval 100ms --command-timeout 3s');
  expect(partial.stdout).toContain(`Missing: ${dead}: `);
  expect(partial.stdout).toMatch(/HISTORY {2}PREFIX\n/);
  expect(partial.stderr).toContain('Error: the view is incomplete');
  expect(partial.exit).toBe(1);
});

test('on a terminal, views are drawn until an interruption, and keys stay text', async () => {
  await using server = await Member.start();
  await run(server.endpoint, 'put \x1b[2J/k v');
  const frames: string[] = [];
  let interrupt = (): void => undefined;
  const io: Partial<Io> = {
    screen: { rows: 24 },
    onStop: (_, listener) => (interrupt = listener),
    stdout: (frame) => {
      if (String(frame).includes('HISTORY') && frames.push(String(frame)) === 2) interrupt();
    },
  };
  const args = argsOf(server.endpoint, 'top --interval 100ms');
  expect(await runKvctl(args, new Map(), io as Io)).toBe(0);
  expect(frames).toHaveLength(2);
  expect(frames[1]).toContain('\x1b[H');
  expect(frames[1]).toContain(String.raw`"\x1b[2J/"`);
  expect(frames[1]).not.toContain('\x1b[2J');
});

test('into a pipe, no signal listener is set, because it could not run while a write blocks', async () => {
  await using server = await Member.start();
  const signals: unknown[] = [];
  const io: Partial<Io> = {
    onStop: (names) => signals.push(names),
    stderr: () => undefined,
    stdout: () => {
      throw new Error('enough');
    },
  };
  await runKvctl(argsOf(server.endpoint, 'top --follow --interval 100ms'), new Map(), io as Io);
  expect(signals).toEqual([]);
});

test.each([
  ['a b', 'at most one prefix'],
  ['--interval 1ms', '--interval must be'],
  ['--depth 0', '--depth must be'],
  ['--limit -1', '--limit must not'],
  ['--separator ::', '--separator must be'],
  ['--sort constructor', '--sort must be'],
  ['--once --follow', 'cannot be used together'],
])('top %s is refused', async (words, message) => {
  const [dead = ''] = await refusingAddresses(1);
  const { exit, stderr } = await run(dead, `top ${words}`);
  expect(stderr).toContain(message);
  expect(exit).toBe(128);
});

test('against etcd, top says what it needs', needs(need.etcd()), async () => {
  await using server = await Member.start({ program: etcdPath() });
  for (const words of ['top', 'top --follow']) {
    const { exit, stdout, stderr } = await run(server.endpoint, words);
    expect(stderr).toContain('top needs a member of this release');
    expect([exit, stdout]).toEqual([1, '']);
  }
});
