/** Runs made-up applications on a real control plane, and records every value that kube-apiserver writes to the store. */
import { readFileSync } from 'node:fs';
import type { Cluster } from '@kv/harness';
import { apply, revisionOf, untilConverged, type ControlPlane } from '@kv/harness/kubernetes';
import { WatchRequest, watchService } from '@kv/proto';
import { PREFIXES } from '../kubernetes/resources.js';
import { RpcClient } from '../rpc-client.js';
import type { Application } from './applications.js';
import { REPLICAS, applicationOf } from './fixture.js';
import type { Recorded } from './fixture.js';

/** Nodes and leases change all the time in the same way, so their last versions are enough. */
const VERSIONS_OF_NODES = 3;

export interface Recording {
  readonly versions: readonly (Recorded & { readonly revision: number })[];
  /** At this revision, all pods were running. */
  readonly runningRevision: number;
}

/** Reads the history through `revision`. The API server must not have compacted it. */
async function historyOf(cluster: Cluster, revision: number): Promise<Recording['versions']> {
  const versions: Recording['versions'][number][] = [];
  const { certFile, keyFile } = cluster.authority.issue('root', { file: 'recorder' });
  const identity = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const client = new RpcClient(cluster.member(0).clientUrl, identity);
  await new Promise<void>((resolve, reject) => {
    const watch = client.bidi(watchService.watch, ({ events, canceled, cancelReason }) => {
      if (canceled) reject(new Error(`the history cannot be read: ${cancelReason}`));
      for (const { kv } of events) {
        if (kv === undefined) continue;
        const [key, value] = [Buffer.from(kv.key).toString(), Buffer.from(kv.value)];
        if (value.length > 0) versions.push({ key, value, revision: Number(kv.modRevision) });
        if (kv.modRevision >= revision) resolve();
      }
    });
    watch.ended.catch(reject);
    const value = { key: Buffer.of(0), rangeEnd: Buffer.of(0), startRevision: 1n };
    watch.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  }).finally(() => {
    client.close();
  });
  return versions;
}

/** Starts the pods of all applications, and then deletes them. The nodes of `plane` should report every stage of a pod. */
export async function record(
  plane: ControlPlane,
  applications: readonly Application[],
  say: (line: string) => void,
): Promise<Recording> {
  const { cluster, nodes } = plane;
  if (cluster === undefined) throw new Error('the control plane has no members of its own');
  const namespaces = new Set(applications.map(({ namespace }) => namespace));
  const reportNodes = (): Promise<unknown> =>
    Promise.all(nodes.names.map((name) => nodes.reportStatus(name)));
  const scale = async (replicas: number): Promise<void> => {
    for (const { deploymentOf } of applications) await apply(plane, deploymentOf(replicas), 'helm');
    for (const namespace of namespaces) await untilConverged(plane, namespace);
    await reportNodes();
    say(`${applications.length} deployments have ${replicas} replicas each`);
  };
  for (const name of namespaces) {
    await apply(plane, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }
  for (const { companions } of applications) {
    for (const manifest of companions) await apply(plane, manifest, 'helm');
  }
  await reportNodes();
  await scale(REPLICAS);
  const runningRevision = await revisionOf(cluster);
  await scale(0);
  return { versions: await historyOf(cluster, await revisionOf(cluster)), runningRevision };
}

/**
 * Returns what the workload uses: all versions of pods and their events, the last versions of nodes and their leases, and the other objects
 * of each application as they were while its pods ran.
 */
export function fixtureOf(
  { versions, runningRevision }: Recording,
  applications: readonly Application[],
): Recorded[] {
  const names = new Set(
    applications.map(
      ({ namespace, deploymentOf }) => `${namespace}/${deploymentOf(0).metadata.name}`,
    ),
  );
  const kept = new Set<Recorded>();
  for (const [key, all] of Map.groupBy(versions, (version) => version.key)) {
    const isIn = (...prefixes: string[]): boolean => prefixes.some((p) => key.startsWith(p));
    let chosen = all;
    if (isIn(PREFIXES.nodes, `${PREFIXES.leases}kube-node-lease/`)) {
      chosen = all.slice(-VERSIONS_OF_NODES);
    } else if (!names.has(applicationOf(key) ?? '')) continue;
    else if (!isIn(PREFIXES.pods)) {
      const existing = all.filter(({ revision }) => revision <= runningRevision);
      chosen = isIn(PREFIXES.events) ? all.slice(0, 1) : existing.slice(-1);
    }
    for (const version of chosen) kept.add(version);
  }
  return versions.filter((version) => kept.has(version));
}
