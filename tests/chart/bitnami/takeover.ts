/** Follows `docs/guides/bitnami.md` on three members of etcd under load, with the values that the guide prints. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '@kv/harness';
import { parse } from 'yaml';
import { issuerIn } from '../certificates.js';
import { Cluster } from '../cluster.js';
import { CHART, textOf } from '../rig/helm.js';
import type { Rig } from '../rig/rig.js';
import { Writer, type Access } from '../rig/writer.js';
import {
  chartOf,
  IMAGE,
  NAME,
  objectsOf,
  PASSWORD,
  RELEASE,
  valuesOf,
  VARIABLES,
} from './layout.js';
import type { Layout } from './layout.js';

export const OUR_TAG = 'current';
const PODS = [0, 1, 2].map((number) => `${NAME}-${number}`);
const OWN_OBJECTS = `--selector=app.kubernetes.io/name=etcd,app.kubernetes.io/instance=${RELEASE}`;

export interface Plan extends Layout {
  /** Bitnami's own chart. Without it, the stand-in is installed. */
  readonly theirChart?: string | undefined;
  /** Whether etcd belongs to the release of an application, so that our chart gets a release of its own. */
  readonly isSubchart: boolean;
  /** Whether to go on until autopilot has repaired a pod. */
  readonly givesUpWayBack: boolean;
}

const guide = readFileSync(join(ROOT, 'docs/guides/bitnami.md'), 'utf8');

function valuesInGuide({ version, hasTls }: Layout): object {
  const text = guide.split('cat >takeover.yaml <<EOF\n')[1]?.split('EOF\n')[0] ?? '';
  const named = text.replaceAll('$NAME', NAME).replaceAll('$RELEASE', RELEASE);
  const values = parse(version === 8 ? named.replace(/.*component.*\n/, '') : named) as object;
  const client = { enabled: true, secretName: 'client', certKey: 'cert.pem', keyKey: 'key.pem' };
  return {
    ...values,
    image: { tag: OUR_TAG },
    extraEnv: [...VARIABLES, { name: 'KV_WARM_UP', value: 'off' }],
    ...(hasTls && { tls: { client, peer: { enabled: true, autoTls: true } } }),
  };
}

async function issueCertificates(rig: Rig, namespace: string): Promise<Access['tls']> {
  const issue = issuerIn(rig.folder);
  const servername = `${NAME}.${namespace}.svc.cluster.local`;
  const hosts = [`*.${NAME}-headless.${namespace}.svc.cluster.local`, servername];
  const { ca, cert, key } = issue('/O=etcd', hosts);
  const stringData = { 'ca.crt': ca, 'cert.pem': cert, 'key.pem': key };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'client' }, stringData };
  await rig.apply(namespace, secret);
  return { ...issue('/O=shop', ['writer']), servername };
}

/** Installs the release, and does what Bitnami's image does at its first start. */
async function installTheirs(rig: Rig, plan: Plan): Promise<Cluster> {
  const { namespace, theirChart } = plan;
  await rig.createNamespace(namespace, 'baseline');
  const tls = plan.hasTls ? await issueCertificates(rig, namespace) : undefined;
  const chart = theirChart ?? chartOf(rig.folder, objectsOf(plan));
  const values = `--values=${rig.fileOf(valuesOf(plan))}`;
  await rig.helm('install', RELEASE, chart, `--namespace=${namespace}`, values);
  await rig.untilRolledOut(namespace, NAME);
  const shell = (pod: string, script: string): Promise<string> =>
    textOf(rig.kubelet.exec(namespace, pod, ['sh', '-ec', script]));
  await shell(
    `${NAME}-0`,
    'admin user add "root:$ETCD_ROOT_PASSWORD"; admin user grant-role root root; admin auth enable',
  );
  const cluster = new Cluster(
    rig,
    namespace,
    NAME,
    new Writer(rig, namespace, { tls, password: PASSWORD }),
  );
  for (const { ID, name = '' } of await cluster.members()) {
    await shell(name, `echo ${BigInt(ID).toString(16)} >"$ETCD_DATA_DIR/member_id"`);
  }
  await cluster.writer.progress();
  return cluster;
}

