/** A cluster of three real processes, one of which has its data directory changed while it is down. It ends with the test. */
import { cpSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, type ClusterOptions, type Member } from '@kv/harness';
import { expect, onTestFinished } from 'vitest';

/** A value that occurs nowhere else in the files of a store. */
export const VALUE = 'q7Zr2XkP9wLm4VtB8nYc3HsD6fGj';

export async function open({ args = [], ...options }: ClusterOptions = {}) {
  const cluster = await Cluster.start({
    ...options,
    args: ['--strict-reconfig-check=false', ...args],
  });
  onTestFinished(() => cluster.close());
  const [victim, other, third] = cluster.three;
  await other.client.put('k', VALUE);
  await cluster.expectAgreement();
  return { cluster, victim, other, third };
}

/** Flips a bit of `VALUE` in every file of the store that holds it. */
export function flipBit({ dataDir }: Member): void {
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
export async function rollBack(cluster: Cluster, victim: Member, leader: Member): Promise<void> {
  const copy = cluster.path('old-copy');
  await victim.stop();
  cpSync(victim.dataDir, copy, { recursive: true });
  await victim.start();
  await cluster.lead(leader);
  await victim.client.put('later', 'acknowledged');
  await victim.stop();
  victim.deleteData();
  cpSync(copy, victim.dataDir, { recursive: true });
}

export async function expectExit(victim: Member, problem: string): Promise<void> {
  expect(await victim.process.exit).toEqual({ code: 1, signal: null });
  expect((await victim.process.line(`this member ${problem}`))['hint']).toContain(
    'kvctl member remove',
  );
  victim.launch();
  expect(await victim.process.exit).toEqual({ code: 1, signal: null });
  expect(victim.process.lines.at(-1)?.['error']).toContain(
    `finding.json records that this member ${problem}`,
  );
}

export const ROLLED_BACK = 'has a data directory that was rolled back or emptied';
