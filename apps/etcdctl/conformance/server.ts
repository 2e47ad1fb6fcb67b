/** The member that kvctl's tests run against, and the states of it that they wait for. */
import { match } from 'node:assert';
import { DAEMON, etcdPath, eventually, freePort, Member, need, type SkipReason } from '@kv/harness';

/**
 * The golden files contain IDs that are computed from this URL, which is never dialled. Of all ports, this one gives the largest member ID
 * (ffff224ed586e107), so members that are added are always listed before it.
 */
const ADVERTISED_PEER_URL = 'http://127.0.0.1:62767';
const PATIENCE = { intervalMs: 20 };

/** The programs for tests that run against both servers. */
export const SERVERS: readonly { readonly binary: string; readonly skipReason?: SkipReason }[] = [
  { binary: DAEMON },
  { binary: etcdPath(), skipReason: need.etcd() },
];

/** Starts a lone member that has the same member ID and cluster ID in every run. */
export async function startWithFixedIds(program: string): Promise<Member> {
  return Member.start({
    program,
    name: 's0',
    peerUrl: ADVERTISED_PEER_URL,
    listenPeerUrl: `http://127.0.0.1:${await freePort()}`,
  });
}

/** Waits until exactly `count` watches are open, or until `isOver` is aborted. */
export function whenWatchers(member: Member, count: number, isOver?: AbortSignal): Promise<void> {
  const metric = new RegExp(`^etcd_debugging_mvcc_watcher_total ${count}$`, 'm');
  return whenPageMatches(member, '/metrics', metric, isOver);
}

export function whenLeaderless(member: Member): Promise<void> {
  return whenPageMatches(member, '/metrics', /^etcd_server_has_leader 0$/m);
}

export function whenClusterVersion(member: Member, version: string): Promise<void> {
  const field = new RegExp(`"etcdcluster":"${version.replaceAll('.', '\\.')}"`);
  return whenPageMatches(member, '/version', field);
}

/** etcd serves clients shortly before it has set its cluster version and storage version, which a downgrade and a snapshot report. */
export function whenVersionsAreSet(member: Member): Promise<void> {
  return whenPageMatches(member, '/version', /"etcdcluster":"3\.7\.0","storage":"3\.7\.0"/);
}

function whenPageMatches(
  { clientUrl }: Member,
  path: string,
  pattern: RegExp,
  isOver?: AbortSignal,
): Promise<void> {
  return eventually(async () => {
    const page = await (await fetch(clientUrl + path)).text();
    if (isOver?.aborted !== true) match(page, pattern);
  }, PATIENCE);
}
