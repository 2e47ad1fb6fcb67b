/**
 * Goal: one backup folder takes an operator through an upgrade, a lost disk and a restore, and each refusal says which
 * command to run. Method: run the manual's commands on real processes, starting with the daemon of the previous release.
 * Promises: separate, restorable
 */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  DaemonProcess,
  KVUTL,
  memberArgs,
  need,
  needs,
  releasePath,
  run,
  temporaryDirectory,
  TestClient,
} from '@kv/harness';
import { afterEach, expect, it, vi } from 'vitest';

const directory = temporaryDirectory();
const folder = join(directory.path, 'backup');
const dataDir = join(directory.path, 'data');
let daemon: DaemonProcess | undefined;

afterEach(async () => {
  await daemon?.end();
  directory.remove();
});

async function kvutl(...args: readonly string[]): Promise<{ failed: boolean; text: string }> {
  const { code, stdout, stderr } = await run(KVUTL, ['snapshot', ...args]);
  return { failed: code !== 0, text: stdout + stderr };
}

function restore(...args: readonly string[]): ReturnType<typeof kvutl> {
  rmSync(dataDir, { recursive: true, force: true });
  const identity = memberArgs(dataDir).filter((arg) => /^--(data-dir|name|initial-)/.test(arg));
  return kvutl('restore', folder, ...identity, '--bump-revision=0', ...args);
}

/**
 * Starts a member, makes this many writes, waits for their backup, and stops the member. Returns the ID of its backup
 * history: the series of backups that one store has written to the folder.
 */
async function serve(writes: number, program?: string): Promise<string> {
  const flags = [`--backup-dir=${folder}`, '--backup-interval=1s', '--backup-keep=1'];
  const args = memberArgs(dataDir, ...flags, '--backup-verify-interval=0');
  daemon = new DaemonProcess({ args, program });
  const address = await daemon.ready();
  const client = new TestClient(address);
  const backedUp = (): Promise<string> =>
    vi.waitFor(
      async () => {
        const { backup, history } = (await (await fetch(`http://${address}/backup`)).json()) as {
          backup: { revision: string } | null;
          history: string;
        };
        expect(backup?.revision).toBe(String((await client.hash()).revision));
        return history;
      },
      { timeout: 60_000, interval: 50 },
    );
  let history = await backedUp();
  for (let n = 0; n < writes; n++) {
    await client.put('key', `value ${n}`);
    history = await backedUp();
  }
  client.close();
  // A graceful shutdown lets the backup upload that is in progress finish.
  daemon.kill('SIGTERM');
  await daemon.exit;
  return history;
}

it(
  'one backup folder serves through an upgrade, a lost disk and a restore',
  { ...needs(need.release()), timeout: 300_000 },
  async () => {
    await serve(2, releasePath());
    const upgraded = await serve(2);
    expect((await kvutl('verify', folder)).text).toMatch(/is intact: revisions 1 to 5 .*, 1 keys/);

    rmSync(dataDir, { recursive: true });
    daemon = new DaemonProcess({ args: memberArgs(dataDir, `--backup-dir=${folder}`) });
    expect(await daemon.refusal()).toMatch(
      /has a backup of an existing cluster.*kvutl cluster recover/s,
    );
    // An operator can still found an empty cluster without the flag, and add it afterwards.
    rmSync(dataDir, { recursive: true });
    daemon = new DaemonProcess({ args: memberArgs(dataDir) });
    await daemon.ready();
    await daemon.end();
    const empty = await serve(0);
    const ambiguous = await restore();
    expect(ambiguous.failed).toBe(true);
    expect(ambiguous.text).toContain(upgraded);
    expect(ambiguous.text).toContain('Choose one with --history');

    // Through a cluster's folder, only a verification chooses the newest history by itself.
    const unused = ['ENDPOINTS', 'CACERT', 'CERT', 'KEY'].map((name) => `ETCDCTL_${name}=x\n`);
    writeFileSync(join(directory.path, 'client.env'), `${unused.join('')}KVCTL_BACKUP=backup\n`);
    expect((await kvutl('verify', directory.path)).text).toMatch(/is intact: .*, 0 keys/);
    expect((await kvutl('dump', directory.path)).text).toContain('Choose one with --history');

    const remove = ['delete', folder, '--history', empty];
    expect((await kvutl(...remove)).text).toContain('Nothing was deleted');
    expect((await kvutl(...remove, '--force')).failed).toBe(false);
    expect((await kvutl(...remove, '--force')).text).toContain('the backup has no history');

    // These are what an unset shell variable and a forgotten time zone give.
    expect((await restore('--history', '')).text).toContain('--history needs an id');
    expect((await restore('--at', '')).text).toContain('--at is empty');
    expect((await restore('--at', '2030-01-31T12:00:00')).text).toContain('needs a time zone');

    const chosen = await restore('--at', '4');
    expect(chosen.text).toMatch(`chose a restore point\t{"history": "${upgraded}"`);
    expect(chosen.text).toMatch(/later revisions.*--bump-revision=\d+ --mark-compacted/);
    expect(chosen.text).toMatch(/restored snapshot.*"revision": 4, "hash": \d+/);
    const restored = await serve(1);
    await daemon.line('the backup holds other histories, which never expire');
    expect((await restore('--at', '5')).text).toContain('revision 5 is ambiguous');

    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const last = files.filter((name) => name.includes(upgraded) && name.endsWith('.log')).sort();
    rmSync(join(folder, last.at(-1) ?? ''));
    const gap = 'there is a gap in the log after revision 4';
    expect((await restore('--history', upgraded)).text).toContain(gap);
    expect((await kvutl('verify', folder, '--history', upgraded)).text).toContain(gap);
    expect((await kvutl('verify', folder, '--history', restored)).failed).toBe(false);
    expect((await kvutl('list', folder)).text).toContain(gap);
    expect(JSON.parse((await kvutl('list', folder, '-w', 'json')).text)).toMatchObject({
      histories: [
        { id: upgraded, gaps: [{ after: { revision: '4' }, isLoss: true }] },
        { id: restored, origin: 'restore', parent: upgraded, forkedAt: { revision: '4' } },
      ],
    });
  },
);
