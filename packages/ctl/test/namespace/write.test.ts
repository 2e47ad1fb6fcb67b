/** Writing an approved plan while other clients change the cluster. */
import { expect, it } from 'vitest';
import { writeApproved, type Outcome } from '../../src/namespace/write.js';
import { definition, inShop, ownedBy, planOf, SHOP, stored, type Entry } from './cluster.js';

type Objects = Map<string, string>;

/** Approves a plan, and writes it. `meanwhile` runs after the approval with an empty path, and then before each write with its path. */
async function restore(
  past: readonly Entry[],
  present: readonly Entry[],
  meanwhile: (objects: Objects, path: string) => void,
): Promise<Outcome & { readonly paths: readonly string[] }> {
  const objects: Objects = new Map(present);
  const paths: string[] = [];
  const plan = (): ReturnType<typeof planOf> => planOf(past, [...objects]);
  const approved = await plan();
  meanwhile(objects, '');
  const outcome = await writeApproved(approved, {
    plan,
    wait: () => Promise.resolve(),
    write: ({ path, value, present: planned }) => {
      meanwhile(objects, path);
      if (objects.get(path) !== planned?.value) return Promise.resolve(false);
      objects.set(path, value);
      paths.push(path);
      return Promise.resolve(true);
    },
  });
  return { ...outcome, paths };
}

const web = inShop('Service', 'web', { spec: { ports: [{ nodePort: 30_001 }] } });
const ports = (data: string): Entry =>
  stored('RangeAllocation', 'servicenodeports', { range: '30000-32767', data });

it('does not write a Service whose port was given away while the user read the plan', async () => {
  const outcome = await restore([web], [], (objects) => {
    objects.set(...stored('Service', 'other/api', { spec: { ports: [{ nodePort: 30_001 }] } }));
  });
  expect(outcome).toMatchObject({ paths: [SHOP[0]], missed: [{ label: 'Service web' }] });
});

it('plans again if another port is allocated at the same moment', async () => {
  let isFirst = true;
  const outcome = await restore([web], [ports('')], (objects, path) => {
    if (path === '' || !isFirst) return;
    isFirst = false;
    objects.set(...ports('AQ=='));
  });
  expect(outcome).toEqual({
    written: 2,
    missed: [],
    remaining: 0,
    paths: [ports('')[0], SHOP[0], web[0]],
  });
});

it('leaves out the dependents of an object that another client creates first', async () => {
  const rival = inShop('Widget', 'w', { metadata: { uid: 'new' } });
  const past = [
    inShop('Widget', 'w'),
    inShop('Secret', 's', ownedBy('Widget:w')),
    inShop('Deployment', 'd'),
  ];
  const { paths, missed } = await restore(past, [definition()], (objects, path) => {
    if (path === rival[0]) objects.set(...rival);
  });
  expect(paths).toEqual([SHOP[0], 'deployments/shop/d']);
  expect(missed.map(({ label }) => label)).toEqual(['Widget.example.com w', 'Secret s']);
});

it('writes an object only once, and reports if it is deleted again', async () => {
  const outcome = await restore(
    [inShop('Secret', 's'), inShop('Deployment', 'd')],
    [],
    (objects) => {
      objects.delete('secrets/shop/s');
    },
  );
  expect(outcome).toMatchObject({
    written: 3,
    missed: [{ label: 'Secret s', reason: 'it was written, and deleted again at once' }],
  });
});

it.each([
  ['an object that was not in the plan', 'secrets/shop/s'],
  ['a claim whose volume has gone since', 'persistentvolumes/v'],
])('stops rather than write %s', async (_, deleted) => {
  const claim = inShop('PersistentVolumeClaim', 'c', { spec: { volumeName: 'v' } });
  const present = [SHOP, inShop('Secret', 's'), stored('PersistentVolume', 'v')];
  const { paths, stopped } = await restore([inShop('Secret', 's'), claim], present, (objects) =>
    objects.delete(deleted),
  );
  expect(paths).toEqual([]);
  expect(String(stopped?.error)).toContain('since the plan was shown');
});

it('stops at a failure, and counts what remains', async () => {
  const error = new Error('interrupted');
  const outcome = await restore(
    [inShop('Secret', 's'), inShop('Deployment', 'd')],
    [],
    (_, path) => {
      if (path === 'secrets/shop/s') throw error;
    },
  );
  expect(outcome).toMatchObject({ written: 1, remaining: 2, stopped: { error } });
});

it('gives up if every write meets a conflict', async () => {
  let count = 0;
  const { stopped } = await restore([web], [ports('')], (objects) => {
    objects.set(...ports(Buffer.from([++count, 0]).toString('base64')));
  });
  expect(String(stopped?.error)).toContain('other clients keep changing');
});
