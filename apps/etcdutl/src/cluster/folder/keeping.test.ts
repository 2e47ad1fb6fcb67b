/** Goal: no command drops a name, a CA, a revision or authentication without a word. Method: examples, in memory. */
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { need, needs, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { applied, intermediateCa } from '../../testing/cluster-examples.js';
import { World } from '../../testing/cluster-world.js';
import { restore } from '../../testing/cluster-restore.js';
import {
  createAuthority,
  daysOf,
  describeCertificate,
  splitBundle,
} from '../certificates/index.js';
import { parseDescription } from '../model/description.js';
import { exposureWarnings } from './check.js';
import { diskFiles } from './disk.js';
import { Draft } from './draft.js';
import { init } from './init.js';
import { issue } from './issue.js';
import { add, replace } from './membership.js';
import { harmOf } from './settings-check.js';

it('gives users the chain of an intermediate CA, and members only that CA', async () => {
  const world = new World();
  const { root, intermediate } = intermediateCa(world.nowMs);
  const ca = { cert: root.cert + intermediate.cert, key: intermediate.key };
  expect(await world.run((draft) => init(draft, { members: ['m1=h'], ca }))).not.toContain(
    'lacks its root',
  );
  expect(splitBundle(world.read('users/root/ca.crt'))).toEqual([intermediate.cert, root.cert]);
  expect(world.read('m1/ca.crt')).toBe(intermediate.cert);
  expect(
    await new World().run((draft) => init(draft, { members: ['m1=h'], ca: intermediate })),
  ).toContain('lacks its root');
});

it('keeps aliases, an appended CA and the lifetime of the certificates', async () => {
  const world = new World();
  await world.run((draft) =>
    init(draft, { members: ['m1=h1,lb', 'm2=h2,lb', 'm3=h3,lb'], backup: '/b', days: 90 }),
  );
  world.install();
  const hostsOf = (name: string): readonly string[] =>
    describeCertificate(world.read(`${name}/member.crt`)).hosts;
  const { cert } = createAuthority({ name: 'theirs', nowMs: world.nowMs });
  world.state.files.set('m1/ca.crt', world.read('m1/ca.crt') + cert);
  await world.run((draft) => add(draft, 'm4=h4'));
  expect(daysOf(world.read('m4/member.crt'))).toBe(90);
  world.install();
  world.stop('m2');
  await world.run((draft) => replace(draft, 'm2=new2'));
  expect(hostsOf('m2')).toEqual(expect.arrayContaining(['new2', 'lb']));
  world.state.running.clear();
  const report = await world.run((draft) =>
    restore(draft, { members: ['m1=new1', 'm3=new3,other'] }),
  );
  expect(hostsOf('m1')).toEqual(expect.arrayContaining(['new1', 'lb']));
  expect(report).toContain('m3 is no longer valid for lb');
  await world.run((draft) => issue(draft, 'app'));
  for (const name of ['m1', 'm4'])
    expect(splitBundle(world.read(`${name}/ca.crt`))).toContain(cert);
});

it('restores a snapshot above an earlier restore that no backup shows, and turns authentication on', async () => {
  const world = await applied();
  const from = JSON.stringify({ site: 'prod', revision: 5, hasAuth: false });
  const starts: number[] = [];
  for (const seenRevision of [7e9, undefined]) {
    for (const name of ['m1', 'm2', 'm3']) world.stop(name);
    const report = await world.run((draft) =>
      restore(draft, { from, isSnapshot: true, seenRevision }),
    );
    expect(report).toContain('The restored cluster turns it on');
    await world.run(world.apply({ setsAside: true }));
    starts.push(world.state.revision);
  }
  expect(starts).toEqual([8e9 + 5, 9e9 + 5]);
  expect(Object.keys(world.env('m1')).join()).toContain('ETCD_INITIAL_ROOT_');
  expect([...world.state.files.keys()].join()).not.toContain('.db');
});

it('warns that a read-only user has every right while authentication is off', async () => {
  const world = await applied();
  world.isAuthOn = false;
  expect(
    await world.run((draft) => issue(draft, 'app', { prefixes: ['/a'], isReadOnly: true })),
  ).toContain('authentication is off');
});

it.each([
  ['ETCD_FORCE_NEW_CLUSTER', 'true', 'remove all other members'],
  ['ETCD_FORCE_NEW_CLUSTER', '1', 'remove all other members'],
  ['ETCD_FORCE_NEW_CLUSTER', 'false', 'no harm'],
  ['ETCD_QUOTA_BACKEND_BYTES', '8', 'stop all writes'],
  ['ETCD_QUOTA_BACKEND_BYTES', '-1', 'no harm'],
  ['ETCD_CONFIG_FILE', '/etc/etcd.yml', 'ignore all its other settings'],
  ['KV_WARM_UP', 'false', 'neither "on" nor "off"'],
  ['KV_WARM_UP', 'off', 'no harm'],
])('says of %s=%s: %s', (name, value, text) => {
  expect(harmOf(new Map([[name, value]]), new Map()) ?? 'no harm').toContain(text);
});

it.each([
  ['{\n  "format": 2,\n  "users": [\n    "root",\n  ]\n}\n', 5],
  ['{\n  "format": 2,\n  "secret": "hunter2",\n}\n', 4],
  ['{\n  "secret": "hunter2"\n  "format": 2\n}\n', 3],
])('names the line of a wrong comma, and quotes nothing (%#)', (text, line) => {
  expect(() => parseDescription(text, 'cluster.json')).toThrow(
    new RegExp(`^(?!.*hunter).* in line ${line}\\.`),
  );
});

it('warns of a key that all users can read', needs(need.posix()), async () => {
  using directory = temporaryDirectory();
  const [world, files] = [await applied(), diskFiles(directory.path)];
  files.write('ca/1/ca.key', '');
  const warnings = (): Promise<string> =>
    world.run(({ ports }) =>
      exposureWarnings(
        new Draft({
          ...ports,
          files: { ...ports.files, isExposed: (path) => files.isExposed(path) },
        }),
      ),
    );
  chmodSync(directory.path, 0o755);
  expect(await warnings()).toBe('');
  chmodSync(join(directory.path, 'ca/1/ca.key'), 0o644);
  expect(await warnings()).toContain('can read prod/ca/1/ca.key');
});
