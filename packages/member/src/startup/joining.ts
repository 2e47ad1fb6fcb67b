/**
 * Joins a running cluster to which this member has been added. The member gets its own id and the cluster id from the
 * other members, and starts with an empty log (etcd v3.7.1 etcdserver/bootstrap.go `bootstrapExistingClusterNoWAL`).
 */
import { hexOf, type Clock, type Logger } from '@kv/base';
import { bootstrapProblem } from './initial-cluster.js';
import { MemberError, type MemberErrorFields } from '../ports/errors.js';
import type { MemberConfig } from '../ports/member-config.js';
import type { BootstrapNetwork, Joining } from '../ports/bootstrap-network.js';
import type { MemberRecord } from '../ports/member-record.js';
import {
  ASKING_ROUNDS,
  askCluster,
  describeCluster,
  findCluster,
  type RemoteCluster,
} from './remote-cluster.js';
import { findDifference } from './same-urls.js';
import { checkVersion } from './version-window.js';

interface BootstrapPorts {
  readonly network: BootstrapNetwork;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The timeout for requesting the member list from one peer URL. etcd uses the same value. */
const ASK_MS_MAX = 10_000;

/**
 * Asks the running cluster for this member's identity. Throws MemberError `bootstrap_failed` with the reason if the
 * member cannot join.
 */
export async function joinCluster(config: MemberConfig, ports: BootstrapPorts): Promise<Joining> {
  const problem = bootstrapProblem(config, undefined);
  if (problem !== undefined) throw failed(problem);
  const { initialCluster, name, maxLearners, requestTimeoutMs } = config;
  const urls = initialCluster.filter((member) => member.name !== name).flatMap((m) => m.peerUrls);
  const { network, logger } = ports;
  const count = initialCluster.length;
  const cluster = await findCluster(network, urls.toSorted(), count, ASK_MS_MAX, logger);
  if (cluster === undefined) {
    throw failed(
      'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
      { reason: 'cluster_unreachable' },
    );
  }
  // The list in the flags of a member that has run for long is usually outdated. Its error would hide that the data is missing.
  const advertised = config.initialAdvertisePeerUrls.toSorted().join();
  refuseIfUsed(cluster.members.find(({ peerUrls }) => peerUrls.toSorted().join() === advertised));
  const own = await findOwn(config, cluster, ports);
  refuseIfUsed(own);
  const others = cluster.members.filter(({ id }) => id !== own.id);
  const verdict = await checkVersion(others, requestTimeoutMs, ports);
  const { type } = verdict;
  if (type === 'incompatible' && verdict.refusal !== undefined) {
    const { cause, remedy = '' } = verdict.refusal;
    const hint = `${remedy}. Until then, start etcd in this member's place, or run "kvctl member remove ${hexOf(own.id)}"`;
    throw Object.assign(failed(cause), { hint });
  }
  if (type === 'unanswered')
    throw failed('cannot fetch the version of the cluster: no member responded', {
      reason: 'version_unknown',
    });
  if (type !== 'compatible') throw failed('incompatible with current running cluster');
  if (cluster.members.filter(({ isLearner }) => isLearner).length > maxLearners) {
    throw failed('membership: too many learner members in cluster');
  }
  if (!own.isLearner && config.strictFounding !== false) {
    await confirmUnused(own, cluster, network);
  }
  logger.log('info', 'joining a running cluster', {
    'local-member-id': own.id,
    'cluster-id': hexOf(cluster.clusterId),
  });
  return { memberId: own.id, clusterId: cluster.clusterId, others };
}

/**
 * A voter that has published its client URLs has run before, and has forgotten its votes and the entries that it acknowledged. Under its
 * old id it could help to elect a leader that lacks committed entries. etcd lets it join.
 */
function refuseIfUsed(place: MemberRecord | undefined): void {
  if (place === undefined || place.isLearner || place.clientUrls.length === 0) return;
  throw failed(`member ${hexOf(place.id)} has already been bootstrapped`, {
    reason: 'already_bootstrapped',
    memberId: place.id,
  });
}

/**
 * One member cannot say that a voter has never run, because it may lag. A majority of the other voters can: whatever the cluster has
 * committed with this voter's help, one of them has it too. A learner has helped to commit nothing.
 */
async function confirmUnused(
  own: MemberRecord,
  { clusterId, members }: RemoteCluster,
  network: BootstrapNetwork,
): Promise<void> {
  const voters = members.filter(({ id, isLearner }) => id !== own.id && !isLearner);
  const silent = new Set(voters);
  const hasMajority = (): boolean => 2 * silent.size < voters.length;
  const { promise: confirmed, resolve } = Promise.withResolvers<undefined>();
  const ask = async (voter: MemberRecord, url: string): Promise<void> => {
    for (let round = 0; round < ASKING_ROUNDS && silent.has(voter) && !hasMajority(); round++) {
      const seen = await askCluster(network, url, ASK_MS_MAX).catch(() => undefined);
      if (seen?.clusterId !== clusterId) continue;
      refuseIfUsed(seen.members.find(({ id }) => id === own.id));
      silent.delete(voter);
      if (hasMajority()) resolve(undefined);
    }
  };
  const asked = voters.flatMap((voter) => voter.peerUrls.map((url) => ask(voter, url)));
  await Promise.race([confirmed, Promise.all(asked)]);
  if (hasMajority()) return;
  const urls = [...silent].flatMap(({ peerUrls }) => peerUrls).join(', ');
  throw Object.assign(
    failed(`these members have not confirmed that this member has never run: ${urls}`),
    {
      hint:
        'start the other members. If this member should have data, check --data-dir, and that its disk is mounted. ' +
        'Only if it has never run in this cluster, use --strict-founding=false, or ETCD_STRICT_FOUNDING=false, for this one start',
    },
  );
}

/**
 * Finds this member in the running cluster's member list. Throws unless that list and `--initial-cluster` match one to
 * one by peer URLs.
 */
async function findOwn(
  { initialCluster, name }: MemberConfig,
  cluster: RemoteCluster,
  ports: BootstrapPorts,
): Promise<MemberRecord> {
  const fail = (why: string): MemberError =>
    failed(`error validating peerURLs ${describeCluster(cluster)}: ${why}`);
  if (cluster.members.length !== initialCluster.length) throw fail('member count is unequal');
  let own: MemberRecord | undefined;
  for (const member of cluster.members) {
    const found = await match(member, initialCluster, ports);
    if (typeof found === 'string') {
      const who = `(${hexOf(member.id)}, [${member.peerUrls.join(' ')}])`;
      throw fail(
        `PeerURLs: no match found for existing member ${who}, last resolver error (${found})`,
      );
    }
    if (found.name === name) own = member;
  }
  // The two lists have the same length, so this happens only if two members matched the same item of
  // `--initial-cluster`.
  if (own === undefined) throw fail(`no member has the peer URLs of "${name}"`);
  return own;
}

/**
 * Returns the item of `--initial-cluster` that has the given member's peer URLs. If none does, returns a text that says
 * how the last candidate differs.
 */
async function match(
  { peerUrls }: MemberRecord,
  initialCluster: MemberConfig['initialCluster'],
  ports: BootstrapPorts,
): Promise<MemberConfig['initialCluster'][number] | string> {
  const sorted = initialCluster.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  let difference = '';
  for (const candidate of sorted) {
    if (candidate.peerUrls.toSorted().join() === peerUrls.toSorted().join()) return candidate;
  }
  for (const candidate of sorted) {
    const found = await findDifference(peerUrls, candidate.peerUrls, ports);
    if (found === undefined) return candidate;
    difference = found;
  }
  return difference;
}

function failed(message: string, fields?: MemberErrorFields): MemberError {
  return new MemberError('bootstrap_failed', message, fields);
}
