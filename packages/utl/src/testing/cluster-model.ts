/** Runs the commands on a cluster's folder in a seeded order, repeats and interrupts them, and checks what must always hold. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { ExitError } from '@kv/ctl';
import { randomFrom } from '@kv/wire/testing';
import { expect } from 'vitest';
import { describeCertificate } from '../cluster/certificates/index.js';
import { urlsOf } from '../cluster/folder/addresses.js';
import { init } from '../cluster/folder/init.js';
import { issue, renew } from '../cluster/folder/issue.js';
import { add, remove, replace } from '../cluster/folder/membership.js';
import { replaceCa } from '../cluster/folder/replace-ca.js';
import { restore } from '../cluster/folder/restore.js';
import { set } from '../cluster/folder/set.js';
import { MEMBERS, trusts, World, type Command } from './cluster-world.js';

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

/** Checks every state that a crash could leave. Resolves with false if the command was refused. */
export async function runChecked(world: World, command: Command): Promise<boolean> {
  let before: Folder = new Map(world.state.files);
  const hasSucceeded = await world.run(command).then(
    () => true,
    (error: unknown) => {
      if (error instanceof ExitError) return false;
      throw error;
    },
  );
  for (const { files } of world.trail) {
    checkWrite(before, files);
    before = files;
  }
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
  for (let step = 0; step < steps; step++) {
    if (random(4) > 0) command = chores[random(chores.length + 1)]?.(world, random(6)) ?? INIT;
    if (!(await runChecked(world, command))) continue;
    successes += 1;
    checkComplete(world);
    if (random(2) === 0) crash();
    else world.install(...(random(3) === 0 ? ['m1'] : []));
  }
  expect(successes).toBeGreaterThan(steps / 4);
}
