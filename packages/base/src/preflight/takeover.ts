/** The checks before the takeover of etcd's members. The daemon makes them for its own member, and the tools for all. */
import { checkPeerCertificates, type CertificateVerdict } from './certificates.js';
import { resultsOf, type CheckResult } from './result.js';
import { checkQuotaRules, checkRules, type AccessFacts } from './rules.js';
import { checkFreeSpace, type SpaceFacts } from './space.js';
import { checkPeerUrls } from './urls.js';
import { checkPeerVersions, checkWayBack, refuseNewerCluster } from './versions.js';

export interface MemberFacts {
  /** In hexadecimal. */
  readonly id: string;
  readonly label: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  /** Undefined if the member has not responded. */
  readonly version: string | undefined;
  /** Whether the member runs, but a rejected certificate has kept it from responding. */
  readonly isBarred?: boolean;
}

export interface TakeoverFacts {
  readonly members: readonly MemberFacts[];
  /** The member that is being taken over. Without it, the checks are about taking over one member after the other. */
  readonly ownId?: string;
  readonly clusterVersion?: string | undefined;
  readonly certificates: readonly CertificateVerdict[];
  readonly space: SpaceFacts;
  /** The types of the active alarms, or undefined if they are unknown. */
  readonly alarms: readonly string[] | undefined;
  /** Absent if the users are unknown. */
  readonly access?: AccessFacts | undefined;
}

export function checkTakeover(facts: TakeoverFacts): readonly CheckResult[] {
  const { members, ownId, clusterVersion } = facts;
  const taken = members.filter(({ id }) => id === (ownId ?? id));
  const others = members.filter(({ id }) => id !== ownId);
  return [
    refuseNewerCluster(clusterVersion) ??
      checkPeerVersions({ others: members.length > 1 ? others : [], clusterVersion }),
    checkWayBack([clusterVersion, ...taken.map(({ version }) => version)]),
    checkRules({ others: members.length > 1 ? others : [], access: facts.access }),
    checkQuotaRules(members.length > 1 ? others : []),
    ...checkAvailability(members, others),
    checkAlarms(facts.alarms),
    ...taken
      .filter(({ peerUrls }) => peerUrls.length > 0)
      .map((member) =>
        checkPeerUrls({
          ...member,
          listedAs: member.id,
          others: members.filter((other) => other !== member),
        }),
      ),
    ...checkPeerCertificates(facts.certificates),
    checkFreeSpace(facts.space),
  ];
}

function checkAvailability(
  members: readonly MemberFacts[],
  others: readonly MemberFacts[],
): readonly CheckResult[] {
  const results = resultsOf('availability');
  const found: CheckResult[] = [];
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  // Once the member has been stopped, it is too late for this advice.
  if (voters < 3 && others.length === members.length) {
    const cause = `the cluster has ${voters} ${voters === 1 ? 'voter' : 'voters'}, so it is unavailable while one is taken over`;
    found.push(results.warning(cause, 'plan for that pause, or add members first'));
  }
  const silent = others.filter(
    ({ version, isBarred = false }) => version === undefined && !isBarred,
  );
  if (silent.length > 0) {
    const cause = `no response came from ${silent.map(({ label }) => label).join(', ')}`;
    found.push(
      results.warning(cause, 'make sure that every member is healthy before you stop one'),
    );
  }
  return found.length > 0 ? found : [results.passed('no member is missing')];
}

function checkAlarms(alarms: readonly string[] | undefined): CheckResult {
  const results = resultsOf('alarms');
  if (alarms === undefined)
    return results.notChecked('the alarms are unknown', 'run "kvctl alarm list" at the cluster');
  if (alarms.length === 0) return results.passed('no alarm is active');
  return results.warning(
    `the alarm ${[...new Set(alarms)].join(' and ')} is active, and a takeover does not clear it`,
    'follow the advice of "kvctl doctor" about it',
  );
}

/** Programs that open etcd's database themselves, by how their data directory ends. For k3s and RKE2 that holds whatever their own `--data-dir` is. */
const DIRECTORY_USERS: readonly (readonly [ending: string, user: string])[] = [
  ['/server/db/etcd', 'k3s or RKE2, whose built-in etcd cannot open the converted store'],
  [
    '/var/etcd/data/new.etcd',
    'Gardener, whose etcd-backup-restore takes the converted store for corrupt and deletes it',
  ],
];

/** `dataDir` is absolute. `isAccepted` says that the operator has given `--assume-etcd-stopped`. */
export function checkDirectoryUsers(dataDir: string, isAccepted: boolean): readonly CheckResult[] {
  const user = DIRECTORY_USERS.find(([ending]) => dataDir.endsWith(ending))?.[1];
  if (user === undefined) return [];
  const results = resultsOf('other-programs');
  const cause = `${dataDir} seems to belong to ${user}`;
  return [
    isAccepted
      ? results.warning(cause, 'go back with "kvutl export" before that program starts again')
      : results.refused(
          cause,
          'make sure that this program never opens the directory again. --assume-etcd-stopped then overrides this refusal',
        ),
  ];
}

/**
 * For a takeover with `--force-new-cluster`. etcd's data do not show whether its last start had the flag too, so a flag that was left in
 * place looks like a recovery. `others` are the members that it would remove, and `isAccepted` says that the operator has given
 * `--strict-reconfig-check=false`.
 */
export function checkForcedTakeover(
  others: readonly Pick<MemberFacts, 'label'>[],
  isAccepted: boolean,
): readonly CheckResult[] {
  if (others.length === 0 || isAccepted) return [];
  const refusal = resultsOf('force-new-cluster').refused(
    `--force-new-cluster is set, so this member would remove ${others.map(({ label }) => label).join(', ')} from the cluster`,
    'remove --force-new-cluster. If the quorum is lost for good, keep the flag, and add --strict-reconfig-check=false for one start. ' +
      'The other members then exit as soon as they reach this one. Keep their data directories, which may hold the only copy of acknowledged writes',
  );
  return [{ ...refusal, barsEtcd: true }];
}
