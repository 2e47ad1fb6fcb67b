/**
 * Goal: the command of `kvctl lock` does not go on without the lock. Method: real processes. Each process of the command keeps kvctl's
 * standard output open, so that pipe closes only when all of them are gone.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { KVCTL, Member } from '@kv/harness';
import { expect, onTestFinished, test, vi } from 'vitest';

vi.setConfig({ testTimeout: 60_000 });

/** It outlasts the test's time limit. */
const WORK = 'sleep 70';

/** Resolves once the script, which must print `$ETCD_LOCK_KEY` first, runs under the lock. */
async function hold({ endpoint }: Member, script: string, ttlSeconds = 600) {
  const args = [
    `--endpoints=${endpoint}`,
    'lock',
    `--ttl=${ttlSeconds}`,
    'job',
    '--',
    'sh',
    '-c',
    script,
  ];
  const child = spawn(process.execPath, [KVCTL, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill('SIGHUP'));
  let stdout = '';
  child.stdout.on('data', (data) => (stdout += String(data)));
  const ended = Promise.all([text(child.stderr), once(child, 'close')]).then(([stderr]) => ({
    code: child.exitCode,
    stdout,
    stderr,
  }));
  await once(child.stdout, 'data');
  return { child, key: stdout.trim(), ended };
}

test('a revoked lease stops the command, its children, and what ignores SIGTERM or has lost its parent', async () => {
  await using member = await Member.start();
  const script = [
    "trap 'echo cleaned up; exit 0' TERM",
    `(${WORK} &)`,
    `(trap '' TERM; echo $ETCD_LOCK_KEY; exec env -i ${WORK}) &`,
    `${WORK} & wait`,
  ];
  const { key, ended } = await hold(member, script.join('\n'));
  await member.kvctl('lease', 'revoke', key.slice('job/'.length));
  expect(await ended).toEqual({
    code: 1,
    stdout: `${key}\ncleaned up\n`,
    stderr: expect.stringMatching(
      /^Error: the lock was lost, because .*\. The command was stopped\n$/,
    ) as string,
  });
});

test('a deleted key stops the command, although its lease lives', async () => {
  await using member = await Member.start();
  const { key, ended } = await hold(member, `echo $ETCD_LOCK_KEY; ${WORK}; echo went on`);
  await member.kvctl('put', key, '--ignore-lease', 'a change is no loss');
  await member.kvctl('del', key);
  const { code, stdout, stderr } = await ended;
  expect([code, stdout, stderr]).toEqual([
    1,
    `${key}\n`,
    expect.stringContaining('its key was deleted'),
  ]);
});

test('the command is stopped while the store is still out of reach', async () => {
  await using member = await Member.start();
  const { ended } = await hold(member, `echo $ETCD_LOCK_KEY; ${WORK}`, 5);
  await member.kill();
  const { code, stderr } = await ended;
  expect([code, stderr]).toEqual([1, expect.stringContaining('could not be renewed within --ttl')]);
});

test('a signal that ends kvctl stops the command first, and releases the lock', async () => {
  await using member = await Member.start();
  for (const signals of [['SIGHUP'], ['SIGTERM', 'SIGINT']] as const) {
    const { child, key, ended } = await hold(member, `echo $ETCD_LOCK_KEY; ${WORK}`);
    for (const signal of signals) child.kill(signal);
    const { code, stderr } = await ended;
    expect([code, stderr]).toEqual([1, 'Error: context canceled. The command was stopped\n']);
    expect(await member.client.get(key)).toBeUndefined();
  }
});
