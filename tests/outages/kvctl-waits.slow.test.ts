/**
 * Goal: a kvctl command that waits goes on or reports why, although one member stays broken for good.
 * Method: real processes. The commands begin while they can reach only the member that will break.
 * Promise: live
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { Client } from '@kv/client';
import { Cluster, DaemonProcess, freePort, KVCTL, Member, need, needs } from '@kv/harness';
import { expect, test } from 'vitest';

const PATIENCE = { timeout: 60_000 };

function kvctl(
  stack: AsyncDisposableStack,
  members: readonly Pick<Member, 'clientUrl'>[],
  ...words: readonly string[]
): DaemonProcess {
  const args = [
    `--endpoints=${members.map(({ clientUrl }) => clientUrl).join()}`,
    '--dial-timeout=30s',
    ...words,
  ];
  return stack.use(new DaemonProcess({ program: KVCTL, args, stdout: 'pipe' }));
}

/** An address that refuses connections until `open` is called, and then leads to the member. */
async function gate(
  stack: AsyncDisposableStack,
  { clientUrl }: Member,
): Promise<{ readonly clientUrl: string; open(): Promise<unknown> }> {
  const port = await freePort();
  const server = createServer((socket) => {
    const onward = connect(Number(new URL(clientUrl).port), '127.0.0.1');
    socket
      .on('error', () => onward.destroy())
      .pipe(onward)
      .on('error', () => socket.destroy())
      .pipe(socket);
  });
  stack.defer(() => void server.close());
  return {
    clientUrl: `http://127.0.0.1:${port}`,
    open: () => once(server.listen(port, '127.0.0.1'), 'listening'),
  };
}

async function watchersOn({ clientUrl }: Member): Promise<number> {
  const page = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(page)?.[1]);
}

async function expectNoSilence(
  fault: (cluster: Cluster, broken: Member) => unknown,
  options: { readonly args?: readonly string[]; readonly hasDiskFaults?: boolean } = {},
): Promise<void> {
  await using cluster = await Cluster.start({ ...options, hasNetworkFaults: true });
  const [broken, leader, other] = cluster.three;
  await cluster.lead(leader);
  await using client = await Client.open({ endpoints: [leader.clientUrl], timeoutMs: 60_000 });
  const holder = await client.lease.grant(3_600);
  for (const name of ['lock', 'election', 'observed'])
    await client.kv.put(`${name}/first`, 'first', { lease: holder.id });
  await client.kv.put('observed/second', 'second');

  await using stack = new AsyncDisposableStack();
  const closed = await Promise.all([leader, other].map((member) => gate(stack, member)));
  const run = (...words: string[]): DaemonProcess => kvctl(stack, [broken, ...closed], ...words);
  const renewed = await client.lease.grant(20);
  const keepAlive = run('lease', 'keep-alive', renewed.id.toString(16));
  const lock = run('lock', '--ttl=30', 'lock', 'echo', 'locked');
  const elect = run('elect', 'election', 'elected');
  const observe = run('elect', '--listen', 'observed');
  const watch = run('watch', 'key');
  await expect.poll(() => watchersOn(broken), PATIENCE).toBe(4);
  await expect.poll(() => keepAlive.stdout, PATIENCE).toContain('keepalived');
  await Promise.all(closed.map((each) => each.open()));

  await fault(cluster, broken);
  const renewals = (): number => keepAlive.stdout.split('keepalived').length;
  const before = renewals();
  await client.kv.put('key', 'changed');
  await client.lease.revoke(holder.id);

  await expect.poll(() => lock.stdout, PATIENCE).toBe('locked\n');
  expect(await lock.exit).toMatchObject({ code: 0 });
  await expect.poll(() => elect.stdout, PATIENCE).toContain('elected');
  await expect.poll(() => observe.stdout, PATIENCE).toContain('second');
  // Like etcdctl's, the watch requires a leader.
  await expect
    .poll(() => watch.stdout + watch.stderr, PATIENCE)
    .toMatch(/changed|Hint: The member has no leader/);
  await expect.poll(renewals, PATIENCE).toBeGreaterThan(before);
  expect(keepAlive.stdout).not.toContain('expired');
}

const isolate = (cluster: Cluster, member: Member): void => {
  cluster.network.isolate(member);
};

test('a member is cut off from its peers', () => expectNoSilence(isolate));

test('a member steps aside', needs(need.longRun()), () =>
  expectNoSilence(isolate, { args: ['--step-aside'] }),
);

test('a member is frozen', needs(need.longRun()), () =>
  expectNoSilence((_cluster, member) => {
    member.pause();
  }),
);

test('a member is removed', needs(need.longRun()), () =>
  expectNoSilence((cluster, member) => cluster.remove(member)),
);

test("a member's disk is stalled", needs(need.longRun(), need.diskFaults()), () =>
  expectNoSilence(
    (_cluster, member) => {
      member.disk.stall();
    },
    { hasDiskFaults: true },
  ),
);

test('says so when its only member freezes, and ends at the first Ctrl+C', async () => {
  await using member = await Member.start();
  await using stack = new AsyncDisposableStack();
  const holder = kvctl(stack, [member], 'lock', '--ttl=600', 'lock');
  await expect.poll(() => holder.stdout, PATIENCE).toContain('lock/');
  const waiter = kvctl(stack, [member], 'lock', '--ttl=600', 'lock');
  const watch = kvctl(stack, [member], 'watch', 'key');
  // The holder watches its own key, and the waiter the holder's.
  await expect.poll(() => watchersOn(member), PATIENCE).toBe(3);
  member.pause();
  for (const command of [holder, waiter, watch]) {
    await expect
      .poll(() => command.stderr, PATIENCE)
      .toContain(`Hint: ${member.clientUrl} stopped serving`);
  }
  for (const command of [holder, waiter]) command.kill('SIGINT');
  for (const command of [holder, waiter]) {
    expect(await command.exit).toMatchObject({ code: 1 });
    expect(command.stderr).toContain('it ends with its lease');
  }
  member.resume();
  await member.client.put('key', 'changed');
  await expect.poll(() => watch.stdout, PATIENCE).toContain('changed');
});
