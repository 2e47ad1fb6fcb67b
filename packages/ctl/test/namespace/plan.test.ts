/** The plans of `kvctl undo --namespace`. The drill in `tests/kubernetes/namespace` checks that real controllers react as these tests assume. */
import { describe, expect, it } from 'vitest';
import type { Plan } from '../../src/namespace/plan.js';
import { revisionBeforeDeletion } from '../../src/namespace/read.js';
import { planLines } from '../../src/namespace/report.js';
import { compressed, frame } from '../kubernetes/frames.js';
import {
  definition,
  DELETING,
  encrypted,
  inShop,
  ownedBy,
  planOf,
  SHOP,
  stored,
  storeOf,
  type Entry,
} from './cluster.js';

/** The steps after that of the namespace. */
const labelsOf = ({ steps }: Plan): string[] =>
  steps.map(({ label }) => label).filter((label) => label !== 'Namespace shop');
const textOf = (plan: Plan): string => planLines(plan).join('\n');
const writtenAs = ({ steps }: Plan, label: string): unknown =>
  JSON.parse(steps.find((step) => step.label === label)?.value ?? '');

describe('what is restored', () => {
  it('finds the objects of every resource, and none that merely has the name in its key', async () => {
    const plan = await planOf(
      [
        inShop('ConfigMap', 'a'),
        inShop('Widget', 'w'),
        inShop('Service', 's'),
        inShop('Event', 'e'),
        inShop('Lease', 'l'),
        stored('ConfigMap', 'shop-2/a'),
        stored('ConfigMap', 'other/shop'),
        stored('ClusterRole', 'shop'),
        stored('Tenant', 'shop'),
        ['example.com/shop/cluster-scoped', '{}'],
        ['health', 'no object'],
      ],
      [definition()],
    );
    expect(labelsOf(plan)).toEqual(['ConfigMap a', 'Service s', 'Widget.example.com w']);
    expect(plan.omissions).toEqual([]);
  });

  it('writes the old bytes, in the order that the controllers need', async () => {
    const past = [
      inShop('ServiceAccount', 'default'),
      SHOP,
      inShop('ServiceAccount', 'worker'),
      inShop('Secret', 's'),
      inShop('PersistentVolumeClaim', 'c'),
      inShop('Service', 'outside'),
      inShop('Endpoints', 'outside'),
      inShop('Widget', 'w'),
      inShop('ResourceQuota', 'q'),
      inShop('Deployment', 'd'),
      inShop('Pod', 'alone'),
      inShop('HorizontalPodAutoscaler', 'h'),
    ];
    const { steps } = await planOf(past, [definition()]);
    expect(steps.map(({ path, value }) => [path, value])).toEqual(past);
    expect(steps.filter(({ waits }) => waits).map(({ label }) => label)).toEqual(['Deployment d']);
  });

  it('leaves to the controllers what they create, and what belongs to that', async () => {
    const plan = await planOf(
      [
        inShop('ConfigMap', 'kube-root-ca.crt'),
        inShop('Deployment', 'd'),
        inShop('ReplicaSet', 'r', ownedBy('Deployment:d')),
        inShop('Pod', 'p', ownedBy('ReplicaSet:r')),
        inShop('Pod', 'q', ownedBy('ReplicaSet:r')),
        inShop('PersistentVolumeClaim', 'scratch', ownedBy('Pod:p')),
        inShop('Widget', 'of-pod', ownedBy('Pod:p')),
        inShop('Service', 's', { spec: { selector: { app: 'd' } } }),
        inShop('EndpointSlice', 's-1', ownedBy('Service:s')),
        inShop('CronJob', 'c'),
      ],
      [definition()],
    );
    expect(labelsOf(plan)).toEqual(['Service s', 'CronJob c', 'Deployment d']);
    expect(plan.omissions).toEqual([]);
    expect(plan.recreated.get('Pod')).toBe(2);
  });

  it('does not take a custom kind for the built-in one of the same name', async () => {
    const owner = {
      apiVersion: 'example.com/v1',
      kind: 'StatefulSet',
      name: 'w',
      uid: 'Widget:w',
      controller: true,
    };
    const plan = await planOf(
      [inShop('Widget', 'w'), inShop('Pod', 'p', { metadata: { ownerReferences: [owner] } })],
      [definition()],
    );
    expect(labelsOf(plan)).toEqual(['Widget.example.com w', 'Pod p']);
  });

  it.each([
    ['a paused Deployment', 'Deployment', { spec: { paused: true } }, 'ReplicaSet'],
    [
      'a StatefulSet in a staged rollout',
      'StatefulSet',
      { status: { currentRevision: 'a', updateRevision: 'b' } },
      'ControllerRevision',
    ],
  ])('writes what %s cannot create before it, for adoption', async (_, kind, fields, dependent) => {
    const plan = await planOf([
      inShop(kind, 'x', fields),
      inShop(dependent, 'a', ownedBy(`${kind}:x`)),
    ]);
    expect(labelsOf(plan)).toEqual([`${dependent} a`, `${kind} x`]);
    expect(writtenAs(plan, `${dependent} a`)).not.toHaveProperty('metadata.ownerReferences');
  });

  it('leaves out what was being deleted, what --exclude names, and their dependents', async () => {
    const past = [
      inShop('Secret', 'old', DELETING),
      inShop('Job', 'a'),
      inShop('Job', 'b'),
      inShop('ConfigMap', 'of-a', ownedBy('Job:a')),
    ];
    const plan = await planOf(past, [], { exclusions: ['job/a'] });
    expect(labelsOf(plan)).toEqual(['Job b']);
    expect(textOf(plan)).toContain('Not restored: Secret old: it was already being deleted.');
    expect(textOf(plan)).toContain('ConfigMap of-a: its owner Job a is gone');
    await expect(planOf(past, [], { exclusions: ['Job/typo'] })).rejects.toThrow(
      'matches no object',
    );
    await expect(planOf(past, [], { exclusions: ['Namespace'] })).rejects.toThrow(
      'the namespace itself',
    );
  });

  it.each([
    ['was deleted', []],
    ['was deleted', [definition(DELETING)]],
    [
      'no longer has the namespaced version v1',
      [definition({ spec: { scope: 'Namespaced', versions: [{ name: 'v2' }] } })],
    ],
  ])('leaves out a custom resource whose definition %s', async (reason, present) => {
    const plan = await planOf([inShop('Widget', 'w')], present);
    expect(labelsOf(plan)).toEqual([]);
    expect(textOf(plan)).toContain(`the CustomResourceDefinition widgets.example.com ${reason}`);
  });

  it('has nothing left to do after any number of its steps and a second run', async () => {
    const past = [
      inShop('ServiceAccount', 'default'),
      inShop('Widget', 'w'),
      inShop('Secret', 's', ownedBy('Widget:w')),
      inShop('Deployment', 'd', { spec: { paused: true } }),
      inShop('ReplicaSet', 'r', ownedBy('Deployment:d')),
      inShop('StatefulSet', 'db'),
      inShop('PersistentVolumeClaim', 'c', ownedBy('StatefulSet:db')),
    ];
    const entriesOf = ({ steps }: Plan): Entry[] => steps.map(({ path, value }) => [path, value]);
    const all = entriesOf(await planOf(past, [definition()]));
    for (let done = 0; done <= all.length; done++) {
      const rest = await planOf(past, [definition(), ...all.slice(0, done)]);
      expect(entriesOf(rest)).toEqual(all.slice(done));
      expect(rest.omissions).toEqual([]);
    }
  });
});

