/**
 * Goal: replacing a systemd unit with `deploy/etcd.service` never starts an empty store beside the real data. Method: the daemon runs with the
 * data directory of that unit, on what etcd's unit and our former unit left behind.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { DaemonProcess, memberArgs, temporaryDirectory } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';

const unit = readFileSync(new URL('../../deploy/etcd.service', import.meta.url), 'utf8');

/**
 * Creates a stand-in for `/var/lib`. Its name has a space, to test the quoting of the command that the daemon's error
 * message suggests.
 */
function stateFolder(): { readonly etcd: string; readonly ofUnit: string } {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  const state = join(directory.path, 'var lib');
  const setting = /^Environment=ETCD_DATA_DIR=(.*)$/m.exec(unit)?.[1] ?? '';
  return { etcd: join(state, 'etcd'), ofUnit: setting.replace('%S', state) };
}

function start(dataDir: string): DaemonProcess {
  const daemon = new DaemonProcess({ args: memberArgs(dataDir) });
  onTestFinished(() => daemon.end());
  return daemon;
}

/** Runs a member for one request about the key `k`, and returns the body of the response. */
async function request(dataDir: string, init: RequestInit = {}): Promise<string> {
  const daemon = start(dataDir);
  const body = await (await fetch(`http://${await daemon.ready()}/kv/k`, init)).text();
  daemon.kill('SIGTERM');
  await daemon.exit;
  return body;
}

async function refusal(dataDir: string): Promise<{ error: string; hint: string }> {
  const daemon = start(dataDir);
  const { error, hint } = await daemon.line('discovery failed');
  expect((await daemon.exit).code).toBe(1);
  return { error: String(error), hint: String(hint) };
}

it("the unit serves the store in etcd's data directory, and the directory of the former unit is refused there", async () => {
  const { etcd, ofUnit } = stateFolder();
  await request(etcd, { method: 'PUT', body: 'kept' });
  const former = join(etcd, 'member');
  expect((await refusal(former)).hint).toBe(`start with --data-dir='${etcd}'`);
  expect(existsSync(join(former, 'member'))).toBe(false);
  expect(await request(ofUnit)).toBe('kept');
}, 120_000);

it('the store of the former unit is refused with a command that moves it, and so are two stores', async () => {
  const { etcd, ofUnit } = stateFolder();
  const former = join(etcd, 'member');
  await request(former, { method: 'PUT', body: 'kept' });
  const { hint } = await refusal(ofUnit);
  expect(readdirSync(former)).toEqual(['member']);
  execFileSync('sh', ['-c', hint.slice(hint.indexOf(': mv ') + 2)]);
  expect(readdirSync(etcd)).toEqual(['member']);
  expect(await request(ofUnit)).toBe('kept');

  cpSync(join(former, 'snap'), join(former, 'member', 'snap'), { recursive: true });
  expect((await refusal(ofUnit)).error).toContain('there are two stores');
}, 120_000);
