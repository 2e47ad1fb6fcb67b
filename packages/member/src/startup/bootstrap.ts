/**
 * Decides how a member without a WAL starts: it either founds a new cluster or joins an existing one (etcd v3.7.1
 * etcdserver/bootstrap.go). This runs only once for a data directory.
 */
import type { Clock } from '../ports/clock.js';
import { bootstrapProblem } from './initial-cluster.js';
import { MemberError } from '../ports/errors.js';
import { hexOf } from '../ports/int64.js';
import type { Logger } from '../ports/logger.js';
import type { MemberId } from '../ports/ids.js';
import type { MemberConfig } from '../ports/member-config.js';
import type { BootstrapNetwork, Joining } from '../ports/bootstrap-network.js';
import { foundingOf, type Founding } from './founding.js';
import { joinCluster } from './joining.js';
import { askCluster, type RemoteCluster } from './remote-cluster.js';
import { findDifference } from './same-urls.js';

export interface BootstrapPorts {
  readonly network: BootstrapNetwork;
  readonly clock: Clock;
  readonly logger: Logger;
}

export type Bootstrap =
  | { readonly type: 'founding'; readonly founding: Founding }
  | { readonly type: 'joining'; readonly joining: Joining };

/**
 * The timeout for asking a peer whether this member was bootstrapped before. It is etcd's default for one address, but
 * we ask all addresses in parallel.
 */
const PROBE_MS_MAX = 1000;

/**
 * Returns the identity and initial state of a new member. Throws MemberError `bootstrap_failed` or `config_mismatch`
 * with the reason if the member cannot start.
 */
export async function bootstrap(config: MemberConfig, ports: BootstrapPorts): Promise<Bootstrap> {
  const { join, rejoin } = ports.network;
  const repaired = rejoin && (await rejoin());
  if (repaired !== undefined) return { type: 'joining', joining: repaired };
  if (join !== undefined) return { type: 'joining', joining: await join() };
  if (config.initialClusterState === 'existing') {
    return { type: 'joining', joining: await joinCluster(config, ports) };
  }
  const listed = config.initialCluster.find(({ name }) => name === config.name)?.peerUrls ?? [];
  const advertised = config.initialAdvertisePeerUrls;
  const difference = await findDifference(advertised, listed, ports);
  const problem = bootstrapProblem(config, difference);
  if (problem !== undefined) throw new MemberError('bootstrap_failed', problem);
  const founding = foundingOf(config);
  await refuseSecondFounding(config, founding, ports);
  return { type: 'founding', founding };
}

/**
 * Refuses to found the cluster if this member has run before. A founder that has lost its disk has forgotten its votes
 * and the entries that it acknowledged. If it came back under the same id, it could vote twice in a term or help elect
 * a leader that lacks committed entries. The other members reveal that it has run by listing the client URLs that it
 * published.
 */
async function refuseSecondFounding(
  { initialCluster, name, initialAdvertisePeerUrls }: MemberConfig,
  { memberId }: Founding,
  { network }: BootstrapPorts,
): Promise<void> {
  const urls = initialCluster.filter((member) => member.name !== name).flatMap((m) => m.peerUrls);
  const answers = await Promise.allSettled(
    urls.map((url) => askCluster(network, url, PROBE_MS_MAX)),
  );
  const clusters = answers.flatMap((answer) =>
    answer.status === 'fulfilled' ? [answer.value] : [],
  );
  const known = clusters
    .flatMap(({ members }) => members)
    .some(({ id, clientUrls }) => id === memberId && clientUrls.length > 0);
  if (known) {
    const text = `member ${hexOf(memberId)} has already been bootstrapped`;
    throw new MemberError('bootstrap_failed', text);
  }
  refuseAdded(initialAdvertisePeerUrls, memberId, clusters);
}

/**
 * Catches a common mistake: a member was added to a running cluster, but is started with `--initial-cluster-state=new`.
 * etcd would then found a second cluster that can never talk to the first, and leave a data directory that must be
 * deleted.
 */
function refuseAdded(
  ownUrls: readonly string[],
  foundingId: MemberId,
  clusters: readonly RemoteCluster[],
): void {
  const own = ownUrls.toSorted().join();
  for (const { clusterId, members } of clusters) {
    // A member that was added but has never started has an empty name.
    const added = members.find(
      ({ id, name, peerUrls }) =>
        name === '' && id !== foundingId && peerUrls.toSorted().join() === own,
    );
    if (added === undefined) continue;
    throw new MemberError(
      'bootstrap_failed',
      `member ${hexOf(added.id)} with the peer URLs ${own} was added to the running cluster ${hexOf(clusterId)}, but ` +
        '--initial-cluster-state is "new": start it with --initial-cluster-state=existing',
    );
  }
}