describe('Jobs', () => {
  const finished = (type: string) => ({
    conditions: [{ type, status: 'True', lastTransitionTime: '2030-01-31T12:00:00Z' }],
  });

  it("names a CronJob's Jobs as not restored, and does not promise their pods", async () => {
    const past = [
      inShop('CronJob', 'c'),
      inShop('Job', 'running', ownedBy('CronJob:c')),
      inShop('Job', 'done', { ...ownedBy('CronJob:c'), status: finished('Complete') }),
      inShop('Pod', 'p', ownedBy('Job:running')),
    ];
    const plan = await planOf(past);
    expect([labelsOf(plan), plan.recreated.size]).toEqual([['CronJob c'], 0]);
    expect(textOf(plan)).toMatch(
      /Not restored: Job running: it had not finished.*no other run is active.*concurrencyPolicy.*--from=cronjob\/c/,
    );
    expect(textOf(plan)).toContain('Not restored: Job done: it is a finished run');
    expect((await planOf(past, [SHOP, ...past])).omissions).toEqual([]);
  });

  it.each([
    ['Job', {}, false],
    ['Job', finished('Failed'), true],
    ['Job', finished('FailureTarget'), true],
    ['Pod', { phase: 'Running' }, false],
    ['Pod', { phase: 'Succeeded' }, true],
  ])('restarts the deadline of a %s with %j only if it runs again', async (kind, status, keeps) => {
    const old = { ...status, startTime: '2030-01-31T11:00:00Z' };
    const plan = await planOf([
      inShop(kind, 'x', { spec: { activeDeadlineSeconds: 60 }, status: old }),
    ]);
    expect(writtenAs(plan, `${kind} x`)).toHaveProperty('status', keeps ? old : status);
  });

  it('leaves out a finished Job whose time to live has passed', async () => {
    const job = (name: string, ttlSecondsAfterFinished: number, status: object): Entry =>
      inShop('Job', name, { spec: { ttlSecondsAfterFinished }, status });
    const plan = await planOf([
      job('a', 3600, finished('Complete')),
      job('b', 0, finished('Failed')),
      job('recent', 3601, finished('Complete')),
      job('running', 0, {}),
    ]);
    expect(labelsOf(plan)).toEqual(['Job recent', 'Job running']);
    expect(textOf(plan)).toContain(
      'Job a, Job b: each has finished and its ttlSecondsAfterFinished',
    );
  });
});

