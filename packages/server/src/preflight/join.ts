/** Gathers the facts for the checks that `--join` makes before it adds this member to the cluster. */
import { systemClock } from '@kv/base';
import {
  checkFreeSpace,
  checkPeerCertificates,
  checkPeerVersions,
  checkQuota,
  resultsOf,
  type CheckResult,
} from '@kv/base/preflight';
import { DEFAULT_QUOTA_BYTES, type MemberConfig, type MemberRecord } from '@kv/member';
import type { DaemonConfig } from '../config/daemon-config.js';
import type { StoreSize } from '../join/cluster-client.js';
import { freeBytesAt, WAL_ROOM_BYTES } from './disk.js';
import { ownCertificateVerdicts } from './own-certificates.js';
import { checkPeerReleases } from './peer-releases.js';
import { surveyPeers, type Network } from './survey.js';

/** `size` is undefined if no member has reported it. */
export async function examineJoin(
  cluster: { readonly members: readonly MemberRecord[]; readonly size: StoreSize | undefined },
  config: MemberConfig,
  daemon: DaemonConfig,
  network: Network,
): Promise<readonly CheckResult[]> {
  const own = ownCertificateVerdicts(daemon, config.initialAdvertisePeerUrls, systemClock.wallMs());
  const [survey, releases] = await Promise.all([
    surveyPeers(cluster.members, own, network),
    checkPeerReleases(cluster.members, network),
  ]);
  return [
    checkPeerVersions(survey),
    ...releases,
    ...checkPeerCertificates(survey.certificates),
    ...checkRoom(cluster.size, config),
  ];
}

/** The flag and the Status RPC both write a negative number for no quota, and 0 if they do not say. */
const limitOf = (bytes: number): number | undefined =>
  bytes === 0 ? undefined : bytes < 0 ? Infinity : bytes;

function checkRoom(
  size: StoreSize | undefined,
  { dataDir, quotaBackendBytes }: MemberConfig,
): readonly CheckResult[] {
  if (size === undefined) {
    const remedy = 'compare "kvctl endpoint status" with the free space and quota of this member';
    return [resultsOf('space').notChecked("the size of the cluster's store is unknown", remedy)];
  }
  return [
    checkFreeSpace({
      place: dataDir,
      freeBytes: freeBytesAt(dataDir),
      // The same data can be much smaller on another engine, so there is no certain lower bound.
      neededBytes: 0,
      // A received snapshot lies beside the store that is made of it.
      advisedBytes: size.fileBytes + size.inUseBytes + WAL_ROOM_BYTES,
    }),
    checkQuota({
      quotaBytes: limitOf(quotaBackendBytes) ?? DEFAULT_QUOTA_BYTES,
      storeBytes: size.inUseBytes,
      clusterQuotaBytes: limitOf(size.quotaBytes),
    }),
  ];
}
