/**
 * Goal: after two of three real members were rolled back and have taken writes, all members and `kvctl doctor` name the third, and the
 * manual's steps save the lost write and lead to a healthy cluster. Method: three daemons with `--autopilot`.
 * Promise: preserved
 */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, type Member } from '@kv/harness';
import { expect, it } from 'vitest';
import { examine, expectCured, expectFound, succeedLine } from '../doctor/report.js';
import { open } from './damaged-cluster.js';

const PROBLEM = 'holds committed writes that other members have lost';

async function startAll(members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.start()));
}

it.for(['sqlite', 'rocksdb', 'leveldb'])(
  'names the member that holds lost writes, and brings them back from a copy, on %s',
  { timeout: 300_000 },
  async (engine) => {
    const {
      cluster,
      victim: holder,
      other,
      third,
    } = await open({ args: ['--autopilot', `--storage-engine=${engine}`] });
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
    const plan = await succeedLine(`${kvctl} salvage ${join(copies, 'saved')} --yes`);
    expect(plan).toContain('+ "lost" "acknowledged"\nPlan: create 1, change 0, delete 0.');
    expect(await other.client.get('lost')).toBe('acknowledged');
    await expectCured(kvctl, 'log-conflict');
    expect((await examine(kvctl)).examined).toHaveLength(2);
  },
);
