/** Deletes a namespace on a real control plane, brings it back with one command, and checks the result. Every failed check throws. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { KVCTL, run, succeed, type Cluster } from '@kv/harness';
import {
  ControlPlane,
  PATIENT_FLAGS,
  revisionOf,
  type ControlPlaneOptions,
} from '@kv/harness/kubernetes';
import { NEIGHBOUR, Neighbour } from './neighbour.js';
import { collectionsOf, observe, type Observation } from './observe.js';
import { APPS, CORE, createShop, get, list, NODE_PORT, patch, SHOP, WIDGETS } from './shop.js';

const PATIENCE = ['--dial-timeout=2m', '--command-timeout=2m'];
/** The scheduler does not spread pods evenly, and a node that is full has no room for the pod of the DaemonSet. */
const PODS_PER_NODE = 20;
/** An address that the fake nodes give to a pod. In quotes, it is only the name of a field in `managedFields`. */
const POD_ADDRESS = /(?<!")10\.244\./;

interface StoredPair {
  readonly value: string;
  readonly create_revision: number;
}

export interface Round {
  readonly source: 'history' | 'backup';
  /** Whether Secrets are encrypted at rest. Once on, encryption stays on. */
  readonly isEncrypted: boolean;
}

export interface DrillOptions extends Pick<ControlPlaneOptions, 'ports' | 'program'> {
  /** The pods of the ordinary Deployments. About ten more belong to other workloads. */
  readonly pods: number;
  /** How long after a restore everything is checked again. */
  readonly holdMs: number;
  readonly rounds: readonly Round[];
  readonly log: (line: string) => void;
}

export async function runDrill(options: DrillOptions): Promise<void> {
  const { ports, program, pods, log } = options;
  await using plane = await ControlPlane.start({
    ports,
    program,
    nodes: 1 + Math.ceil(pods / PODS_PER_NODE),
    memberFlags: [
      ...PATIENT_FLAGS,
      ...(program === undefined ? ['--revision-times=1s', '--backup-interval=1s'] : []),
    ],
    // The drill compacts the history itself, so that a slow machine does not lose it early.
    apiServerFlags: ['--etcd-compaction-interval=0'],
  });
  const neighbour = await Neighbour.create(plane);
  await createShop(plane, pods);
  const drill = new Drill(plane, options, await collectionsOf(plane));
  let isEncrypted = false;
  for (const round of options.rounds) {
    if (round.isEncrypted && !isEncrypted) await drill.encryptSecrets();
    isEncrypted ||= round.isEncrypted;
    log(`== From the ${round.source}${isEncrypted ? ', with encrypted Secrets' : ''}`);
    await neighbour.during(() => drill.run(round));
    log('The other namespace is untouched.');
  }
}

class Drill {
  readonly #plane: ControlPlane;
  readonly #options: DrillOptions;
  readonly #collections: readonly string[];

  constructor(plane: ControlPlane, options: DrillOptions, collections: readonly string[]) {
    this.#plane = plane;
    this.#options = options;
    this.#collections = collections;
  }

  async run({ source }: Round): Promise<void> {
    const { log, holdMs } = this.#options;
    const before = await this.#untilSettled();
    const from = await this.#restorePoint(source);
    log(
      `The namespace has ${Object.values(before.pods).flat().length} pods, and ${Object.keys(before.objects).length} objects that must keep their UID.`,
    );
    await this.#deleteShop();
    if (source === 'backup') {
      const revision = await revisionOf(this.#cluster);
      await this.#plane.until('the history is compacted', async () => {
        const { ok, text } = await this.#kvctl('compaction', String(revision));
        return ok || text.includes('has been compacted');
      });
      await this.#expectRefusal([`--to=${revision - 1}`], 'Add --backup');
    }

    const beganMs = performance.now();
    const seconds = (): string => ((performance.now() - beganMs) / 1000).toFixed(1);
    log(
      `$ kvctl undo --namespace ${SHOP} ${from.join(' ')}\n${await this.#undo(from)}The command took ${seconds()} s.`,
    );
    await this.#untilSettled(before);
    log(
      `After ${seconds()} s, every workload has exactly its replicas, every object its UID and content, and every claim its volume.`,
    );
    await this.#checkAddresses();
    await this.#checkPodAddresses();
    const pods = await this.#podUids();
    await delay(holdMs);
    // A workload's status may lag behind its pods, so this waits. A pod that was added or replaced meanwhile fails the next check.
    await this.#untilSettled(before);
    assert.deepEqual(await this.#podUids(), pods);
    assert.match(await this.#undo(from), /Nothing to change/);
    log(
      `${holdMs / 1000} s later that still holds, with the same pods, and the command has nothing to change.`,
    );

    await this.#deleteDeployment('app-4');
    log('Deleting a restored Deployment has removed all its pods.');
    assert.match(await this.#undo(from), /Done: 1 object\./);
    await this.#untilSettled(before);
    log('The same command has brought that Deployment back.');
  }

  /** Follows Kubernetes' procedure: it restarts the API server with a key, and rewrites all Secrets. */
  async encryptSecrets(): Promise<void> {
    const file = join(this.#plane.directory, 'encryption.json');
    const keys = [{ name: 'first', secret: randomBytes(32).toString('base64') }];
    const resources = [
      { resources: ['secrets'], providers: [{ aesgcm: { keys } }, { identity: {} }] },
    ];
    writeFileSync(
      file,
      JSON.stringify({
        apiVersion: 'apiserver.config.k8s.io/v1',
        kind: 'EncryptionConfiguration',
        resources,
      }),
    );
    await this.#plane.api.restart([`--encryption-provider-config=${file}`]);
    for (const secrets of [`${CORE}/secrets`, `${NEIGHBOUR}/secrets`]) {
      for (const { metadata } of await list(this.#plane, secrets)) {
        await patch(this.#plane, `${secrets}/${metadata.name}`, {
          metadata: { labels: { encrypted: 'yes' } },
        });
      }
    }
    assert.match(
      (await this.#kvctl('get', `/registry/secrets/${SHOP}/app-0`)).text,
      /k8s:enc:aesgcm:v1:first:/,
    );
  }

  /** Returns the flags that name the present state. For our members that is a time, and for etcd a revision or a snapshot. */
  async #restorePoint(source: Round['source']): Promise<readonly string[]> {
    const revision = await revisionOf(this.#cluster);
    if (this.#options.program !== undefined) {
      if (source === 'history') return [`--to=${revision}`];
      const file = join(this.#plane.directory, 'snapshot.db');
      await succeed(KVCTL, [
        ...this.#cluster.member(0).ctlArgs,
        ...PATIENCE,
        'snapshot',
        'save',
        file,
      ]);
      return [`--backup=${file}`];
    }
    const backup = source === 'backup' ? [`--backup=${this.#cluster.path('backup')}`] : [];
    const now = (): string[] => [...backup, `--to=${new Date().toISOString()}`];
    let flags = now();
    // Times are recorded at intervals, and the backup lags behind. So this waits for a time that stands for the settled namespace.
    await this.#plane.until('a time leads to the present revision', async () => {
      const { text } = await this.#kvctl('undo', `--namespace=${SHOP}`, '--dry-run', ...flags);
      const found = /(?: is revision |"revision": )(\d+)/.exec(text)?.[1];
      if (found === undefined) throw new Error(text);
      if (Number(found) < revision) flags = now();
      return Number(found) >= revision;
    });
    return flags;
  }

  /** A finalizer holds the deletion until the refusals for a terminating namespace have been checked. */
  async #deleteShop(): Promise<void> {
    const plane = this.#plane;
    const revision = await revisionOf(this.#cluster);
    const deleted = JSON.parse(await plane.api.call(CORE, { method: 'DELETE' })) as {
      metadata: { resourceVersion: string };
    };
    const began = Number(deleted.metadata.resourceVersion);
    await plane.until('the deletion waits for the finalizer', async () => {
      return (await get(plane, `${WIDGETS}/guarded`)).metadata.deletionTimestamp !== undefined;
    });
    await this.#expectRefusal([`--to=${revision}`], 'is still terminating');
    const during = await revisionOf(this.#cluster);
    await patch(plane, `${WIDGETS}/guarded`, { metadata: { finalizers: null } });
    await plane.until(
      'the namespace is gone',
      async () => (await plane.api.send(CORE)).status === 404,
    );
    await plane.until('the volumes are released', async () => {
      return (await list(plane, '/api/v1/persistentvolumes')).every(
        ({ status }) => status?.phase === 'Released',
      );
    });
    await this.#expectRefusal(
      [`--to=${during}`],
      `Give --to ${began - 1}, the last revision before`,
    );
  }

  /** The API server must not give the restored Service's addresses to another one. */
  async #checkAddresses(): Promise<void> {
    const plane = this.#plane;
    const { clusterIP = '' } = (await get(plane, `${CORE}/services/front`)).spec ?? {};
    await plane.until('the cluster IP is allocated', async () => {
      return (
        (await plane.api.send(`/apis/networking.k8s.io/v1/ipaddresses/${clusterIP}`)).status === 200
      );
    });
    for (const spec of [
      { type: 'NodePort', ports: [{ port: 80, nodePort: NODE_PORT }] },
      { clusterIP, ports: [{ port: 80 }] },
    ]) {
      const body = { metadata: { name: 'rival' }, spec };
      assert.match(
        (await plane.api.send(`${NEIGHBOUR}/services`, { method: 'POST', body })).text,
        /already allocated/,
      );
    }
  }

  /** The controllers would soon replace an address of the past, so this reads the versions that the command wrote. */
  async #checkPodAddresses(): Promise<void> {
    const read = async (...args: string[]): Promise<readonly StoredPair[]> => {
      const { ok, text } = await this.#kvctl('get', '--write-out=json', ...args);
      assert.ok(ok, text);
      return (JSON.parse(text) as { kvs: StoredPair[] }).kvs;
    };
    const decoded = (base64: string): string => Buffer.from(base64, 'base64').toString('latin1');
    for (const path of [`services/endpoints/${SHOP}/front`, `pods/${SHOP}/alone`]) {
      const [present] = await read(`/registry/${path}`);
      assert.ok(present && POD_ADDRESS.test(decoded(present.value)), path);
      const [written] = await read(`/registry/${path}`, `--rev=${present.create_revision}`);
      assert.ok(written && !POD_ADDRESS.test(decoded(written.value)), `${path} had an old address`);
    }
  }

  async #deleteDeployment(name: string): Promise<void> {
    const plane = this.#plane;
    await plane.api.call(`${APPS}/deployments/${name}`, { method: 'DELETE' });
    // This asks the store, because a pod that the API server's cache has missed is exactly what would be left over.
    await plane.until(`the pods of ${name} are gone`, async () => {
      if ((await list(plane, `${CORE}/pods?labelSelector=app%3D${name}`)).length > 0) return false;
      const { ok, text } = await this.#kvctl(
        'get',
        '--prefix',
        '--keys-only',
        `/registry/pods/${SHOP}/${name}-`,
      );
      return ok && text.trim() === '';
    });
  }

  async #untilSettled(expected?: Observation): Promise<Observation> {
    let observed: Observation = { objects: {}, pods: {} };
    await this.#plane.until('the namespace has settled', async () => {
      observed = await observe(this.#plane, this.#collections);
      if (expected !== undefined) assert.deepEqual(observed, expected);
      return true;
    });
    return observed;
  }

  async #podUids(): Promise<readonly string[]> {
    return (await list(this.#plane, `${CORE}/pods`)).map(({ metadata }) => metadata.uid);
  }

  async #undo(flags: readonly string[]): Promise<string> {
    const { ok, text } = await this.#kvctl('undo', `--namespace=${SHOP}`, '--yes', ...flags);
    assert.ok(ok, text);
    return text;
  }

  async #expectRefusal(flags: readonly string[], reason: string): Promise<void> {
    const { ok, text } = await this.#kvctl('undo', `--namespace=${SHOP}`, '--yes', ...flags);
    assert.ok(!ok && text.includes(reason), `expected "${reason}" in: ${text}`);
  }

  get #cluster(): Cluster {
    assert.ok(this.#plane.cluster);
    return this.#plane.cluster;
  }

  /** The text has both outputs, as the operator sees them. */
  async #kvctl(...args: readonly string[]): Promise<{ ok: boolean; text: string }> {
    const { code, stdout, stderr } = await run(KVCTL, [
      ...this.#cluster.ctlArgs,
      ...PATIENCE,
      ...args,
    ]);
    return { ok: code === 0, text: stdout + stderr };
  }
}
