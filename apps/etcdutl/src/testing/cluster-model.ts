/** Runs the commands on a cluster's folder in a seeded order, repeats and interrupts them, and checks what must always hold. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { ExitError } from '@kv/ctl/internal';
import { randomFrom } from '@kv/wire/testing';
import { expect } from 'vitest';
import { describeCertificate } from '../cluster/certificates/index.js';
import { init } from '../cluster/folder/init.js';
import { issue, renew } from '../cluster/folder/issue.js';
import { add, remove, replace } from '../cluster/folder/membership.js';
import { cancelRestore } from '../cluster/folder/prepared-restore.js';
import { replaceCa } from '../cluster/folder/replace-ca.js';
import { set } from '../cluster/folder/set.js';
import { sync } from '../cluster/folder/sync.js';
import { urlsOf } from '../cluster/model/addresses.js';
import { foundingOf } from '../cluster/model/description.js';
import { trusts } from './cluster-links.js';
import { MEMBERS, World, type Command, type State } from './cluster-world.js';
import { restore } from './cluster-restore.js';

type Folder = ReadonlyMap<string, string>;

const EDIT = '# My own line.\nETCD_LOG_LEVEL=debug\n';
const isKey = (text: string): boolean => /PRIVATE KEY|AGE-SECRET-KEY/.test(text);

export const INIT: Command = (draft) => init(draft, { members: MEMBERS, backup: '/mnt/backup' });

/** Each prepares the world as an operator would, and returns a command. `n` varies its arguments. */
export const CHORES: Readonly<Record<string, (world: World, n: number) => Command>> = {
  set: (_, n) => (draft) => set(draft, { ETCD_SNAPSHOT_COUNT: n % 2 === 0 ? '7' : undefined }),
  add: (_, n) => (draft) => add(draft, `m${4 + (n % 2)}=10.0.1.${n}`),
  remove: (_, n) => (draft) => remove(draft, `m${3 + (n % 3)}`),
  issue: (_, n) => (draft) => issue(draft, `app${n % 2}`, { prefixes: ['/app/'] }),
  sync: () => (draft) => sync(draft),
  renew: () => (draft) => renew(draft),
  replaceCa: () => (draft) => replaceCa(draft, { areUsersUpdated: true }),
  replace: (world, n) => {
    world.stop('m2');
    return (draft) => replace(draft, `m2=10.0.2.${n % 2}`);
  },
  restore: (world, n) => {
    world.state.running.clear();
    return (draft) => restore(draft, { members: [`m1=10.0.3.${n % 2}`] });
  },
};

