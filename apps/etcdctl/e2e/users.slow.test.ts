/** What kvctl has for users beside etcdctl's commands: `auth can-i`, and passwords from files. On our server and on etcd. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAEMON, Member, needs } from '@kv/harness';
import { expect, test } from 'vitest';
import { runHere } from '../conformance/run-here.js';
import type { Result } from '../conformance/runner.js';
import { SERVERS } from '../conformance/server.js';

type Run = (
  words: string,
  stdin?: string,
  env?: Readonly<Record<string, string>>,
) => Promise<Result>;

/** A store with a user `alice`, whose roles may read and write `/app/…`, and read `m`. */
async function withUsers(
  binary: string,
  check: (run: Run, dir: string) => Promise<void>,
): Promise<void> {
  await using server = await Member.start({ program: binary });
  const run: Run = (words, stdin = '', env = {}) =>
    runHere([`--endpoints=${server.endpoint}`, ...words.split(' ')], env, stdin);
  for (const words of [
    'user add root:pw',
    'user grant-role root root',
    'user add alice:secret',
    'role add app',
    'role grant-permission app readwrite /app/ --prefix',
    'role add extra',
    'role grant-permission extra read m',
    'user grant-role alice app',
    'user grant-role alice extra',
  ]) {
    expect(await run(words), words).toMatchObject({ exit: 0 });
  }
  const dir = mkdtempSync(join(tmpdir(), 'kvctl-users-'));
  try {
    await check(run, dir);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

const yes = (role: string): object => ({ stdout: `yes: granted by role ${role}\n`, exit: 0 });
const no = (missing: string): object => ({
  stdout: `no: no role of alice grants ${missing}\n`,
  exit: 1,
});

for (const { binary, skipReason } of SERVERS) {
  test(
    `auth can-i names the role that grants it, or what is missing: ${binary}`,
    needs(skipReason),
    async () => {
      await withUsers(binary, async (run) => {
        const ask = (words: string): Promise<Result> => run(`auth can-i ${words} --user alice`);
        expect(await ask('put /app/x')).toMatchObject(yes('app'));
        expect(await ask('delete /app/ --prefix')).toMatchObject(yes('app'));
        expect(await ask('watch m')).toMatchObject(yes('extra'));
        expect(await ask('get /app/x /b')).toMatchObject(no('read /app0 /b'));
        expect(await ask('get m --from-key')).toMatchObject(no("read --from-key $'m\\x00'"));
        expect(await ask('put m')).toEqual({
          ...no('write m'),
          stderr:
            'Hint: root can grant it to a role of the user: `kvctl role grant-permission ROLE write m`.\n',
        });
        expect(await ask('put m -w json')).toMatchObject({
          stdout: '{"allowed":false,"missing":[{"permType":1,"key":"bQ=="}]}\n',
          exit: 1,
        });
        expect(await run('auth can-i put m --as root')).toMatchObject(yes('root'));
        expect(await run('auth can-i put m --as nobody')).toMatchObject({ stdout: '', exit: 1 });
        expect(await run('auth can-i put m')).toMatchObject({ stdout: '', exit: 128 });
        expect(await run('auth can-i move m --user alice')).toMatchObject({
          stdout: '',
          exit: 128,
        });

        // From here on a password is needed: that of the user in question, or of root.
        expect(await run('auth enable')).toMatchObject({ exit: 0 });
        expect(await run('auth can-i put /app/x --user alice', 'secret\n')).toMatchObject({
          stdout: 'Password: \nyes: granted by role app\n',
          exit: 0,
        });
        expect(await run('auth can-i put m --as alice --user root:pw')).toMatchObject(
          no('write m'),
        );
        expect(await run('auth can-i put m --as root --user alice:secret')).toMatchObject({
          stdout: '',
          stderr: expect.stringContaining('Error: etcdserver: permission denied') as string,
          exit: 1,
        });
      });
    },
  );
}

test('a file gives only its first line, and a stored password of several lines logs in as a variable', async () => {
  await withUsers(DAEMON, async (run, dir) => {
    const file = join(dir, 'password');
    await run('user add old:first\nsecond');
    await run('auth enable');
    writeFileSync(file, 'first\nsecond\n');
    expect(await run(`user get old --user old --password-file ${file}`)).toMatchObject({ exit: 2 });
    const whole = { ETCDCTL_PASSWORD: 'first\nsecond' };
    expect(await run('user get old --user old', '', whole)).toMatchObject({ exit: 0 });
    const env = { ETCDCTL_PASSWORD: 'secret\n' };
    expect(await run('get m --user alice', '', env)).toMatchObject({ exit: 0 });
  });
});

for (const { binary, skipReason } of SERVERS) {
  test(
    `a password comes from a file, and no output shows it: ${binary}`,
    needs(skipReason),
    async () => {
      await withUsers(binary, async (run, dir) => {
        const file = join(dir, 'password');
        writeFileSync(file, 'secret\nand a remark\n');
        expect(await run('auth enable')).toMatchObject({ exit: 0 });
        const put = 'put /app/x 1 --user alice';
        expect(await run(`${put} --password-file ${file}`)).toMatchObject({
          stdout: 'OK\n',
          exit: 0,
        });
        const env = { ETCDCTL_PASSWORD_FILE: file };
        expect(await run(put, '', env)).toMatchObject({ stdout: 'OK\n', exit: 0 });
        const both = await run(`${put} --password other --password-file ${file}`);
        expect(both).toMatchObject({ stdout: '', exit: 128 });
        expect(await run(`${put} --password-file ${dir}/none`)).toEqual({
          stdout: '',
          stderr: `Error: open ${dir}/none: no such file or directory\n`,
          exit: 128,
        });
        writeFileSync(file, '\n\n');
        expect(await run(`${put} --password-file ${file}`)).toMatchObject({ exit: 128 });

        const misspelt = { ETCDCTL_PASWORD: 'hidden-value' };
        for (const words of ['--user alice:secret', '--user alice --password secret']) {
          const { stdout, stderr, exit } = await run(`get m --debug ${words}`, '', misspelt);
          expect(exit).toBe(0);
          expect(stdout + stderr).toContain('ETCDCTL_USER=alice');
          expect(stdout + stderr).not.toMatch(/secret|hidden-value/);
        }
      });
    },
  );
}
