/** Reduces a member's configuration to what its state machine needs. */
import type { MemberConfig } from '../../../ports/member-config.js';
import { defaultMemberConfig } from '../../../ports/member-config.js';
import { dataDirOf } from '../../../startup/data-dir.js';
import { foundingOf } from '../../../startup/founding.js';
import type { Entry, Flags } from '../member-machine/types.js';
import { digestOfToken } from '../protocol.js';

/** What the process around the member offers. Without a host, it can neither be repaired nor respond to its peers. */
export interface Abilities {
  readonly hasHost: boolean;
  readonly hasBackup: boolean;
  readonly canLogIn: boolean;
  readonly keptOriginal?: string | undefined;
}

/** Whether no other machine can reach this URL. */
const isLocal = (url: string): boolean =>
  /^unix|^https?:\/\/(localhost|127\.[\d.]+|\[::1\]):/.test(url);

/** Throws MemberError `config_mismatch` if the configuration is that of a founder, but describes no cluster. */
export function entryOf(
  config: MemberConfig,
  joinAddresses: readonly string[] | undefined,
  { hasHost, hasInitialState }: { readonly hasHost: boolean; readonly hasInitialState: boolean },
): Entry {
  const isStrict = hasHost && config.strictFounding !== false;
  const joins = joinAddresses !== undefined;
  if (joins && !(isStrict && config.initialClusterState === 'new')) {
    return { type: 'join', addresses: joinAddresses };
  }
  if (config.initialClusterState === 'existing') return { type: 'listed' };
  const { clusterId, memberId, founders } = foundingOf(config);
  const otherIds = founders.map(({ id }) => id).filter((id) => id !== memberId);
  return { type: 'found', clusterId, memberId, otherIds, isStrict, hasInitialState, joins };
}

export function flagsOf(config: MemberConfig, entry: Entry, abilities: Abilities): Flags {
  const { name, initialCluster, initialClusterToken: token } = config;
  const hasAutopilot = config.autopilot === true && abilities.hasHost;
  // `member add` prints no token, so the default says nothing about the cluster of a member that was added.
  const namesToken =
    entry.type === 'found' ||
    (entry.type === 'listed' && token !== defaultMemberConfig.initialClusterToken);
  // A founder may advertise a host name where the list has its address. The cluster knows it by the list.
  const own =
    entry.type === 'found' ? initialCluster.find((member) => member.name === name) : undefined;
  return {
    entry,
    name,
    peerUrls: own?.peerUrls ?? config.initialAdvertisePeerUrls,
    listedUrls: initialCluster.flatMap((member) => (member.name === name ? [] : member.peerUrls)),
    clusterToken: namesToken ? digestOfToken(token) : undefined,
    memberDir: dataDirOf(config.dataDir, config.walDir).memberDir,
    repairs: hasAutopilot && !config.forceNewCluster,
    hasStanding: abilities.hasHost,
    // The pause would slow down every first start on a developer's machine. There, only the guard in `lone-founder.ts` remains.
    listens: hasAutopilot || (abilities.hasHost && !config.initialAdvertisePeerUrls.every(isLocal)),
    hasBackup: abilities.hasBackup,
    canLogIn: abilities.canLogIn,
    keptOriginal: abilities.keptOriginal,
    electionTimeoutMs: config.electionTimeoutMs,
  };
}
