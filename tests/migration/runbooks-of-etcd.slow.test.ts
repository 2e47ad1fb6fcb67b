/** Goal: steps that operators know from etcd, but that do not work here, end with a message that names the right way. Method: one real member. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { expect, it, onTestFinished } from 'vitest';
import { DaemonProcess } from '../old/daemon-process.js';
import { eventually, examine, folder, succeed } from '../doctor/patient.js';

async function start(dataDir: string, ...more: readonly string[]) {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const urls = [
    `--listen-peer-urls=${peer}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
  ];
  const daemon = new DaemonProcess({ args: [`--data-dir=${dataDir}`, ...urls, ...more] });
  onTestFinished(() => daemon.end());
  return { daemon, kvctl: `kvctl --endpoints=${client}` };
}

it(
  'warns of a downgrade, and of a snapshot in the place of the store',
  { timeout: 120_000 },
  async () => {
    const { daemon, kvctl } = await start(join(folder(), 'data'));
    await daemon.line('ready to serve client requests');
    const copied = folder();
    mkdirSync(join(copied, 'member', 'snap'), { recursive: true });
    await succeed(`${kvctl} snapshot save ${copied}/member/snap/db`);

    expect(await eventually(() => succeed(`${kvctl} downgrade enable 3.6 2>&1`))).toContain(
      '"kvutl export"',
    );
    expect(
      (await daemon.line('a downgrade is enabled, but etcd cannot open the store of this member'))[
        'hint'
      ],
    ).toContain('kvutl export');
    const { findings } = await examine(kvctl);
    expect(JSON.stringify(findings.find(({ id }) => id === 'downgrade-enabled'))).toContain(
      'Cancel the downgrade. etcd cannot open',
    );

    const forced = (await start(copied, '--force-new-cluster')).daemon;
    expect((await forced.exit).code).toBe(1);
    const { error, hint } = await forced.line('discovery failed');
    expect([error, hint]).toEqual([
      expect.stringContaining('snapshot restore'),
      expect.stringMatching(/^move that file/),
    ]);
    expect(error).not.toContain('--wal-dir');
  },
);
