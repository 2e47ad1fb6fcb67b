/** Manages and checks a cluster with the real `etcdctl`, which operators keep using while members of etcd and ours are mixed. */
import {
  ctlArgs,
  etcdPath,
  eventually,
  initialClusterArgs,
  succeed,
  type Cluster,
  type Member,
  type MemberOptions,
} from '@kv/harness';
import { expect } from 'vitest';

export const ROOT_USER = { name: 'root', password: 'r' } as const;
export const PATIENCE = { timeoutMs: 90_000 } as const;

/** Runs as root unless the arguments name a user. `etcdctl` ignores the user while authentication is off. */
export async function etcdctl(member: Member, ...args: readonly string[]): Promise<string> {
  const user = args.some((it) => it.startsWith('--user')) ? undefined : ROOT_USER;
  const flags = ctlArgs([member.clientUrl], { ...member.credentials, user });
  return (await succeed(etcdPath('etcdctl'), [...flags, ...args])).trim();
}

/** Returns the number in the field `name` of etcdctl's `--write-out=fields` output. */
export function fieldOf(output: string, name: string): string {
  const value = new RegExp(`^"${name}" : (\\d+)$`, 'm').exec(output)?.[1];
  if (value === undefined) throw new Error(`there is no ${name} in ${output}`);
  return value;
}

/** Returns the line of `member list` that shows `member`. */
export async function rowOf(member: Member, through: Member): Promise<string | undefined> {
  const rows = (await etcdctl(through, 'member', 'list')).split('\n');
  return rows.find((row) => row.includes(member.peerUrl));
}

export async function addLearner(
  cluster: Cluster,
  through: Member,
  options?: MemberOptions,
): Promise<Member> {
  const added = await cluster.prepare(options);
  cluster.members = [...cluster.members, added];
  added.clusterArgs = initialClusterArgs(cluster.members, 'existing');
  await eventually(async () => {
    if ((await rowOf(added, through)) !== undefined) return;
    await etcdctl(
      through,
      'member',
      'add',
      added.name,
      '--learner',
      `--peer-urls=${added.peerUrl}`,
    );
  }, PATIENCE);
  await added.start();
  return added;
}

export async function promote(learner: Member, through: Member): Promise<void> {
  await eventually(async () => {
    const [id = '', ...columns] = (await rowOf(learner, through))?.split(', ') ?? [];
    if (columns.at(-1) !== 'false') await etcdctl(through, 'member', 'promote', id);
  }, PATIENCE);
}

/** Adds a learner and promotes it, as kubeadm does. */
export async function grow(cluster: Cluster, name: string, through: Member): Promise<Member> {
  const added = await addLearner(cluster, through, { name });
  await promote(added, through);
  return added;
}

export async function remove(cluster: Cluster, member: Member, through: Member): Promise<void> {
  await eventually(async () => {
    const id = (await rowOf(member, through))?.split(', ')[0];
    if (id !== undefined) await etcdctl(through, 'member', 'remove', id);
  }, PATIENCE);
  await member.kill();
  cluster.members = cluster.members.filter((other) => other !== member);
}

/**
 * Checks that all members have the same key-value hash at a recent revision, and that each lists all of them as voters with their names
 * and URLs. Unlike `Cluster.expectAgreement`, it fails at the first difference.
 */
export async function expectSameState({ members }: Cluster): Promise<void> {
  const rows = members.map((it) => `started, ${it.name}, ${it.peerUrl}, ${it.clientUrl}, false`);
  const hashes = new Set<string>();
  let revision: string | undefined;
  for (const member of members) {
    const ask = (...args: readonly string[]): Promise<string> =>
      eventually(() => etcdctl(member, ...args), PATIENCE);
    const listed = await ask('member', 'list');
    const withoutIds = listed.split('\n').map((row) => row.replace(/^\w+, /, ''));
    expect(withoutIds.sort(), `the members that ${member.name} lists`).toEqual(rows.sort());
    const read = await ask('get', 'x', '--write-out=fields');
    revision ??= fieldOf(read, 'Revision');
    const hashed = await ask('endpoint', 'hashkv', `--rev=${revision}`, '--write-out=fields');
    hashes.add(fieldOf(hashed, 'Hash'));
  }
  expect([...hashes], `the hashes at revision ${String(revision)}`).toHaveLength(1);
}
