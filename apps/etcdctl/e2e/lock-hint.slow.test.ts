/** Goal: `kvctl lock` tells a user at a terminal which key it waits for, and tells a script nothing. Method: real processes, under `script`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { KVCTL, Member, need, needs } from '@kv/harness';
import { expect, onTestFinished, test } from 'vitest';

test(
  'a waiting lock names the key that blocks it, on a terminal only',
  needs(need.linux(), need.programs('script')),
  async () => {
    await using member = await Member.start();
    await member.kvctl('put', 'billing/config', 'x');
    const args = [KVCTL, ...member.ctlArgs, 'lock', 'billing', 'true'];
    const piped = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    onTestFinished(() => void piped.kill('SIGKILL'));
    const pipedEnd = Promise.all([text(piped.stderr), once(piped, 'close')]);
    const keys = (): Promise<string> => member.kvctl('get', 'billing/', '--prefix', '--keys-only');
    await expect.poll(keys).toMatch(/billing\/[\da-f]{8,}/);
    const [earlier = ''] = /billing\/[\da-f]{8,}/.exec(await keys()) ?? [];

    const line = [process.execPath, ...args].map((each) => `"${each}"`).join(' ');
    const terminal = spawn('script', ['-qec', line, '/dev/null']);
    onTestFinished(() => void terminal.kill('SIGKILL'));
    const terminalEnd = once(terminal, 'close');
    let screen = '';
    terminal.stdout.on('data', (chunk: Buffer) => (screen += String(chunk).replaceAll('\r', '')));
    await expect.poll(() => screen).toContain('earlier caller.\n');
    await member.kvctl('del', 'billing/config');

    expect(await terminalEnd).toEqual([0, null]);
    expect(screen.split('\n')).toEqual([
      'Waiting until the key "billing/config" is deleted. It is not a caller\'s key, but every older key below "billing/" blocks this name. It has no lease, so it never expires.',
      `Waiting until the key "${earlier}" is deleted. It belongs to an earlier caller.`,
      '',
    ]);
    expect(await pipedEnd).toEqual(['', [0, null]]);
  },
);
