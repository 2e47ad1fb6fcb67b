/**
 * The rules for a standalone member, which has no connection to any peer, such as one that is embedded in an application. It runs only on
 * a data directory whose cluster consists of this member alone, and it refuses to add others.
 *
 * Raft itself prevents a fork: a member of a larger cluster cannot commit anything alone. These rules turn the endless wait for a quorum
 * into an error.
 */
import { hexOf, systemClock } from '@kv/base';
import type { Member } from '@kv/member';
import { RpcCode, RpcError } from '@kv/rpc';
import type { Method, Service } from '@kv/rpc';
import { holdsEtcd } from './adopt-etcd.js';
import { StartError } from './start-error.js';

/** How often the membership is checked while the member replays its WAL. */
const POLL_MS = 20;

/** Throws if etcd wrote the data directory. A takeover cannot be undone, so it is left to an operator who starts the daemon. */
export function refuseEtcdData(dataDir: string): void {
  if (!holdsEtcd(dataDir)) return;
  throw new StartError('discovery failed', `data directory ${dataDir} was written by etcd`, {
    code: 'etcd-data',
    hint: 'start the daemon on it once, which takes it over',
  });
}

function clusterProblem(member: Member, dataDir: string): StartError | undefined {
  const { memberId } = member.view();
  const others = member.peerApi.members().filter(({ id }) => id !== memberId);
  // A founder's WAL begins with committed entries. Only a member that is joining a cluster has none.
  const isJoining = member.raftStatus().commit === 0;
  if (others.length === 0 && !isJoining) return undefined;
  const names = others.map(({ id, name }) => name || hexOf(id)).join(', ');
  const what = others.length === 0 ? 'that is joining a cluster' : `of a cluster with ${names}`;
  return new StartError(
    'discovery failed',
    `data directory ${dataDir} belongs to a member ${what}`,
    {
      code: 'clustered',
      hint: 'run it under the daemon, and connect with Client.open. To embed it again, first remove the other members from the cluster',
    },
  );
}

/** Closes a loaded member and throws if its store lists other members. The member has added no entry to its log by then. */
export async function refuseCluster(member: Member, dataDir: string): Promise<void> {
  const problem = clusterProblem(member, dataDir);
  if (problem === undefined) return;
  await member.close();
  throw problem;
}

/**
 * Waits for `member.ready`, and rejects if other members appear meanwhile. After a crash, the entry that added them may be only in the WAL.
 * The member applies its whole WAL before it is ready, so the last check sees every such entry.
 */
export async function readyAlone(member: Member, dataDir: string): Promise<void> {
  const { promise: appeared, resolve: found } = Promise.withResolvers<StartError>();
  const timer = systemClock.every(POLL_MS, () => {
    const problem = clusterProblem(member, dataDir);
    if (problem !== undefined) found(problem);
  });
  const ready = member.ready.then(() => clusterProblem(member, dataDir));
  const problem = await Promise.race([ready, appeared, member.failed]);
  timer.cancel();
  if (problem !== undefined) throw problem;
}

const REFUSED_ADD: Method = {
  type: 'unary',
  handler: (call) => {
    const message =
      'an embedded store cannot have other members: run its data directory under the daemon first';
    call.fail(new RpcError(RpcCode.failedPrecondition, message));
  },
};

/** Refuses `MemberAdd`. The new member could never reach this one, so adding a voter would cost the quorum for good. */
export function withoutNewMembers(services: readonly Service[]): readonly Service[] {
  return services.map((service) =>
    service.name === 'etcdserverpb.Cluster'
      ? { ...service, methods: { ...service.methods, MemberAdd: REFUSED_ADD } }
      : service,
  );
}
