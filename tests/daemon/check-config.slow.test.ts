/** Goal: `--check-config` gives the verdict of a start, and changes nothing. Method: run it beside a member that has the port and the data. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Authority, DAEMON, Member, run } from '@kv/harness';
import { expect, it } from 'vitest';
import { testFolder } from '../support/per-test.js';

it('checks the settings and their files while the member runs', async () => {
  const folder = testFolder();
  const authority = new Authority(folder);
  const [own, other] = [authority.issue('own'), authority.issue('other')];
  await using member = await Member.start({ tls: { client: own } });
  const file = join(folder, 'etcd.yaml');
  const check = (keyFile: string, ...more: readonly string[]): ReturnType<typeof run> => {
    const settings = {
      'data-dir': join(folder, 'data'),
      'listen-client-urls': member.clientUrl,
      'advertise-client-urls': member.clientUrl,
      'client-transport-security': { 'cert-file': own.certFile, 'key-file': keyFile },
      'log-levl': 'debug',
    };
    writeFileSync(file, JSON.stringify(settings));
    return run(DAEMON, ['--check-config', `--config-file=${file}`, ...more]);
  };

  const valid = await check(own.keyFile);
  expect(valid).toMatchObject({ code: 0, stdout: 'The configuration is valid.\n' });
  expect(valid.stderr).toContain('did you mean log-level?');
  const wrongKey = await check(other.keyFile);
  expect(wrongKey).toMatchObject({ code: 1, stdout: '' });
  expect(wrongKey.stderr).toMatch(/^Error: .*key/m);
  const ignored = await check(own.keyFile, '--client-cert-auth');
  expect(ignored.code).toBe(1);
  expect(ignored.stderr).toContain('would serve clients without a certificate');
  expect(readdirSync(folder)).not.toContain('data');
});

it('reports a --force-new-cluster that was left in the settings', async () => {
  const { code, stdout, stderr } = await run(DAEMON, ['--check-config', '--force-new-cluster']);
  expect([code, stdout]).toEqual([1, '']);
  expect(stderr).toMatch(/^Error: --force-new-cluster is set.*remove the flag/m);
});

it('warns of a --strict-founding=false that was left in the settings', async () => {
  const { code, stderr } = await run(DAEMON, ['--check-config', '--strict-founding=false']);
  expect(code).toBe(0);
  expect(stderr).toMatch(/^Warning: --strict-founding=false .*remove it/m);
});

it('checks that the audit log can be written, and does not create it', async () => {
  const folder = testFolder();
  const check = (file: string): ReturnType<typeof run> =>
    run(DAEMON, [
      '--check-config',
      `--data-dir=${join(folder, 'data')}`,
      `--audit-log=${join(folder, file)}`,
    ]);

  expect((await check('audit.log')).code).toBe(0);
  expect((await check('data/audit.log')).code).toBe(0);
  const refused = await check('missing/audit.log');
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(/^Error: --audit-log: .*missing/m);
  expect(readdirSync(folder)).toEqual([]);
});

it('checks the password file of a follower', async () => {
  const file = join(testFolder(), 'password');
  const check = (encoding: BufferEncoding): ReturnType<typeof run> => {
    writeFileSync(file, '\ufeffsecret\r\n', encoding);
    const login = ['--follow-user=root', `--follow-password-file=${file}`];
    return run(DAEMON, ['--check-config', '--follow=127.0.0.1:1', ...login]);
  };

  expect((await check('utf8')).code).toBe(0);
  const refused = await check('utf16le');
  expect(refused.code).toBe(1);
  expect(refused.stderr).toContain('the password file is in UTF-16');
});
