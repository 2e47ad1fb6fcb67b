/** The life of a release under a real kubelet: three members at the smallest supported memory limit, with TLS, users and a backup. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Release, type Setting } from '../release.js';
import { restoreWith } from '../restores.js';
import { RealKubelet } from './real-kubelet.js';

const MIB = 1024 * 1024;
const LIMIT_BYTES = 256 * MIB;
const RESOURCES = { requests: { cpu: '100m', memory: '256Mi' }, limits: { memory: '256Mi' } };
/** Each has one MiB. In the WAL and in the store, they fill more page cache than the limit leaves. */
const LARGE_VALUES_PER_MEMBER = 32;
const HOG = 'hog';
const NODE = '/usr/local/lib/kv/node';

const VALUES = {
  // The chart must find the image by its default name, and the members warm up as they do for users.
  image: {},
  extraEnv: [],
  resources: RESOURCES,
  backup: { enabled: true, unencrypted: true, interval: '1s' },
};

const numberIn = (text: string, name: string): number =>
  Number(new RegExp(`^${name}\\s+(\\S+)$`, 'm').exec(text)?.[1]);

/** Checks what the kernel and the members say about the containers, and returns the peak of each, with its page cache. */
async function checkContainers(kubelet: RealKubelet, namespace: string): Promise<number[]> {
  const peaks: number[] = [];
  for (const { pod, address, cgroup } of kubelet.containers(namespace)) {
    const read = (file: string): string => readFileSync(join(cgroup, file), 'utf8');
    assert.equal(Number(read('memory.limit_in_bytes')), LIMIT_BYTES, `the limit of ${pod}`);
    // This also counts helper processes, whose death the member would survive.
    assert.equal(numberIn(read('memory.oom_control'), 'oom_kill'), 0, `OOM kills in ${pod}`);
    peaks.push(Number(read('memory.max_usage_in_bytes')));

    // A member gives its clients a quarter of the limit at most, so this shows that it has found the limit from inside the container.
    const metrics = await (await fetch(`http://${address}:2381/metrics`)).text();
    const budget = numberIn(metrics, 'kv_client_memory_limit_bytes');
    assert.ok(budget <= LIMIT_BYTES / 4, `${pod} gives its clients ${budget} bytes`);

    const ofProcess = (pid: string, file: string): string =>
      readFileSync(`/proc/${pid}/${file}`, 'utf8');
    // The oldest process of a container is its first, and its last ID is that in its own namespace.
    const first = String(Math.min(...read('cgroup.procs').trim().split('\n').map(Number)));
    assert.match(ofProcess(first, 'status'), /^NSpid:.*\t1$/m);
    assert.ok(ofProcess(first, 'cmdline').includes(`--name=${pod}`), `${pod} is not process 1`);
  }
  return peaks;
}

/** Runs a pod with the members' image and limit that takes twice as much memory. It proves that an OOM kill would be seen. */
async function exceedLimit(release: Release, kubelet: RealKubelet): Promise<void> {
  const { rig, namespace } = release;
  const { spec } = JSON.parse(await release.kubectl('get', 'pod', release.pod(0), '-o=json')) as {
    spec: { securityContext: object; containers: [Record<string, unknown>] };
  };
  const [{ image, resources, securityContext }] = spec.containers;
  const command = [NODE, '--eval', `Buffer.alloc(${2 * LIMIT_BYTES}, 1)`];
  await rig.apply(namespace, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: HOG },
    spec: {
      restartPolicy: 'Never',
      automountServiceAccountToken: false,
      securityContext: spec.securityContext,
      containers: [{ name: HOG, image, command, resources, securityContext }],
    },
  });
  const exitCode = (): number | undefined => kubelet.exits.find(({ pod }) => pod === HOG)?.exitCode;
  await rig.until('the pod has exited', () => exitCode() !== undefined);
  assert.equal(exitCode(), 137);
  await release.kubectl('delete', 'pod', HOG);
}

/** Runs the steps in order, and throws at the first that fails. After each, every member must have every acknowledged write. */
export async function runSteps(setting: Setting, report: (step: string) => void): Promise<void> {
  const { rig, namespace } = setting;
  const { kubelet } = rig;
  assert.ok(kubelet instanceof RealKubelet);
  const release = await Release.install(setting, VALUES);
  const { writer } = release;
  await using stack = new AsyncDisposableStack();
  stack.defer(() => writer.stop());

  /** `stops` is the number of members that have been stopped so far. Each must have exited by itself on SIGTERM, and no other at all. */
  const passed = async (step: string, stops: number): Promise<void> => {
    await release.check(3);
    await checkContainers(kubelet, namespace);
    const exits = kubelet.exits.filter(({ pod }) => /-\d$/.test(pod));
    assert.deepEqual(
      exits.map(({ exitCode, reason }) => `${reason} with ${exitCode}`),
      Array<string>(stops).fill('Completed with 0'),
    );
    report(step);
  };
  await passed('install', 0);

  await exceedLimit(release, kubelet);
  await passed('exceed-limit', 0);

  const large = new Map<string, string>();
  /** Each member gets a share of the large values, and all work at the same time. */
  const forLargeKeys = (act: (pod: string, key: string) => Promise<void>): Promise<unknown> =>
    Promise.all(
      [0, 1, 2].map(async (member) => {
        for (let number = 0; number < LARGE_VALUES_PER_MEMBER; number++) {
          await act(release.pod(member), btoa(`/large/${member}/${number}`));
        }
      }),
    );
  await forLargeKeys(async (pod, key) => {
    const value = randomBytes(MIB).toString('base64');
    await writer.ask(pod, '/v3/kv/put', { key, value });
    large.set(key, value);
  });
  const peaks = await checkContainers(kubelet, namespace);
  // The pod has the same limit as its container, and its first process takes a little of it.
  assert.ok(
    Math.min(...peaks) > 0.95 * LIMIT_BYTES,
    `the load has filled only ${peaks.join(', ')} bytes`,
  );
  await passed('load', 0);

  const members = await release.members();
  await release.deletePods(1);
  await passed('delete-pod', 1);

  await release.deploy('upgrade', { podAnnotations: { restarted: 'once' } });
  await passed('rolling-restart', 4);
  assert.deepEqual(await release.members(), members);

  await restoreWith(release, { restore: { enabled: true } });
  await release.check(3);
  await forLargeKeys(async (pod, key) => {
    const { kvs } = await writer.ask<{ kvs?: [{ value: string }] }>(pod, '/v3/kv/range', { key });
    assert.ok(kvs !== undefined && kvs[0].value === large.get(key), `${pod} has lost ${atob(key)}`);
  });
  await passed('restore', 7);
}