function checkWrite(before: Folder, after: Folder): void {
  const texts = new Set(after.values());
  const wrong: string[] = [];
  for (const [path, text] of before) {
    if (isKey(text) && !texts.has(text)) wrong.push(`${path} is lost`);
    const isInUse = path === 'backup.key' || (path === 'ca/1/ca.key' && before.has('cluster.json'));
    if (isInUse && after.get(path) !== text) wrong.push(`${path} is overwritten`);
    if (text.includes(EDIT) && after.get(path)?.includes(EDIT) !== true)
      wrong.push(`${path} has lost an edit`);
  }
  const guarded = [...after]
    .filter(([path]) => /(ca|client)\.key$/.test(path))
    .map(([, text]) => text);
  for (const [path, text] of after) {
    if (!/^m\d\//.test(path) || !isKey(text)) continue;
    if (!/\/(member|restore)\.key$/.test(path) || guarded.some((key) => text.includes(key)))
      wrong.push(`${path} has a foreign key`);
  }
  expect(wrong).toEqual([]);
}

export function checkWrites(first: Folder, trail: readonly State[]): void {
  for (const [index, { files }] of trail.entries())
    checkWrite(trail[index - 1]?.files ?? first, files);
}

/** Checks every state that a crash could leave. Resolves with false if the command was refused. */
export async function runChecked(world: World, command: Command): Promise<boolean> {
  const before: Folder = new Map(world.state.files);
  const hasSucceeded = await world.run(command).then(
    () => true,
    (error: unknown) => {
      if (error instanceof ExitError) return false;
      throw error;
    },
  );
  checkWrites(before, world.trail);
  return hasSucceeded;
}

/** Every folder must fit the description, and work with every member that runs on earlier files. */
export function checkComplete(world: World): void {
  const { members, users, token } = world.description;
  const stems = [
    ...members.map(({ name }) => `${name}/member`),
    ...users.map((name) => `users/${name}/client`),
  ];
  for (const stem of stems) {
    const own = { cert: world.read(`${stem}.crt`), ca: world.read(stem.replace(/\w+$/, 'ca.crt')) };
    expect(
      new X509Certificate(own.cert).checkPrivateKey(createPrivateKey(world.read(`${stem}.key`))),
      stem,
    ).toBe(true);
    for (const other of [own, ...world.state.running.values()])
      expect(trusts(own, other) && trusts(other, own), stem).toBe(true);
  }
  for (const member of members) {
    const env = world.env(member.name);
    expect(env).toMatchObject({
      ETCD_INITIAL_CLUSTER_TOKEN: token,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: urlsOf(member).peerUrl,
    });
    expect(world.read('backup.key')).toContain(env['ETCD_BACKUP_RECIPIENT']);
    expect(describeCertificate(world.read(`${member.name}/member.crt`)).hosts).toContain(
      member.host,
    );
  }
}

/** Leaves a cluster that runs on the present folder, whatever was interrupted before. */
async function settle(world: World): Promise<void> {
  await world.run(renew);
  world.install();
  world.state.members = world.state.members.filter(({ name }) => name !== '');
  await world.run(renew);
}

async function expectAllRefused(world: World, text: string): Promise<void> {
  const { running } = world.state;
  for (const [name, chore] of Object.entries(CHORES)) {
    if (name === 'restore' || name === 'sync') continue;
    // Preparing the chore in another world keeps all members of this one running.
    const other = new World();
    other.state = { ...world.state, running: new Map(running) };
    await expect(world.run(chore(other, 0)), name).rejects.toThrow(text);
    expect(world.trail, name).toEqual([]);
  }
}

/** The operator prepares a restore, but starts the old members again. */
async function abandonRestore(world: World, crash: () => void): Promise<void> {
  const [before, running] = [foundingOf(world.description), new Map(world.state.running)];
  const prepare: Command = (draft) => restore(draft, { members: ['m1=10.0.4.1'], backup: '/b2' });
  world.state.running.clear();
  await runChecked(world, prepare);
  crash();
  expect(await runChecked(world, prepare)).toBe(true);
  expect(world.description.restore?.from).toBe(before.backup?.target);
  world.state = { ...world.state, running };
  await expectAllRefused(world, 'the old cluster is serving');
  expect(await runChecked(world, cancelRestore)).toBe(true);
  crash();
  await runChecked(world, cancelRestore);
  expect(foundingOf(world.description)).toEqual(before);
  expect([...world.state.files.keys()].join()).not.toContain('restore.key');
}

/** The operator moves a member, and then has only a copy of the folder from before. */
async function useOutdatedCopy(world: World, crash: () => void): Promise<void> {
  const files = new Map(world.state.files);
  const host = `host${world.description.version}`;
  world.stop('m2');
  await world.run((draft) => replace(draft, `m2=${host}`));
  world.install();
  const [{ version }, { members }] = [world.description, world.state];
  world.state = { ...world.state, files };
  world.nowMs += 3_600_000;
  await expectAllRefused(world, `is outdated: the cluster has m2 at https://${host}`);
  await runChecked(world, sync);
  crash();
  expect(await runChecked(world, sync)).toBe(true);
  expect(world.state.members).toEqual(members);
  expect(world.description.version).toBeGreaterThan(version);
  expect(JSON.parse(world.read('m2/member.json'))).toMatchObject({
    clientUrl: `https://${host}:2379`,
    adoptsData: true,
  });
}

export async function runModel(seed: number, steps: number): Promise<void> {
  const random = randomFrom(seed);
  const world = new World();
  const crash = (): void => {
    world.state = world.trail[random(Math.max(1, world.trail.length))] ?? world.state;
  };
  await runChecked(world, INIT);
  crash();
  expect(await runChecked(world, INIT)).toBe(true);
  world.install();
  world.state.files.set('m1/etcd.env', world.read('m1/etcd.env') + EDIT);
  const chores = Object.values(CHORES);
  let command = INIT;
  let successes = 0;
  const mishaps = [abandonRestore, useOutdatedCopy].map((run) => ({ run, at: random(steps) }));
  for (let step = 0; step < steps; step++) {
    for (const { run } of mishaps.filter(({ at }) => at === step)) {
      await settle(world);
      await run(world, crash);
      checkComplete(world);
    }
    if (random(4) > 0) command = chores[random(chores.length + 1)]?.(world, random(6)) ?? INIT;
    if (!(await runChecked(world, command))) continue;
    successes += 1;
    checkComplete(world);
    if (random(2) === 0) crash();
    else world.install(...(random(3) === 0 ? ['m1'] : []));
  }
  expect(successes).toBeGreaterThan(steps / 4);
}