describe('objects that were created again', () => {
  const fresh = { metadata: { uid: 'new' } };

  it('advises to delete a new claim only while the old volume waits, and warns of its data', async () => {
    const past = [inShop('PersistentVolumeClaim', 'c', { spec: { volumeName: 'v' } })];
    const present = [SHOP, inShop('PersistentVolumeClaim', 'c', fresh)];
    const volume = stored('PersistentVolume', 'v', {
      spec: { claimRef: { uid: 'PersistentVolumeClaim:c' } },
    });
    expect(textOf(await planOf(past, [...present, volume]))).toMatch(
      /first copy what you need.*delete the claim/,
    );
    expect(textOf(await planOf(past, present))).not.toMatch(/delete/i);
  });

  it('names the labels that a new namespace lacks, and never advises to delete it', async () => {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted', same: 'yes' };
    const plan = await planOf(
      [stored('Namespace', 'shop', { metadata: { labels, annotations: { team: 'a' } } })],
      [stored('Namespace', 'shop', { metadata: { uid: 'new', labels: { same: 'yes' } } })],
    );
    expect(textOf(plan)).toContain('namespace shop pod-security.kubernetes.io/enforce=restricted`');
    expect(textOf(plan)).toContain('do not get their old values: team.');
    expect(textOf(plan)).not.toMatch(/delete/i);
  });

  it('leaves out the token of an account that has another UID', async () => {
    const annotations = {
      'kubernetes.io/service-account.name': 'a',
      'kubernetes.io/service-account.uid': 'ServiceAccount:a',
    };
    const past = [
      inShop('ServiceAccount', 'a'),
      inShop('Secret', 't', {
        type: 'kubernetes.io/service-account-token',
        metadata: { annotations },
      }),
    ];
    expect(labelsOf(await planOf(past))).toEqual(['ServiceAccount a', 'Secret t']);
    const plan = await planOf(past, [inShop('ServiceAccount', 'a', fresh)]);
    expect(labelsOf(plan)).toEqual([]);
    expect(textOf(plan)).toContain('delete it with kubectl and run this command again');
  });
});

