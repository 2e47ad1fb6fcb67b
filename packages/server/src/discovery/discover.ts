/**
 * Cluster discovery: finds the initial members by DNS SRV records or through a discovery service. It runs once, before
 * a new member founds or joins a cluster.
 */
import type { Clock, Logger } from '@kv/base';
import { MemberError, foundingMemberId, initialClusterText } from '@kv/member';
import type { MemberConfig, StartProgress } from '@kv/member';
import type { TlsSettings } from '../tls/tls-settings.js';
import type { TokenDiscovery } from './discovery-client.js';
import { discoverBySrv, type Resolver, type SrvDiscovery } from './srv-discovery.js';
import { discoverByToken } from './token-discovery.js';

export type Discovery =
  /** No discovery: `--initial-cluster` lists the members. */
  | { readonly type: 'none' }
  | ({ readonly type: 'srv' } & SrvDiscovery)
  | ({ readonly type: 'token' } & TokenDiscovery);

/**
 * Returns the name for which the certificates of peers must be valid, or undefined to check each against the host in
 * its URL, as usual.
 *
 * The name is the discovery domain if SRV records returned https URLs and the operator has configured no trusted CA.
 * Otherwise anyone who can forge the records could name any host that has a publicly trusted certificate (etcd v3.7.1
 * server/embed/config.go `PeerURLsMapAndToken`).
 */
export function expectedServerName(
  discovery: Discovery,
  { initialCluster }: Pick<MemberConfig, 'initialCluster'>,
  { trustedCaFile }: Pick<TlsSettings, 'trustedCaFile'>,
): string | undefined {
  if (discovery.type !== 'srv' || trustedCaFile !== '') return undefined;
  const urls = initialCluster.flatMap(({ peerUrls }) => peerUrls);
  return urls.some((url) => url.startsWith('https:')) ? discovery.domain : undefined;
}

export interface DiscoverPorts {
  readonly resolver: Resolver;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Receives each reason for waiting. */
  readonly report?: (progress: StartProgress) => void;
}

/**
 * Returns the configuration with the discovered initial cluster filled in. Throws a `MemberError` with the code
 * `bootstrap_failed`, `discovery_failed` or `discovery_denied`.
 */
export async function discover(
  config: MemberConfig,
  discovery: Discovery,
  ports: DiscoverPorts,
): Promise<MemberConfig> {
  switch (discovery.type) {
    case 'none':
      return config;
    case 'srv': {
      const initialCluster = await discoverBySrv(discovery, config, ports.resolver, ports.logger);
      return { ...config, initialCluster };
    }
    case 'token':
      return withToken(config, discovery, ports);
  }
}

async function withToken(
  config: MemberConfig,
  discovery: TokenDiscovery,
  ports: DiscoverPorts,
): Promise<MemberConfig> {
  if (config.initialClusterState === 'existing') {
    throw new MemberError(
      'bootstrap_failed',
      'discovery URL should not be set when joining existing initial cluster',
    );
  }
  const { token } = discovery;
  const { name, initialAdvertisePeerUrls: urls } = config;
  const self = { id: foundingMemberId(urls, token), text: initialClusterText(name, urls) };
  // Import the client lazily, because most members never load the client side of gRPC.
  const { DiscoveryClient } = await import('./discovery-client.js');
  const service = new DiscoveryClient(discovery, ports.clock);
  try {
    const initialCluster = await discoverByToken(token, self, { ...ports, service });
    return { ...config, initialCluster, initialClusterToken: token };
  } finally {
    service.close();
  }
}
