/**
 * Finds the peers whose release is too old to share a cluster with this one. Only a start asks: a running member never evicts a peer,
 * because that could cost the quorum.
 */
import { fieldsOf, parseJson } from '@kv/base';
import { OLDEST_RELEASE } from '@kv/base/build';
import { resultsOf, type CheckResult } from '@kv/base/preflight';
import type { ClusterId, LookupAnswer } from '@kv/member';
import { isOfTooOldRelease, HEADER_RELEASE } from '../peers/headers.js';
import type { Network } from './survey.js';

/** A peer that is cut off delays each start by this time. */
const ASK_MS_MAX = 1000;

/** No stream has this name. A peer sends the headers of a stream's response with its refusal, and etcd logs it only at the level debug. */
const UNKNOWN_STREAM = '/raft/stream/release';

export interface TooOldPeer {
  readonly url: string;
  readonly clusterId: ClusterId;
  /** The peer URLs of all members that it knows. */
  readonly listedUrls: readonly string[];
}

/** Never rejects. The result leaves out etcd, and every peer that does not respond or is itself still starting. */
export async function findTooOld(urls: readonly string[], network: Network): Promise<TooOldPeer[]> {
  const found = await Promise.all(urls.map((url) => ask(url, network).catch(() => undefined)));
  return found.filter((peer) => peer !== undefined);
}

async function ask(url: string, network: Network): Promise<TooOldPeer | undefined> {
  const members = await network.get(`${url}/members`, ASK_MS_MAX);
  if (members.status !== 200 || members.clusterId === '') return undefined;
  const clusterId = BigInt(`0x${members.clusterId}`) as ClusterId;
  // A peer that announces no release shows its headers only to a request with its own cluster ID.
  const { headers = {} } =
    members.headers?.[HEADER_RELEASE] === undefined
      ? await network.get(url + UNKNOWN_STREAM, ASK_MS_MAX, { clusterId, body: new Uint8Array() })
      : members;
  return isOfTooOldRelease(headers) ? { url, clusterId, listedUrls: urlsIn(members) } : undefined;
}

function urlsIn({ body }: LookupAnswer): string[] {
  const members = [parseJson(body.toString('utf8'))].flat();
  return members.flatMap((member) => [fieldsOf(member)['peerURLs']].flat().map(String));
}

/** Returns the refusal for these peers, or nothing if there are none. */
export function refuseTooOld(peers: readonly TooOldPeer[]): CheckResult[] {
  if (peers.length === 0) return [];
  const urls = peers.map(({ url }) => url).join(', ');
  return [
    resultsOf('releases').refused(
      `this release cannot share a cluster with releases before ${OLDEST_RELEASE}, and one of those runs at ${urls}`,
      `first upgrade every member to release ${OLDEST_RELEASE}, one at a time, and then to this one. The data of this member are unchanged`,
    ),
  ];
}

/** The check of a member that is about to join these members, or to take over an etcd beside them. */
export async function checkPeerReleases(
  others: readonly { readonly peerUrls: readonly string[] }[],
  network: Network,
): Promise<CheckResult[]> {
  const urls = others.flatMap(({ peerUrls }) => peerUrls);
  return refuseTooOld(await findTooOld(urls, network));
}
