/** What happens to a release in its life. Each scenario throws if a check fails. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { restoreWith } from './restores.js';
import { Release, TAGS, type Setting } from './release.js';
import { textOf } from './rig/helm.js';

/** Several times as long as a member would need to found a cluster, once it has asked its peers in vain. */
const TEMPTATION_MS = 8000;

async function install(release: Release): Promise<void> {
  const { rig, namespace, name } = release;
  await rig.until('the Service for clients leads to all members', () => {
    return rig.kubelet.dns.addressesOf(`${name}.${namespace}.svc.cluster.local`).length === 3;
  });
  await rig.until('the budget allows one disruption', async () => {
    const allowed = '--output=jsonpath={.status.disruptionsAllowed}';
    return (await release.kubectl('get', 'poddisruptionbudget', name, allowed)) === '1';
  });
  const refuses = (changes: object, name: RegExp): Promise<void> =>
    assert.rejects(release.deploy('upgrade', { replicaCount: 2, ...changes }), name);
  await refuses({ persistence: { size: '20Gi' } }, /persistence\.size: /);
  await refuses({ persistence: { storageClass: 'other' } }, /persistence\.storageClass: /);
  if (namespace.startsWith('plain')) {
    await refuses(
      { tls: { client: { enabled: true, secretName: 'client' } } },
      /tls\.client\.enabled/,
    );
  }
  await rig.until('kvctl in a pod finds all members healthy', async () => {
    const health = await release.kvctl('endpoint', 'health', '--cluster');
    return health.match(/is healthy/g)?.length === 3;
  });
}

async function upgrade(release: Release): Promise<void> {
  const members = await release.members();
  await release.deploy('upgrade', { image: { tag: TAGS.current } });
  await release.check(3);
  const images = '--output=jsonpath={.items[*].spec.containers[0].image}';
  assert.match(await release.kubectl('get', 'pods', images), /^(\S+:current ?){3}$/);
  assert.deepEqual(await release.members(), members);
}

async function loseVolume(release: Release, number = 2): Promise<void> {
  await release.untilRepairable();
  const before = await release.members();
  await release.loseVolume(number);
  await release.check(3);
  assert.notEqual((await release.members())[number]?.ID, before[number]?.ID);
}

async function deleteAllPods(release: Release): Promise<void> {
  const members = await release.members();
  await release.deletePods(0, 1, 2);
  await release.check(3);
  assert.deepEqual(await release.members(), members);
}

async function loseFirstVolume(release: Release): Promise<void> {
  const { rig, namespace, writer } = release;
  await release.untilRepairable();
  const resumes = await Promise.all([1, 2].map((n) => rig.hold(namespace, release.pod(n))));
  await release.loseVolume(0);
  const isWaiting = async (): Promise<boolean> => {
    const address = rig.kubelet.addresses(namespace).get(release.pod(0));
    if (address === undefined) return false;
    const response = await fetch(`http://${address}:2381/_kv/waiting`);
    return ((await response.json()) as { isWaiting: boolean }).isWaiting;
  };
  await rig.until('the empty member waits', isWaiting);
  const acknowledged = writer.count;
  await delay(TEMPTATION_MS);
  assert.equal(writer.count, acknowledged, 'the empty member has accepted a write');
  await rig.until('the empty member still waits', isWaiting);
  for (const resume of resumes) resume();
  await release.check(3);
}

async function reinstall(release: Release): Promise<void> {
  const members = await release.members();
  const claims = await release.uids('persistentvolumeclaims');
  await release.uninstall();
  assert.deepEqual(await release.uids('persistentvolumeclaims'), claims);
  await assert.rejects(release.deploy('install', { replicaCount: 1 }), /replicaCount=3/);
  await assert.rejects(release.deploy('install', { memberDomain: 'other' }), /memberDomain/);
  await release.deploy('install');
  // The writer still has the password that the first install generated.
  await release.check(3);
  assert.deepEqual(await release.members(), members);
}

async function restore(release: Release): Promise<void> {
  await release.deploy('upgrade', { backup: { enabled: true, unencrypted: true, interval: '1s' } });
  await release.check(3);
  await restoreWith(release, { restore: { enabled: true } });
  await release.check(3);
  // The value is still set, but this member must get the newer writes from the others.
  await loseVolume(release, 1);
}

async function kubectlScale(release: Release): Promise<void> {
  const { rig, namespace, name } = release;
  const members = await release.members();
  const scale = (size: number): Promise<string> =>
    release.kubectl('scale', `statefulset/${name}`, `--replicas=${size}`);
  await scale(4);
  await rig.until('the fourth pod has exited', () => release.hasRestarted(3));
  await scale(2);
  await rig.untilRolledOut(namespace, name);
  assert.deepEqual(await release.members(), members);
  await scale(3);
  await release.check(3);
  // kubectl now owns the field, so Helm could not shrink the StatefulSet after its Job has removed a member.
  const refusal = await release.deploy('upgrade', { replicaCount: 2 }).then(String, String);
  const patch = /--patch='(.*)'/.exec(refusal)?.[1];
  assert.ok(patch, `the shrink was not refused with a remedy: ${refusal}`);
  assert.deepEqual(await release.members(), members);
  await release.kubectl('patch', 'statefulset', name, '--type=json', `--patch=${patch}`);
  await release.deploy('upgrade', { replicaCount: 2 });
  await release.check(2);
  await release.deploy('upgrade', { replicaCount: 3 });
  await release.check(3);
}

