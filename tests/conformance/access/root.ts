/** Inspects and changes the cluster as the root user, between the requests of the other callers. */
import { services } from '@kv/proto';
import type { MethodDescriptor } from '@kv/proto';
import { bytes } from '../script.js';
import type { Situation } from './requests.js';
import type { Site } from './sites.js';
import type { Step } from './step.js';

/** For each gRPC service, a function that reads the state which its requests can change, apart from keys and users. */
const looks: Readonly<Record<string, (site: Site) => Promise<unknown>>> = {
  'etcdserverpb.Lease': async (site) => {
    const { leases } = await site.askAsRoot(services.lease.leaseLeases, {});
    return leases.map(({ ID }) => String(ID)).sort();
  },
  'etcdserverpb.Cluster': async (site) => {
    const { members } = await site.askAsRoot(services.cluster.memberList, {});
    return members.map(({ ID, peerURLs }) => [String(ID), peerURLs]);
  },
  'etcdserverpb.Maintenance': async (site) =>
    (await site.askAsRoot(services.maintenance.alarm, {})).alarms.length,
  'etcdserverpb.KV': async (site) =>
    String((await site.askAsRoot(services.maintenance.hashKV, {})).compactRevision),
};

/** Returns a summary of the cluster's state. It changes whenever a call of this method takes effect. */
export async function look(site: Site, { service }: MethodDescriptor): Promise<string> {
  // AuthStatus goes through the Raft log, so the member responds only after it has applied all earlier entries.
  const { header, enabled, authRevision } = await site.askAsRoot(services.auth.authStatus, {});
  const more = await looks[service]?.(site);
  return JSON.stringify([String(header?.revision), enabled, String(authRevision), more]);
}

export async function findSituation(site: Site): Promise<Situation> {
  const [{ header, kvs }, { members }] = await Promise.all([
    site.askAsRoot(services.kv.range, { key: bytes('k5/8') }),
    site.askAsRoot(services.cluster.memberList, {}),
  ]);
  return {
    revision: header?.revision ?? 0n,
    electedAt: kvs[0]?.createRevision ?? 0n,
    members,
  };
}

/**
 * Sends the requests in `steps` as root, and waits until every member has applied them. Errors are ignored, because
 * some of the changes may already be in place.
 */
export async function change(sites: readonly Site[], steps: readonly Step[]): Promise<void> {
  const root = sites[0]?.as('root');
  for (const { method, request } of steps) await root?.ask(method, request);
  await Promise.all(sites.map((site) => site.askAsRoot(services.auth.authStatus, {})));
}
