/** One cluster under test, in a restricted namespace of its own: what an operator does to its pods, and what must hold after each step. */
import assert from 'node:assert/strict';
import { textOf } from './rig/helm.js';
import type { Metadata } from './rig/objects.js';
import type { Rig } from './rig/rig.js';
import type { Writer } from './rig/writer.js';

interface Member {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: boolean;
}

export class Cluster {
  readonly rig: Rig;
  readonly namespace: string;
  /** The name of the StatefulSet. */
  readonly name: string;
  readonly writer: Writer;

  constructor(rig: Rig, namespace: string, name: string, writer: Writer) {
    this.rig = rig;
    this.namespace = namespace;
    this.name = name;
    this.writer = writer;
  }

  pod(number: number): string {
    return `${this.name}-${number}`;
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.rig.kubectl(`--namespace=${this.namespace}`, ...args);
  }

  /** Runs kvctl in the first pod, with nothing but the pod's own variables. */
  kvctl(...args: readonly string[]): Promise<string> {
    const patient = ['--command-timeout=60s', '--dial-timeout=60s'];
    return textOf(
      this.rig.kubelet.exec(this.namespace, this.pod(0), ['kvctl', ...patient, ...args]),
    );
  }

  async members(): Promise<readonly Member[]> {
    const list = ['/v3/cluster/member/list', { linearizable: true }] as const;
    const { members } = await this.writer.ask<{ members: Member[] }>(this.pod(0), ...list);
    return members.toSorted((a, b) => (a.name ?? '').localeCompare(b.name ?? ''));
  }

  /** The UID of each pod or claim, by its name. */
  async uids(kind: 'pods' | 'persistentvolumeclaims'): Promise<ReadonlyMap<string, string>> {
    const text = await this.rig.api.call(`/api/v1/namespaces/${this.namespace}/${kind}`);
    const { items } = JSON.parse(text) as { items: { metadata: Metadata }[] };
    return new Map(items.map(({ metadata }) => [metadata.name, metadata.uid]));
  }

  /** Waits until the cluster is complete, and checks that exactly its pods are voters, and that each has every acknowledged write. */
  async check(size: number): Promise<void> {
    await this.rig.untilRolledOut(this.namespace, this.name);
    await this.writer.progress();
    await this.writer.verify();
    const pods = Array.from({ length: size }, (_, number) => this.pod(number));
    assert.deepEqual([...this.rig.kubelet.addresses(this.namespace).keys()].toSorted(), pods);
    assert.deepEqual(
      (await this.members()).map(({ name, isLearner }) => (isLearner ? 'a learner' : name)),
      pods,
    );
  }

  /** Deletes pods, and waits until their successors exist. */
  async deletePods(...numbers: readonly number[]): Promise<void> {
    const names = numbers.map((number) => this.pod(number));
    const before = await this.uids('pods');
    await this.kubectl('delete', 'pod', '--wait=false', ...names);
    await this.rig.until(`${names.join(', ')} are created again`, async () => {
      const after = await this.uids('pods');
      return names.every((name) => after.has(name) && after.get(name) !== before.get(name));
    });
  }

  /** Deletes a pod and its claim, and waits until both have a successor. */
  async replaceVolume(number: number): Promise<void> {
    const claim = `data-${this.pod(number)}`;
    const before = (await this.uids('persistentvolumeclaims')).get(claim);
    await this.kubectl('delete', 'persistentvolumeclaim', '--wait=false', claim);
    await this.deletePods(number);
    await this.rig.until(`${claim} is created again`, async () => {
      return ((await this.uids('persistentvolumeclaims')).get(claim) ?? before) !== before;
    });
  }

  /** Deletes a pod and its claim, and waits until its successor runs on an empty volume. */
  async loseVolume(number: number): Promise<void> {
    await this.replaceVolume(number);
    await this.rig.until(`${this.pod(number)} runs`, () =>
      this.rig.kubelet.addresses(this.namespace).has(this.pod(number)),
    );
  }

  async hasRestarted(number: number): Promise<boolean> {
    const restarts = '--output=jsonpath={.status.containerStatuses[0].restartCount}';
    return Number(await this.kubectl('get', 'pod', this.pod(number), restarts)) > 0;
  }

  /** A new cluster turns the feature on within seconds. Until then it would refuse a repair. */
  untilRepairable(): Promise<void> {
    return this.rig.until('the feature repair is on', async () =>
      (await this.kvctl('feature', 'list')).includes('repair, enabled'),
    );
  }

  untilNoPods(): Promise<void> {
    return this.rig.until('the pods are gone', async () => (await this.uids('pods')).size === 0);
  }

  /** Stops the writer and the pods. The volumes stay, to be looked at after a failure. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const pod of (await this.uids('pods')).keys()) {
      await this.rig.hold(this.namespace, pod);
    }
    await this.writer.stop();
    await this.kubectl('delete', 'statefulsets,jobs', '--all', '--wait=false');
  }
}