/** Two of three volumes are lost, and the steps of the guide bring the cluster back from the third. */
async function loseQuorum(release: Release): Promise<void> {
  const { rig, namespace, name, writer } = release;
  const survivor = release.pod(1);
  const recovery = { survivor };
  await assert.rejects(release.deploy('upgrade', { recovery }), /needs no recovery/);
  // The survivor need not have the very last writes, so only a pause lets it hold every acknowledged one.
  await writer.stop();
  await writer.verify();
  const resumes = await Promise.all([0, 2].map((n) => rig.hold(namespace, release.pod(n))));
  await Promise.all([0, 2].map((number) => release.replaceVolume(number)));
  for (const resume of resumes) resume();
  await rig.until('no pod is ready', async () => {
    const ready = '--output=jsonpath={.status.readyReplicas}';
    return Number(await release.kubectl('get', 'statefulset', name, ready)) === 0;
  });
  const dump = ['kvutl', 'wal', 'dump', '/var/lib/etcd/data/member/wal'];
  assert.match(await textOf(rig.kubelet.exec(namespace, survivor, dump)), /term.*\n*$/);

  // A pod without data is the wrong choice, and must not found an empty cluster.
  const acknowledged = writer.count;
  writer.resume();
  await release.deploy('upgrade', { recovery: { survivor: release.pod(2) } });
  await rig.until('the empty survivor has exited', () => release.hasRestarted(2));
  assert.equal(writer.count, acknowledged, 'the empty survivor has accepted a write');
  await writer.stop();
  await release.deploy('upgrade', { recovery });
  await rig.until('only the survivor is left', async () => {
    return [...(await release.uids('pods')).keys()].join() === survivor;
  });
  await rig.untilRolledOut(namespace, name);
  writer.expectNewIdentity();
  await writer.verify();
  writer.resume();
  await writer.progress();
  const others = [0, 2].map((number) => `data-${release.pod(number)}`);
  await release.kubectl('delete', 'persistentvolumeclaim', ...others);
  await release.deploy('upgrade', { recovery: { survivor: '' } });
  // With the survivor's flags, the first pod would exit until the rollout replaces it, and `helm upgrade --wait` would fail.
  await rig.until('the first pod is back', async () => {
    return (await release.uids('pods')).has(release.pod(0));
  });
  const command = '--output=jsonpath={.spec.containers[0].command}';
  assert.match(await release.kubectl('get', 'pod', release.pod(0), command), /--instance-id=/);
  await release.check(3);
}

/** A shrink has removed two members and then failed. Their pods are created again, one of them on an empty volume, and must stay out. */
async function recreateSurplus(release: Release): Promise<void> {
  const { rig, namespace, name } = release;
  // Without the cluster, the chart cannot see root's Secret, so it must be named.
  const values = { replicaCount: 1, ...release.withNamedSecret() };
  const hooks = await release.render(values, 'prune-job.yaml');
  await release.kubectl('apply', '--validate=false', `--filename=${hooks}`);
  const job = `job/${name}-prune`;
  await release.kubectl('wait', '--for=condition=Complete', '--timeout=10m', job);
  await release.kubectl('delete', job);
  await Promise.all([release.deletePods(1), release.replaceVolume(2)]);
  for (const number of [1, 2]) {
    await rig.until('the surplus pod has exited', () => release.hasRestarted(number));
  }
  assert.match(rig.logOf(namespace, release.pod(2)), /--join-allowed-names does not name/);
  assert.equal((await release.members()).length, 1);
  await release.deploy('upgrade');
  await release.check(3);
}

/** These begin and end with three members, so they can follow each other on one release. */
export const ON_THREE_MEMBERS: Readonly<Record<string, (release: Release) => Promise<void>>> = {
  install,
  upgrade,
  'lose-volume': loseVolume,
  'delete-all-pods': deleteAllPods,
  'lose-first-volume': loseFirstVolume,
  reinstall,
  restore,
  'recreate-surplus': recreateSurplus,
  'lose-quorum': loseQuorum,
  'kubectl-scale': kubectlScale,
};

/** Founds a cluster of one member, gives it each of the `sizes`, and ends with a rollback to the first release. */
export async function scale(setting: Setting, sizes: readonly number[]): Promise<void> {
  await using release = await Release.install(setting, { replicaCount: 1 });
  await release.check(1);
  const first = (await release.uids('pods')).get(release.pod(0));
  for (const replicaCount of sizes) {
    await release.deploy('upgrade', { replicaCount });
    await release.check(replicaCount);
  }
  await release.helm('rollback', '1', '--timeout=10m');
  await release.check(1);
  assert.equal((await release.uids('pods')).get(release.pod(0)), first, 'a pod was restarted');
}

/** Without a backup, the loss of every volume looks like a first install. That also shows that the writer notices a second cluster. */
export async function loseAllVolumes(setting: Setting): Promise<void> {
  await using release = await Release.install(setting, { replicaCount: 1 });
  await release.check(1);
  await release.loseVolume(0);
  await assert.rejects(release.check(1), /two clusters/);
}