it.each([
  ['deployment.apps/web', 'Service web'],
  ['deployments.apps', 'Service web'],
  ['services/web', 'Deployment web'],
])("understands kubectl's name %s in --exclude", async (exclusion, rest) => {
  const past = [inShop('Deployment', 'web', { apiVersion: 'apps/v1' }), inShop('Service', 'web')];
  expect(labelsOf(await planOf(past, [], { exclusions: [exclusion] }))).toEqual([rest]);
});

describe('owners', () => {
  it('writes each object after its owners, and tells the user to stop the operator', async () => {
    const plan = await planOf(
      [
        inShop('Widget', 'z'),
        inShop('Widget', 'a', ownedBy('Widget:z')),
        inShop('Secret', 's', ownedBy('Widget:a')),
        inShop('Deployment', 'd'),
      ],
      [definition()],
    );
    expect(labelsOf(plan)).toEqual([
      'Widget.example.com z',
      'Widget.example.com a',
      'Secret s',
      'Deployment d',
    ]);
    expect(plan.steps.find(({ label }) => label === 'Secret s')?.waits).toBe(true);
    expect(textOf(plan)).toMatch(/Stop the operator of Widget\.example\.com first.*Secret s/);
    expect(textOf(plan)).toContain('Restart kube-controller-manager');
  });

  it('looks for cluster-scoped owners, and compares their UIDs', async () => {
    const past = [
      inShop('Secret', 'a', ownedBy('Tenant:t')),
      inShop('Secret', 'b', ownedBy('Node:n')),
      inShop('Secret', 'c', ownedBy('Tenant:u')),
    ];
    const present = [
      stored('Tenant', 't'),
      stored('Node', 'n'),
      stored('Tenant', 'u', { metadata: { uid: 'new' } }),
    ];
    expect(labelsOf(await planOf(past, present))).toEqual(['Secret a', 'Secret b']);
  });

  it('drops the reference to an owner that is gone, which would make the garbage collector examine the object', async () => {
    const plan = await planOf([
      inShop('Secret', 's', ownedBy('ConfigMap:gone', 'ConfigMap:c')),
      inShop('ConfigMap', 'c'),
    ]);
    expect(writtenAs(plan, 'Secret s')).toMatchObject({
      metadata: { ownerReferences: [{ name: 'c' }] },
    });
  });

  it('leaves out objects that only own each other', async () => {
    const plan = await planOf([
      inShop('Secret', 'a', ownedBy('Secret:b')),
      inShop('Secret', 'b', ownedBy('Secret:a')),
    ]);
    expect(plan.omissions).toHaveLength(2);
  });
});

