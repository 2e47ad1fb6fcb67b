/** Goal: `kv.list` and `kvctl ls` work on real members, for any bytes and for a user with one prefix. `@kv/base` has the model test. */
import { KVCTL, needs, run, type Member } from '@kv/harness';
import { fromByteString, toByteString } from '@kv/wire';
import { beforeAll, describe, expect, test } from 'vitest';
import { Client, type ListEntry } from '../../src/index.js';
import { SERVERS, withServer } from '../with-server.js';
import { checkListing } from './at-scale.js';

/** A screen clear, a newline, a trailing space, the control character CSI, an umlaut, a bidirectional override, and no UTF-8. */
const ODD = ['\x1b[2J/x', 'a\nb', 'b ', '\xc2\x9b', '\xc3\xa4', '\xe2\x80\xae', '\xff/\xff'];
const KEYS = [
  '/app/',
  '/app/a',
  '/app/a/b/c',
  '/apple',
  ...ODD.map((key) => `odd/${key}`),
  '\0',
  '\xff\xff/1',
];

async function pathsOf(entries: AsyncIterable<ListEntry>): Promise<string[]> {
  const paths: string[] = [];
  for await (const { key } of entries) paths.push(toByteString(key));
  return paths;
}

for (const { name, program, skipReason } of SERVERS)
  describe(name, needs(skipReason), () => {
    let server: Member;
    let client: Client;
    withServer(program, (started) => ({ server, client } = started));
    beforeAll(async () => {
      for (const key of KEYS) await client.kv.put(fromByteString(key), 'value');
    });
    const ls = (...args: string[]): ReturnType<typeof run> =>
      run(KVCTL, [...server.ctlArgs, 'ls', ...args]);

    test('both jump over folders, at one revision', () => checkListing(program, 24_000));

    test('the client lists binary keys, namespaces and earlier revisions', async () => {
      const { kv } = client;
      expect(await pathsOf(kv.list())).toEqual(['\0', '/', 'odd/', '\xff\xff/']);
      expect(await pathsOf(kv.list('/app'))).toEqual(['/app/', '/apple']);
      expect(await pathsOf(kv.list('/app', { revision: 2 }))).toEqual(['/app/']);
      expect(await pathsOf(kv.list('none/'))).toEqual([]);
      expect(await pathsOf(kv.namespace('/app/').list('', { depth: 2 }))).toEqual([
        'a',
        'a/',
        'a/b/',
      ]);
      const highest = Uint8Array.of(0xff);
      expect(await pathsOf(kv.namespace('odd/').list(highest))).toEqual(['\xff/']);
      expect(await pathsOf(kv.namespace(highest).list(highest))).toEqual(['\xff/']);
      for (const depth of [0, 1.5, NaN]) expect(() => kv.list('', { depth })).toThrow('depth');
    });

    test('kvctl prints a tree, and no character that a terminal would act on', async () => {
      expect((await ls('/app/a', '--depth=0')).stdout).toBe(
        '/app/a\n/app/a/\n  /app/a/b/\n    /app/a/b/c\n',
      );
      expect((await ls('odd/')).stdout.replaceAll('\n', '|')).toBe(
        String.raw`"odd/\x1b[2J/"|"odd/a\nb"|"odd/b "|"odd/\u009b"|odd/ä|"odd/\u202e"|"odd/\xff/"|`,
      );
      expect(JSON.parse((await ls('odd/', '--at=6', '-w', 'json')).stdout)).toEqual({
        type: 'folder',
        key_base64: btoa('odd/\x1b[2J/'),
        depth: 1,
        revision: '6',
      });
    });

    test('a user with one prefix gets its keys', async () => {
      const { auth } = client;
      for (const user of ['root', 'app']) {
        await auth.roles.add(user);
        await auth.users.add(user, 'secret');
        await auth.users.grantRole(user, user);
      }
      await server.kvctl('role', 'grant-permission', 'app', 'read', '/app/a/', '--prefix');
      await auth.enable();
      const asApp = ['--user=app:secret', '--dial-timeout=30s'];
      expect(await ls(...asApp, '/app/a/')).toMatchObject({
        code: 0,
        stdout: '/app/a/b/\n',
        stderr: '',
      });
      expect(await ls(...asApp, '--depth=3')).toMatchObject({
        code: 0,
        stdout: '/\n  /app/\n    /app/a/\n',
        stderr: 'Listing only the keys that user "app" may read.\n',
      });
      const refused = await ls(...asApp, 'odd/');
      expect(refused).toMatchObject({ code: 1, stdout: '' });
      expect(refused.stderr).toContain('permission denied');
      await using app = await Client.open({
        endpoints: [server.endpoint],
        auth: { user: 'app', password: 'secret' },
        dialTimeoutMs: 30_000,
      });
      expect(await pathsOf(app.namespace('/app/a/').list())).toEqual(['b/']);
      await expect(pathsOf(app.kv.list())).rejects.toMatchObject({ code: 'permissionDenied' });
    });
  });
