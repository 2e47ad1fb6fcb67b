/** Goal: where a system lacks something, the programs work without it or name the cause. Method: real processes that lack it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync } from 'node:fs';
import { imitating, KVCTL, Member, need, needs } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';

it(
  'on Windows, a member uses one I/O thread, ignores modes, and stops when its console closes',
  needs(need.linux()),
  async () => {
    await using member = await Member.create({ env: imitating('win32'), args: ['--io-threads=2'] });
    mkdirSync(member.dataDir);
    chmodSync(member.dataDir, 0o777);
    await member.start();
    await member.client.put('key', 'value');
    expect(await member.stop('SIGHUP')).toEqual({ code: 0, signal: null });
    expect(member.process.stderr).toContain('using one I/O thread');
    expect(member.process.stderr).not.toContain('check file permission');
  },
);

it.each([
  ['--listen-peer-urls=http://127.0.0.2:0', 'sudo ifconfig lo0 alias 127.0.0.2'],
  ['--socket-reuse-port', 'remove --socket-reuse-port'],
])('on macOS, the refusal of %s names the remedy', async (flag, remedy) => {
  await using member = await Member.create({ env: imitating('darwin') });
  expect(await member.launch(flag).refusal()).toContain(remedy);
});

it(
  'a password works without a shell for the prompt',
  needs(need.linux(), need.programs('script')),
  async () => {
    await using member = await Member.create({ args: ['--bcrypt-cost=4'] });
    await member.start();
    const type = async (keys: string): Promise<string> => {
      const kvctl = `PATH=/none "${process.execPath}" "${KVCTL}" ${member.ctlArgs.join(' ')}`;
      const line = `trap : INT; ${kvctl} user add root; echo $?; stty -a | grep -o -- "-\\?echo "`;
      const terminal = spawn('script', ['-qec', line, '/dev/null']);
      onTestFinished(() => void terminal.kill('SIGKILL'));
      let screen = '';
      terminal.stdout.on('data', (chunk: Buffer) => {
        screen += chunk.toString().replaceAll('\r', '');
        if (screen.endsWith(': ')) terminal.stdin.write(keys);
      });
      await once(terminal, 'close');
      return screen;
    };
    expect(await type('half\x03')).toMatch(/^Password of root: \n?130\necho \n$/);
    expect(await type('grüß\x7fn\r')).toBe(
      'Password of root: \nType password of root again for confirmation: \nUser root created\n0\necho \n',
    );
    await member.kvctl('auth', 'enable');
    expect(await member.kvctl('--user=root:grün', 'put', 'key', 'value')).toBe('OK\n');
    await expect(member.kvctl('--user=root:grun', 'get', 'key')).rejects.toThrow(
      'authentication failed',
    );
  },
);
