/** A cluster of three real processes, one of which has its data directory changed while it is down. It ends with the test. */
import { cpSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { Cluster, type ClusterMember } from '../old/cluster-process.js';
import { folder } from '../doctor/patient.js';

/** A value that occurs nowhere else in the files of a store. */
export const VALUE = 'q7Zr2XkP9wLm4VtB8nYc3HsD6fGj';

export async function open(programs: readonly (string | undefined)[], ...args: readonly string[]) {
  const cluster = await Cluster.open(programs, ['--strict-reconfig-check=false', ...args]);
  onTestFinished(() => cluster.close());
  const [victim, other, third] = cluster.members;
  if (victim === undefined || other === undefined || third === undefined)
    throw new Error('there are three');
  await other.client.put('k', VALUE);
  await cluster.expectAgreement();
  return { cluster, victim, other, third };
}

export async function stop({ process }: ClusterMember): Promise<void> {
  process.kill('SIGTERM');
  await process.exit;
}

/** Flips a bit of `VALUE` in every file of the store that holds it. */
export function flipBit({ dataDir }: ClusterMember): void {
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
export async function rollBack(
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

export async function expectExit(victim: ClusterMember, problem: string): Promise<void> {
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

export const ROLLED_BACK = 'has a data directory that was rolled back or emptied';
