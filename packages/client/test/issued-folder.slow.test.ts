/** Goal: one client outlives the renewals of its folder. Method: a real member of `kvutl cluster init`, restarted to force new handshakes. */
import { cpSync, readFileSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import {
  DaemonProcess,
  eventually,
  freePortRange,
  KVCTL,
  KVUTL,
  need,
  needs,
  succeed,
  temporaryDirectory,
} from '@kv/harness';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../src/client.js';

test(
  'a client follows a renewal, a half-copied folder and a new CA',
  { ...needs(need.posix()), timeout: 240_000 },
  async () => {
    const { path: cwd, remove } = temporaryDirectory();
    onTestFinished(remove);
    const cluster = (verb: string, ...args: string[]): Promise<string> =>
      succeed(KVUTL, ['cluster', verb, 'c', ...args], { cwd });
    const folder = join(cwd, 'app');
    const copy = (file = ''): void => {
      cpSync(join(cwd, 'c/users/app', file), join(folder, file), { recursive: true });
    };
    let member: DaemonProcess | undefined;
    onTestFinished(async () => {
      await member?.end();
    });
    const restart = async (): Promise<void> => {
      await member?.end();
      const own = join(cwd, 'c/m1');
      const settings = readFileSync(join(own, 'etcd.env'), 'utf8').replaceAll('/etc/etcd', own);
      member = new DaemonProcess({ cwd, env: parseEnv(settings) });
      await member.ready();
    };

    await cluster('init', `m1=127.0.0.1:${await freePortRange(3)}`);
    await restart();
    await cluster('issue', 'app', '--prefix', '/app/');
    copy();
    await using client = await Client.openFolder(folder, { timeoutMs: 60_000 });
    const read = (): Promise<number> => client.kv.count('/app/a');
    await client.kv.put('/app/a', '1');
    await expect(client.kv.put('/other', '1')).rejects.toMatchObject({ code: 'permissionDenied' });
    // kvctl finds the user's prefix by the name in the same certificate.
    expect(
      await succeed(KVCTL, ['--cluster-dir', folder, '--command-timeout=60s', 'ls', '/']),
    ).toBe('/app/\n');

    await cluster('renew');
    copy('client.key');
    for (const file of ['ca.crt', 'client.env']) truncateSync(join(folder, file), 100);
    await restart();
    expect(await read()).toBe(1);
    copy();
    await restart();
    expect(await read()).toBe(1);

    await cluster('replace-ca', '--at-once');
    await restart();
    await expect(read()).rejects.toMatchObject({ code: 'certificateUntrusted' });
    copy();
    expect(await eventually(read)).toBe(1);
  },
);
