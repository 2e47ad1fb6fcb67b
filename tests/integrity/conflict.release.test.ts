/**
 * Goal: after two of three real members were rolled back and have taken writes, all members and `kvctl doctor` name the third, and the
 * manual's steps save the lost write and lead to a healthy cluster. Method: three daemons with `--autopilot`.
 * Promise: preserved
 */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  ctlArgs,
  DaemonProcess,
  eventually,
  freePorts,
  KVCTL,
  KVUTL,
  READY,
  succeed,
  temporaryDirectory,
  type Member,
} from '@kv/harness';
import { expect, it } from 'vitest';
import { examine, expectCured, expectFound } from '../doctor/report.js';
import { open } from './damaged-cluster.js';

const PROBLEM = 'holds committed writes that other members have lost';

async function startAll(members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.start()));
}

/** Follows "Save writes that the cluster has lost", and returns the value of a key in the copy. */
async function readFromCopy(saved: string, key: string): Promise<string> {
  using directory = temporaryDirectory();
  const dataDir = join(directory.path, 'lost-writes');
  await succeed(KVUTL, [
    'snapshot',
    'restore',
    `${saved}/member/snap/db`,
    '--skip-hash-check',
    `--data-dir=${dataDir}`,
  ]);
  const [client = '', peer = ''] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  // These are the flags of the manual, which gives the reader no name and no cluster.
  const urls = [
    `--listen-peer-urls=${peer}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
  ];
  await using reader = new DaemonProcess({ args: [`--data-dir=${dataDir}`, ...urls] });
  await reader.line(READY);
  return await eventually(() =>
    succeed(KVCTL, [...ctlArgs([client]), 'get', key, '--print-value-only']),
  );
}

it(
  'names the member that holds lost writes, and keeps them readable',
  { timeout: 300_000 },
  async () => {
    const { cluster, victim: holder, other, third } = await open({ args: ['--autopilot'] });
    const majority = [other, third];
    const copies = cluster.path('copies');
    await Promise.all(majority.map((member) => member.stop()));
    for (const { name, dataDir } of majority)
      cpSync(dataDir, join(copies, name), { recursive: true });
    await startAll(majority);
    await eventually(() => holder.client.put('lost', 'acknowledged'));
    await Promise.all(cluster.members.map((member) => member.stop()));
    for (const { name, dataDir } of majority) {
      rmSync(dataDir, { recursive: true });
      cpSync(join(copies, name), dataDir, { recursive: true });
    }
    // Without this file the holder does not expose the rollback, as if the others had since been restarted often enough.
    rmSync(join(holder.dataDir, 'member', 'peer-states'));
    await startAll(majority);
    for (let n = 0; n < 20; n++) await eventually(() => other.client.put(`new-${n}`, 'x'));

    holder.launch();
    await holder.process.line(`this member ${PROBLEM}`);
    for (const { process } of majority) await process.line(`a peer ${PROBLEM}`);
    const kvctl = `kvctl --endpoints=${other.clientUrl}`;
    const { code, findings, ids } = await expectFound(kvctl, 'log-conflict');
    const conflicts = findings.filter(({ id }) => id === 'log-conflict');
    expect([code, conflicts.map(({ summary }) => summary)]).toEqual([
      7,
      [expect.stringMatching(/^Member a /)],
    ]);
    expect(ids.filter((id) => id.startsWith('member-'))).toEqual([]);

    await holder.stop();
    cpSync(holder.dataDir, join(copies, 'saved'), { recursive: true });
    expect(await readFromCopy(join(copies, 'saved'), 'lost')).toBe('acknowledged\n');
    await expectCured(kvctl, 'log-conflict');
    expect((await examine(kvctl)).examined).toHaveLength(2);
  },
);
