/**
 * Goal: a real member with a flipped bit, an altered value or an old copy of its data directory exits for good, the others keep serving,
 * and `kvctl doctor` names the member and removes it. Method: three daemons, one of whose directories is changed while it is down.
 * Promise: checked
 */
import { cpSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { alterValue } from './altered-store.js';
import { Cluster, reference, type ClusterMember } from './cluster-process.js';
import { commandOf, eventually, expectFound, folder, succeed } from './doctor/patient.js';
import { releasedDaemon } from './released-version.js';

const released = await releasedDaemon('9daeec9');
/** A value that no engine compresses, so that the test finds it in the files. */
const VALUE = 'q7Zr2XkP9wLm4VtB8nYc3HsD6fGj';
const SETTINGS = { timeout: 180_000 };

async function open(programs: readonly (string | undefined)[], ...args: readonly string[]) {
  const cluster = await Cluster.open(programs, ['--strict-reconfig-check=false', ...args]);
  onTestFinished(() => cluster.close());
  const [victim, other, third] = cluster.members;
  if (victim === undefined || other === undefined || third === undefined)
    throw new Error('there are three');
  await other.client.put('k', VALUE);
  await cluster.expectAgreement();
  return { cluster, victim, other, third };
}

async function stop({ process }: ClusterMember): Promise<void> {
  process.kill('SIGTERM');
  await process.exit;
}

/** Flips a bit of `VALUE` in every file of the store that holds it. */
function flipBit({ dataDir }: ClusterMember): void {
  const files = globSync(join(dataDir, 'member', 'snap', '**')).filter((path) =>
    statSync(path).isFile(),
  );
  const holding = files.filter((path) => readFileSync(path).includes(VALUE));
  expect(holding).not.toEqual([]);
  for (const path of holding) {
    const bytes = readFileSync(path);
    for (let at = bytes.indexOf(VALUE); at >= 0; at = bytes.indexOf(VALUE)) {
      bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    }
    writeFileSync(path, bytes);
  }
}

/** Copies the directory of a stopped member, lets it acknowledge a write, and puts the copy back. */
async function rollBack(
  cluster: Cluster,
  victim: ClusterMember,
  leader: ClusterMember,
): Promise<void> {
  const copy = folder();
  await stop(victim);
  cpSync(victim.dataDir, copy, { recursive: true });
  victim.start();
  await victim.process.line('ready to serve client requests');
  await cluster.lead(leader);
  await victim.client.put('later', 'acknowledged');
  await stop(victim);
  rmSync(victim.dataDir, { recursive: true });
  cpSync(copy, victim.dataDir, { recursive: true });
}

async function expectExit(victim: ClusterMember, problem: string): Promise<void> {
  expect(await victim.process.exit).toEqual({ code: 1, signal: null });
  expect((await victim.process.line(`this member ${problem}`))['hint']).toContain(
    'kvctl member remove',
  );
  victim.start();
  expect(await victim.process.exit).toEqual({ code: 1, signal: null });
  expect(victim.process.lines.at(-1)?.['error']).toContain(
    `finding.json records that this member ${problem}`,
  );
}

async function expectRemovedByDoctor(other: ClusterMember, id: string): Promise<void> {
  await eventually(() => other.client.put('after', 'x'));
  expect([await other.client.get('k'), await other.client.alarms()]).toEqual([VALUE, []]);
  const report = await expectFound(`kvctl --endpoints=${other.clientUrl}`, id);
  expect([report.code, report.findings[0]?.summary]).toEqual([
    7,
    expect.stringMatching(/^Member a /),
  ]);
  await eventually(() => succeed(commandOf(report, id)));
  await eventually(async () => {
    const metrics = await (await fetch(`${other.clientUrl}/metrics`)).text();
    expect(metrics).not.toMatch(/^kv_integrity_finding\{.*\} 1$/m);
  });
}

const ROLLED_BACK = 'has a data directory that was rolled back or emptied';

it(
  'a member with a flipped bit in a value that no client reads is found by its scrub',
  SETTINGS,
  async () => {
    const { victim, other } = await open([]);
    await stop(victim);
    flipBit(victim);
    victim.start('--scrub-interval=1s');
    await expectExit(victim, 'has a damaged store');
    await expectRemovedByDoctor(other, 'store-damaged');
  },
);

it(
  'a member with another value and valid checksums is outvoted while clients write',
  SETTINGS,
  async () => {
    const { victim, other } = await open([], '--storage-engine=sqlite');
    await stop(victim);
    alterValue(victim.dataDir, VALUE, VALUE.toLowerCase(), 'renewed');
    victim.start();
    const load = { isOn: true };
    const writers = Array.from({ length: 4 }, async (_, n) => {
      // A write can fail while the altered member hands over its leadership.
      while (load.isOn) await other.client.put(`load-${n}`, 'x').catch(() => undefined);
    });
    try {
      await expectExit(victim, 'has other data than the majority of the voters');
    } finally {
      load.isOn = false;
      await Promise.all(writers);
    }
    await expectRemovedByDoctor(other, 'store-differs');
  },
);

it(
  'a member on an old copy of its directory is recognized, even after all others were restarted',
  SETTINGS,
  async () => {
    const { cluster, victim, other, third } = await open([]);
    await rollBack(cluster, victim, other);
    await Promise.all([other, third].map(stop));
    for (const member of [other, third]) member.start();
    await other.process.line('ready to serve client requests');
    victim.start();
    await expectExit(victim, ROLLED_BACK);
    expect(await other.client.get('later')).toBe('acknowledged');
    await expectRemovedByDoctor(other, 'disk-rolled-back');
  },
);

describe.skipIf(reference === undefined || released === undefined)(
  'with etcd and the previous release',
  () => {
    it(
      'neither notices the checks, and the leader among them exposes an old copy',
      SETTINGS,
      async () => {
        const { cluster, victim, other, third } = await open([undefined, reference, released]);
        await cluster.lead(victim);
        await victim.client.put('led', 'by this release');
        await cluster.expectAgreement();
        await rollBack(cluster, victim, other);
        victim.start();
        await expectExit(victim, ROLLED_BACK);
        await third.client.put('after', 'x');
        for (const { process } of [other, third]) {
          expect(JSON.stringify(process.lines)).not.toMatch(
            /kv\/integrity|x-kv-seen|refused a message/,
          );
        }
      },
    );
  },
);