/** The hash of each member at a revision, by the pod's own `admin` or `kvctl`. */
async function hashesAt(
  { rig, namespace }: Cluster,
  program: string,
  revision: number,
): Promise<readonly string[]> {
  const patient = ['--command-timeout=60s', '--dial-timeout=60s'];
  const command = [
    program,
    ...patient,
    'endpoint',
    'hashkv',
    `--rev=${revision}`,
    '--write-out=json',
  ];
  const hashes: string[] = [];
  for (const pod of PODS) {
    await rig.until(`${pod} has the revision ${revision}`, async () => {
      const hash = /"hash":(\d+)/.exec(
        await textOf(rig.kubelet.exec(namespace, pod, command)),
      )?.[1];
      if (hash !== undefined) hashes.push(hash);
      return hash !== undefined;
    });
  }
  assert.equal(new Set(hashes).size, 1, `the hashes at ${revision} differ: ${hashes.join(', ')}`);
  return hashes;
}

/** Runs the guide's command that annotates these kinds of objects. It is found by the first kind. */
async function keep(cluster: Cluster, firstKind: string): Promise<void> {
  const kinds = new RegExp(`annotate (${firstKind},\\S+) -l`).exec(guide)?.[1] ?? 'none';
  await cluster.kubectl('annotate', kinds, OWN_OBJECTS, 'helm.sh/resource-policy=keep');
}

/** The pods that still have Bitnami's image. */
async function theirPods(cluster: Cluster): Promise<readonly string[]> {
  const names = `--output=jsonpath={.items[?(@.spec.containers[0].image=="${IMAGE}")].metadata.name}`;
  return (await cluster.kubectl('get', 'pods', names)).match(/\S+/g) ?? [];
}

/** Waits as the guide does, but repeats the command so that no timeout of kubectl matters. */
function untilKubectlSeesRollout(cluster: Cluster): Promise<void> {
  return cluster.rig.until('kubectl reports the rollout as complete', async () =>
    (await cluster.kubectl('rollout', 'status', `statefulset/${NAME}`, '--watch=false')).includes(
      'complete',
    ),
  );
}

async function disarmHook(cluster: Cluster, pods: readonly string[]): Promise<void> {
  const script = /-- sh -c '(.*member_removal.*)'/.exec(guide)?.[1] ?? 'exit 1';
  for (const pod of pods) {
    await textOf(cluster.rig.kubelet.exec(cluster.namespace, pod, ['sh', '-c', script]));
    await cluster.kubectl('annotate', 'pod', pod, 'etcd/pre-stop-disarmed=true');
  }
}

