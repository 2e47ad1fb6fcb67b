/** Gathers the facts for the checks before a takeover: from etcd's data, this member's settings and disk, and the other members. */
import { resolve } from 'node:path';
import { hexOf, systemClock } from '@kv/base';
import {
  checkDirectoryUsers,
  checkForcedTakeover,
  checkPeerListeners,
  checkSameData,
  checkTakeover,
} from '@kv/base/preflight';
import type { CheckResult } from '@kv/base/preflight';
import type { ConvertedData, MemberConfig, StoredCluster } from '@kv/member';
import type { DaemonConfig } from '../config/daemon-config.js';
import { freeBytesAt, WAL_ROOM_BYTES } from './disk.js';
import { ownCertificateVerdicts } from './own-certificates.js';
import { checkPeerReleases } from './peer-releases.js';
import { factsOf, surveyPeers, type Network } from './survey.js';

export async function examineTakeover(
  { memberId, members, clusterVersion, alarms }: StoredCluster,
  { isAuthEnabled, restrictedUsers, compared, doubtfulIndexes, isJustRestored }: ConvertedData,
  { dataDir, walDir, forceNewCluster, strictReconfigCheck }: MemberConfig,
  daemon: DaemonConfig,
  network: Network,
): Promise<readonly CheckResult[]> {
  // A member that was stopped before it had caught up may not be in its own list yet.
  const own = members.find(({ id }) => id === memberId) ?? {
    id: memberId,
    name: '',
    isLearner: true,
    peerUrls: [],
    clientUrls: [],
  };
  const listed = members.filter((member) => member !== own);
  const [others, removed] = forceNewCluster ? [[], listed] : [listed, []];
  const dialled = others.length === 0 ? [] : own.peerUrls;
  const verdicts = ownCertificateVerdicts(daemon, dialled, systemClock.wallMs());
  const [survey, releases] = await Promise.all([
    surveyPeers(others, verdicts, network),
    checkPeerReleases(others, network),
  ]);
  const place = walDir === '' ? dataDir : walDir;
  return [
    ...checkTakeover({
      members: [factsOf(own), ...survey.others],
      ownId: hexOf(memberId),
      clusterVersion: survey.clusterVersion ?? clusterVersion,
      certificates: survey.certificates,
      alarms,
      access: { isEnabled: isAuthEnabled, restrictedUsers },
      // The converted copy is on the disk by now, so only the WAL needs more.
      space: { place, freeBytes: freeBytesAt(place), neededBytes: 0, advisedBytes: WAL_ROOM_BYTES },
    }),
    ...releases,
    ...checkForcedTakeover(
      removed.map((member) => factsOf(member)),
      !strictReconfigCheck,
    ),
    ...checkSameData({
      compared: survey.others.flatMap(({ id, label }) =>
        compared
          .filter((peer) => hexOf(peer.id) === id)
          .map(({ difference }) => ({ label, difference })),
      ),
      doubtfulIndexes,
      isJustRestored,
      isAccepted: daemon.acceptsDataDifference === true,
    }),
    ...(dialled.length === 0 ? [] : [checkPeerListeners(dialled, daemon.listenPeerUrls)]),
    ...checkDirectoryUsers(resolve(dataDir), daemon.assumeEtcdStopped === true),
  ];
}
