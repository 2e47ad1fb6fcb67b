/**
 * Simulates two hours of an application in virtual time, with outages of 1 to 120 s, frozen processes and silent
 * members. At the end, everything that runs on the client must work without a restart.
 *
 * Run it as `node test/outages.ts [SEED] [MINUTES]`, by default with seed 1 and 120 minutes. It prints what happened,
 * and exits with 1 if something does not work.
 */
import { pathToFileURL } from 'node:url';
import { createTestCluster, type TestCluster } from '../dist/index.js';
import { Application, lockViolations } from './application.ts';

/** Numbers in [0, 1) from a seed (mulberry32). */
export function seeded(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** Injects one fault, and ends it. */
async function trouble(
  cluster: TestCluster,
  applications: readonly Application[],
  random: () => number,
): Promise<string> {
  const lastsMs = 1_000 + Math.floor(random() * 119_000);
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;
  const kinds = [
    'store down',
    'member down',
    'member frozen',
    'all silent',
    'client frozen',
    'split',
  ];
  const kind = pick(kinds);
  const [first, second, third] = cluster.members;
  if (first === undefined || second === undefined || third === undefined) return 'nothing';
  const one = pick(cluster.members);
  const client = pick(applications).client;
  const down = kind === 'store down' ? cluster.members : kind === 'member down' ? [one] : [];
  const frozen = kind === 'all silent' ? cluster.members : kind === 'member frozen' ? [one] : [];
  for (const member of down) cluster.crash(member);
  for (const member of frozen) cluster.pause(member);
  if (kind === 'client frozen') cluster.pause(client);
  if (kind === 'split') cluster.partition([first], [second], [third]);
  await cluster.advance(lastsMs);
  await Promise.all(down.map((member) => cluster.restart(member)));
  for (const member of frozen) cluster.resume(member);
  if (kind === 'client frozen') cluster.resume(client);
  cluster.heal();
  return `${kind} for ${Math.round(lastsMs / 1_000)} s`;
}

/** Resolves with what does not work at the end. */
export async function liveThrough(
  seed: number,
  minutes: number,
  tell: (line: string) => void = () => undefined,
): Promise<readonly string[]> {
  const random = seeded(seed);
  await using cluster = await createTestCluster({ members: 3, seed });
  const clients = [await cluster.client(), await cluster.client(), await cluster.client()];
  const applications = clients.map((client, n) => new Application(client, `app-${n}`, 5));
  await cluster.advance('10s');
  const endMs = cluster.nowMs + minutes * 60_000;
  while (cluster.nowMs < endMs) {
    const what = await trouble(cluster, applications, random);
    tell(`${Math.round(cluster.nowMs / 1_000)} s: ${what}`);
    await cluster.advance(Math.floor(random() * 60_000));
  }
  await cluster.advance('60s');
  const complaints = (): Promise<readonly (readonly string[])[]> =>
    Promise.all(applications.map((application) => application.complaints(applications.length)));
  await complaints();
  await cluster.advance('60s');
  return [...(await complaints()).flat(), ...(await lockViolations(await cluster.client()))];
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const [seed = 1, minutes = 120] = process.argv.slice(2).map(Number);
  const wrong = await liveThrough(seed, minutes, console.log);
  console.log(`seed ${seed}, ${minutes} minutes: ${wrong.length === 0 ? 'all works' : 'FAILED'}`);
  for (const line of wrong) console.log(line);
  process.exitCode = wrong.length === 0 ? 0 : 1;
}
