/** Asks the operator whether peer traffic without TLS is meant to pass through `HTTP_PROXY`, which is often set for a whole machine. */
import { parseInitialCluster } from '@kv/member';
import { proxyOfPeer } from '../proxy-of-peer.js';
import type { Derived } from './derived.js';
import type { Environment } from './environment.js';
import type { Problem } from './report.js';
import type { Settings } from './settings.js';

/** A member that joins or uses discovery does not know its peers yet, but their URLs are like its own. */
function expectedPeerUrls(settings: Settings, { initialCluster }: Derived): readonly string[] {
  const own = settings.urls('initial-advertise-peer-urls').map(({ text }) => text);
  if (initialCluster === '') return own;
  const members = parseInitialCluster(initialCluster);
  const all = members.ok ? members.value.flatMap(({ peerUrls }) => peerUrls) : [];
  return all.filter((url) => !own.includes(url));
}

/** A peer that the settings do not name is reached directly, unless the flag is set. */
export function checkPeerProxy(
  settings: Settings,
  derived: Derived,
  environment: Environment,
  problems: Problem[],
): void {
  if (settings.isOn('allow-peer-proxy')) return;
  const plain = expectedPeerUrls(settings, derived).filter((url) => url.startsWith('http:'));
  for (const url of plain) {
    const proxy = proxyOfPeer(url, environment);
    if (proxy === undefined) continue;
    problems.push({
      type: 'invalid',
      error: `the peer URL ${url} has no TLS, so ${proxy} would see all keys and values`,
      fields: {
        hint: 'list the hosts of all members in NO_PROXY, or set ETCD_ALLOW_PEER_PROXY=true if this is intended',
      },
    });
    return;
  }
}