describe('the namespace', () => {
  it('refuses while it is terminating, and names what is left in it', async () => {
    const present = [stored('Namespace', 'shop', DELETING), inShop('Widget', 'stuck', DELETING)];
    await expect(planOf([], present)).rejects.toThrow(
      /still terminating.*holds Widget\.example\.com stuck/,
    );
  });

  it('refuses a point in the middle of its deletion, and finds the revision before', async () => {
    const terminating = stored('Namespace', 'shop', DELETING);
    await expect(planOf([terminating])).rejects.toThrow('missing or being deleted');
    const registry = {
      store: storeOf([SHOP], [SHOP], [terminating], [terminating], []),
      prefix: '/registry/',
    };
    const found = await Promise.all(
      [2n, 4n, 5n].map((at) => revisionBeforeDeletion(registry, 'shop', at)),
    );
    expect(found).toEqual([undefined, 2n, undefined]);
  });

  it('fills one that was created again, and keeps what is in it', async () => {
    const fresh = { metadata: { uid: 'new' } };
    const plan = await planOf(
      [
        inShop('Secret', 'lost'),
        inShop('Secret', 'both'),
        inShop('PersistentVolumeClaim', 'c', { spec: { volumeName: 'old' } }),
      ],
      [
        stored('Namespace', 'shop', fresh),
        inShop('Secret', 'both', fresh),
        inShop('Secret', 'newer'),
        inShop('PersistentVolumeClaim', 'c', fresh),
      ],
      { overwrites: true },
    );
    expect(plan.steps.map(({ label }) => label)).toEqual(['Secret lost']);
    expect(textOf(plan)).toContain('Secret both: a new object has its name, and is kept');
    expect(textOf(plan)).toContain('does not use its old volume old');
    expect(textOf(plan)).toContain('created since, and are kept: Secret newer.');
  });

  it('changes an existing object only with --overwrite, as an update would', async () => {
    const past = [
      inShop('Deployment', 'd', {
        metadata: { generation: 1 },
        spec: { replicas: 5 },
        status: { replicas: 5 },
      }),
      inShop('Deployment', 'same', { status: { replicas: 1 } }),
      inShop('Service', 's', { spec: { type: 'NodePort' } }),
    ];
    const present = [
      SHOP,
      inShop('Deployment', 'd', {
        metadata: { generation: 4, finalizers: ['new'] },
        spec: { replicas: 0 },
        status: {},
      }),
      inShop('Deployment', 'same', { status: { replicas: 2 } }),
      inShop('Service', 's'),
    ];
    expect((await planOf(past, present)).steps).toEqual([]);
    const plan = await planOf(past, present, { overwrites: true });
    expect(plan.steps).toMatchObject([{ action: 'overwrite', present: { modRevision: 2n } }]);
    expect(writtenAs(plan, 'Deployment d')).toMatchObject({
      metadata: { generation: 5, finalizers: ['new'] },
      spec: { replicas: 5 },
    });
    expect(writtenAs(plan, 'Deployment d')).toHaveProperty('status', {});
    expect(plan.omissions.map(({ label }) => label)).toEqual(['Service s']);
  });
});

describe('Services', () => {
  const spec = {
    clusterIP: '10.96.0.10',
    clusterIPs: ['10.96.0.10', 'fd00::11'],
    ports: [{ nodePort: 30_009 }],
    healthCheckNodePort: 30_001,
  };
  const web = inShop('Service', 'web', { spec });

  it.each([
    [
      'cluster IP 10.96.0.10',
      stored('Service', 'other/api', { spec: { clusterIP: '10.96.0.10' } }),
    ],
    [
      'cluster IP fd00::11',
      stored('IPAddress', 'fd00::11', { spec: { parentRef: { namespace: 'other', name: 'api' } } }),
    ],
    [
      'node port 30001',
      stored('Service', 'other/api', { spec: { ports: [{ nodePort: 30_001 }] } }),
    ],
  ])('leaves out one whose %s was given away', async (address, holder) => {
    const plan = await planOf([web], [holder]);
    expect(labelsOf(plan)).toEqual([]);
    expect(textOf(plan)).toContain(`Service web: its ${address} now belongs to Service other/api`);
  });

  it('sees no conflict between headless Services, or with its own IPAddress', async () => {
    const headless = { spec: { clusterIP: 'None' } };
    const own = stored('IPAddress', '10.96.0.10', {
      spec: { parentRef: { namespace: 'shop', name: 'web' } },
    });
    const plan = await planOf(
      [web, inShop('Service', 'db', headless)],
      [own, stored('Service', 'other/db', headless)],
    );
    expect(labelsOf(plan)).toEqual(['Service db', 'Service web']);
  });

  it.each([
    ['servicenodeports', '30000-32767', [0x02, 0x03]],
    ['serviceips', '10.96.0.0/16', [0x02, 0x01]],
    ['secondaryserviceips', 'fd00::/108', [0x01, 0x00, 0x01]],
  ])(
    'first marks its addresses in the bitmap %s, and keeps the other bits',
    async (name, range, bytes) => {
      const bitmap = (data: readonly number[]): Entry =>
        stored('RangeAllocation', name, { range, data: Buffer.from(data).toString('base64') });
      const [first] = (await planOf([web], [bitmap([0x01])])).steps;
      expect([first?.path, first?.value]).toEqual(bitmap(bytes));
      expect(labelsOf(await planOf([web], [bitmap(bytes)]))).toEqual(['Service web']);
    },
  );
});