/** Returns a line for the report. */
export async function takeOver(rig: Rig, plan: Plan): Promise<string> {
  const { namespace, version, isSubchart } = plan;
  const cluster = await installTheirs(rig, plan);
  const { writer } = cluster;
  await using stack = new AsyncDisposableStack();
  stack.defer(() => writer.stop());
  const ids = (await cluster.members()).map(({ ID }) => ID);
  const claims = await cluster.uids('persistentvolumeclaims');
  const { revision } = writer;
  const before = await hashesAt(cluster, 'admin', revision);
  const values = valuesInGuide(plan);
  const deploy = (changes: object = {}): Promise<string> => {
    const how = isSubchart ? [NAME, '--install', '--take-ownership'] : [RELEASE];
    const file = rig.fileOf({ ...values, ...changes });
    return rig.helm(
      'upgrade',
      ...how,
      CHART,
      `--namespace=${namespace}`,
      '--reset-values',
      `--values=${file}`,
    );
  };
  const refuses = (changes: object, ...texts: readonly string[]): Promise<void> =>
    assert.rejects(deploy(changes), ({ message }: Error) => {
      for (const text of texts) assert.ok(message.includes(text), `no "${text}" in: ${message}`);
      return true;
    });

  const pods = await cluster.uids('pods');
  await refuses({ takeover: { enabled: false } }, 'takeover.enabled: pods of Bitnami');
  await refuses({ fullnameOverride: 'other' }, 'fullnameOverride:');
  await refuses({ service: { type: 'NodePort' } }, 'service.type is "NodePort", but');
  await refuses(
    { replicaCount: 5, persistence: { size: '1Gi' }, clusterDomain: 'other', extraEnv: [] },
    'replicaCount is 5, but the running cluster needs 3.',
    'persistence.size is "1Gi", but the running cluster needs "8Gi".',
    'The peer URL',
    'these pods set ETCD_ELECTION_TIMEOUT to "2500"',
    ...(isSubchart
      ? ['cannot change this StatefulSet in place', `${RELEASE} still has the Service ${NAME},`]
      : [`Secret ${NAME}.`, `Secret ${NAME}-jwt-token.`, `ServiceAccount ${NAME}.`].map(
          (object) => `would delete the ${object}`,
        )),
    ...(version === 8 ? [`${NAME}-2 has a preStop hook`] : []),
  );
  assert.deepEqual(await cluster.uids('pods'), pods);

  await keep(cluster, 'secret');
  if (version === 8) await disarmHook(cluster, PODS);
  if (isSubchart) {
    await keep(cluster, 'statefulset');
    const application = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'application' } };
    await rig.helm(
      'upgrade',
      RELEASE,
      chartOf(rig.folder, [application]),
      `--namespace=${namespace}`,
    );
    await cluster.kubectl('delete', 'statefulset', NAME, '--cascade=orphan');
  } else {
    await deploy({ updateStrategy: { rollingUpdate: { partition: 2 } } });
    await untilKubectlSeesRollout(cluster);
    // A pod below the partition is created again from Bitnami's template, with all the objects that it names.
    await cluster.deletePods(0);
    await rig.until(`${NAME}-0 is ready again`, async () => {
      const ready = '--output=jsonpath={.status.conditions[?(@.type=="Ready")].status}';
      return (await cluster.kubectl('get', 'pod', `${NAME}-0`, ready)) === 'True';
    });
    assert.deepEqual(await theirPods(cluster), PODS.slice(0, 2));
    if (version === 8) await disarmHook(cluster, PODS.slice(0, 1));
  }
  await deploy();
  await untilKubectlSeesRollout(cluster);
  assert.deepEqual(await theirPods(cluster), []);
  const accounts = '--output=jsonpath={.items[*].spec.serviceAccountName}';
  assert.equal(await cluster.kubectl('get', 'pods', accounts), 'default default default');
  await cluster.check(3);
  assert.deepEqual(
    (await cluster.members()).map(({ ID }) => ID),
    ids,
  );
  assert.deepEqual(await cluster.uids('persistentvolumeclaims'), claims);
  assert.deepEqual(await hashesAt(cluster, 'kvctl', revision), before);
  await hashesAt(cluster, 'kvctl', writer.revision);
  assert.doesNotMatch(await cluster.kvctl('feature', 'list'), /^(repair|compression), enabled/m);

  if (plan.givesUpWayBack) {
    await deploy({ takeover: { enabled: false } });
    await cluster.check(3);
    await rig.until('autopilot can repair', async () =>
      /^repair, enabled/m.test(await cluster.kvctl('feature', 'list')),
    );
    await cluster.kubectl('delete', 'pvc', `data-${NAME}-1`, '--wait=false');
    await cluster.kubectl('delete', 'pod', `${NAME}-1`);
    await rig.until('the member has a new ID', async () =>
      (await cluster.members()).some(({ ID, name }) => name === `${NAME}-1` && !ids.includes(ID)),
    );
    await cluster.check(3);
  }
  return `${writer.count} acknowledged writes, and etcd's hash ${before[0] ?? ''} at revision ${revision}`;
}