describe('the addresses of pods', () => {
  const service = inShop('Service', 's', { spec: { selector: { app: 'd' } } });
  const targetOf = (name: string, namespace?: string): object => ({ kind: 'Pod', namespace, name });
  const gone = { ip: '10.0.0.1', targetRef: targetOf('gone') };
  const metadata = { uid: 'old', annotations: { team: 'sales' } };
  const endpoints = inShop('Endpoints', 's', { metadata, subsets: [{ addresses: [gone] }] });

  it('are not in the Endpoints of a Service with a selector, which precede it with their old UID', async () => {
    const plan = await planOf([service, endpoints]);
    expect(labelsOf(plan)).toEqual(['Endpoints s', 'Service s']);
    expect(writtenAs(plan, 'Endpoints s')).toEqual({
      apiVersion: 'v1',
      kind: 'Endpoints',
      metadata,
    });
    expect([plan.omissions, plan.warnings]).toEqual([[], []]);
  });

  it.each<[string, Entry[], string[], string[]]>([
    ['their Service exists', [service], [], []],
    ['an interrupted run wrote them', [inShop('Endpoints', 's', { metadata })], ['Service s'], []],
    ['it has replaced them', [service, inShop('Endpoints', 's')], [], ['Endpoints s']],
  ])('are left to the endpoints controller if %s', async (_, present, written, omitted) => {
    const plan = await planOf([service, endpoints], [SHOP, ...present], { overwrites: true });
    expect([labelsOf(plan), plan.omissions.map(({ label }) => label)]).toEqual([written, omitted]);
  });

  it('leave no Endpoints without a Service, and no encrypted ones are written', async () => {
    const excluded = await planOf([service, endpoints], [], { exclusions: ['Service/s'] });
    expect(labelsOf(excluded)).toEqual([]);
    expect(textOf(excluded)).toContain('Endpoints s: its Service is not restored');
    expect(labelsOf(await planOf([service, encrypted(endpoints)]))).toEqual(['Service s']);
  });

  it('stay in other Endpoints and EndpointSlices only while their pods have them', async () => {
    const living = { ip: '10.0.0.2', targetRef: targetOf('living', 'other') };
    const moved = { ip: '10.0.0.3', targetRef: targetOf('moved') };
    const outside = { ip: '192.0.2.1' };
    const slice = (...all: { ip: string }[]): object[] =>
      all.map(({ ip, ...rest }) => ({ addresses: [ip], ...rest }));
    const subsets = [
      { addresses: [gone], notReadyAddresses: [moved] },
      { addresses: [gone, moved, living], notReadyAddresses: [outside, gone] },
    ];
    const past = [
      inShop('Endpoints', 'e', { subsets }),
      inShop('EndpointSlice', 'e', { endpoints: slice(gone, living, moved, outside) }),
    ];
    const pods = [
      stored('Pod', 'other/living', { status: { podIPs: [{ ip: '10.0.0.2' }] } }),
      inShop('Pod', 'moved', { status: { podIPs: [{ ip: '10.0.0.4' }] } }),
    ];
    const plan = await planOf(past, [SHOP, ...pods]);
    expect(writtenAs(plan, 'Endpoints e')).toHaveProperty('subsets', [
      { addresses: [living], notReadyAddresses: [outside] },
    ]);
    expect(writtenAs(plan, 'EndpointSlice e')).toHaveProperty('endpoints', slice(living, outside));
    expect(textOf(plan)).toMatch(
      /without the addresses of pods .*: EndpointSlice e, Endpoints e\./,
    );
    const emptied = [SHOP, inShop('Endpoints', 'e'), inShop('EndpointSlice', 'e')];
    expect(labelsOf(await planOf(past, emptied, { overwrites: true }))).toEqual([]);
  });

  it('are removed from a restored pod with its readiness, unless it has ended', async () => {
    const conditions = [{ type: 'Ready', status: 'True' }];
    const status = { podIP: gone.ip, podIPs: [{ ip: gone.ip }], conditions };
    const plan = await planOf(
      ['Running', 'Failed'].map((phase) => inShop('Pod', phase, { status: { ...status, phase } })),
    );
    expect(writtenAs(plan, 'Pod Running')).toHaveProperty('status', { phase: 'Running' });
    expect(writtenAs(plan, 'Pod Failed')).toHaveProperty('status', { ...status, phase: 'Failed' });
  });
});

describe('claims', () => {
  const label = 'PersistentVolumeClaim c';
  const claim = inShop('PersistentVolumeClaim', 'c', {
    metadata: { annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
    spec: { volumeName: 'v' },
  });
  const claimRef = { namespace: 'shop', name: 'c', uid: 'PersistentVolumeClaim:c' };
  const volume = (spec: object): Entry => stored('PersistentVolume', 'v', { spec });

  it.each([
    ['still names the claim', [volume({ claimRef })], []],
    ['was made available', [volume({})], []],
    ['is gone', [], ['was deleted']],
    [
      'has another claim',
      [volume({ claimRef: { ...claimRef, namespace: 'other', uid: 'x' } })],
      ['now belongs to the claim other/c'],
    ],
    ['was recycled', [volume({ persistentVolumeReclaimPolicy: 'Recycle' })], ['so it is empty']],
  ])('restores a claim unchanged if its volume %s', async (_, present, losses) => {
    const plan = await planOf([claim], present);
    expect(plan.steps.map(({ value }) => value)).toEqual([SHOP[1], claim[1]]);
    expect(plan.losses).toEqual(losses.map((loss): unknown => expect.stringContaining(loss)));
  });

  it('lets a claim bind anew to a volume that is reserved by name', async () => {
    const plan = await planOf([claim], [volume({ claimRef: { namespace: 'shop', name: 'c' } })]);
    expect(writtenAs(plan, label)).toHaveProperty('metadata.annotations', {});
  });

  it('refuses while the volume can still be erased, or the claim is still being deleted', async () => {
    await expect(
      planOf([claim], [volume({ claimRef, persistentVolumeReclaimPolicy: 'Delete' })]),
    ).rejects.toThrow('kubectl patch pv v');
    await expect(
      planOf([claim], [SHOP, inShop('PersistentVolumeClaim', 'c', DELETING)]),
    ).rejects.toThrow('is still being deleted');
  });

  it('writes a claim before the StatefulSet that owns it, without the reference', async () => {
    const plan = await planOf([
      inShop('StatefulSet', 'db'),
      inShop('PersistentVolumeClaim', 'c', ownedBy('StatefulSet:db')),
    ]);
    expect(labelsOf(plan)).toEqual([label, 'StatefulSet db']);
    expect(writtenAs(plan, label)).not.toHaveProperty('metadata.ownerReferences');
  });
});

describe('encryption at rest', () => {
  const secret = encrypted(inShop('Secret', 's'));
  const neighbour = (key?: string): Entry => encrypted(stored('Secret', 'other/s'), key);

  it('writes Secrets back unread, after the custom resources that may own them', async () => {
    const past = [
      secret,
      inShop('Widget', 'w'),
      inShop('Deployment', 'd'),
      inShop('ConfigMap', 'c', ownedBy('Secret:s')),
    ];
    const plan = await planOf(past, [definition(), neighbour()]);
    expect(labelsOf(plan)).toEqual([
      'Widget.example.com w',
      'Secret s',
      'ConfigMap c',
      'Deployment d',
    ]);
    expect(plan.steps.map(({ value }) => value)).toContain(secret[1]);
  });

  it.each([
    ['was rotated', [secret], [neighbour('aescbc:v1:key2')], 'aescbc:v1:key1'],
    ['is used by no object', [secret], [], 'aescbc:v1:key1'],
    [
      'is from another cluster',
      [secret],
      [neighbour(), stored('Namespace', 'kube-system', { metadata: { uid: 'x' } })],
      'aescbc:v1:key1',
    ],
    ['did not exist yet', [inShop('Secret', 's')], [neighbour()], 'identity'],
  ])('refuses if the key %s, unless the user vouches for it', async (_, past, present, key) => {
    await expect(planOf(past, present)).rejects.toThrow(`--known-encryption-key=${key}`);
    expect(labelsOf(await planOf(past, present, { knownKeys: [key] }))).toEqual(['Secret s']);
  });

  it('refuses other encrypted kinds, and says how to restore the rest', async () => {
    const past = [encrypted(inShop('Widget', 'w')), inShop('ConfigMap', 'c')];
    await expect(planOf(past, [definition()])).rejects.toThrow('add --exclude widgets.example.com');
    expect(labelsOf(await planOf(past, [], { exclusions: ['widgets.example.com'] }))).toEqual([
      'ConfigMap c',
    ]);
    await expect(planOf([encrypted(SHOP)])).rejects.toThrow('is encrypted at rest');
  });
});

describe('the text of a plan', () => {
  it.each([
    [inShop('Secret', 'x', { metadata: { finalizers: ['example.com/vault'] } }), 'have finalizers'],
    [inShop('Service', 'x', { spec: { type: 'LoadBalancer' } }), 'external addresses may change'],
    [inShop('Job', 'x'), 'run again'],
    [inShop('CronJob', 'x'), 'start at once'],
    [inShop('Pod', 'x', { spec: { nodeName: 'n' } }), 'without being scheduled'],
  ])('warns of %j', async (entry, warning) => {
    expect(textOf(await planOf([entry]))).toMatch(new RegExp(`Warning: .*${warning}.*: \\w+ x\\.`));
  });

  it('warns of a built-in kind that is stored in another version now', async () => {
    const old = inShop('CronJob', 'c', { apiVersion: 'batch/v1beta1' });
    const present = [stored('CronJob', 'other/c', { apiVersion: 'batch/v1' })];
    expect(textOf(await planOf([old], present))).toContain(
      'CronJob was stored as batch/v1beta1, but the cluster now has batch/v1.',
    );
  });

  it('names kinds and objects, and escapes what a terminal would obey', async () => {
    const done = { status: { conditions: [{ type: 'Complete', status: 'True' }] } };
    const plan = await planOf([
      inShop('Role', 'a\x1b[2J'),
      inShop('Job', 'j', done),
      inShop('ConfigMap', 'kube-root-ca.crt'),
    ]);
    expect(planLines(plan)).toEqual([
      '+ Namespace shop',
      '+ Role a\\u001b[2J',
      '+ Job j',
      "Left to Kubernetes' controllers: ConfigMap (1).",
      'Plan: create 3, change 0, in this order, one object per revision.',
    ]);
  });
});

describe('compressed values', () => {
  const packed = ([path, value]: Entry): Entry => [path, compressed(value)];

  it('are planned like any others, and written without compression', async () => {
    const past = [
      inShop('Deployment', 'd'),
      inShop('ReplicaSet', 'r', ownedBy('Deployment:d')),
      inShop('Pod', 'alone', { status: { podIP: '10.0.0.1' } }),
    ];
    expect(await planOf(past.map(packed))).toEqual(await planOf(past));
  });

  it('do not count as changed if only their compression differs', async () => {
    const settings = inShop('ConfigMap', 'a');
    const plan = await planOf([settings], [SHOP, packed(settings)], { overwrites: true });
    expect(plan.steps).toEqual([]);
  });

  it('are refused if the algorithm is unknown', async () => {
    const [path, value] = inShop('ConfigMap', 'a');
    await expect(planOf([[path, frame(2, value)]])).rejects.toThrow(
      /^ConfigMap a is damaged, or compressed .* add --exclude ConfigMap$/,
    );
  });
});
