/**
 * The checks before a promotion. The follower enforces them, and lists them in its status for `kvctl promote`, `trial` and `doctor`. They use
 * only what the follower already knows, so a lost source cannot delay them.
 */
import { hexOf, humanBytes } from '@kv/base';
import {
  checkFreeSpace,
  checkPeerUrls,
  isLocalUrl,
  resultsOf,
  type CheckResult,
} from '@kv/base/preflight';
import type { FollowSourceMember } from '@kv/proto/follow';
import type { MemberContext } from '../../context/context.js';
import type { DriverStatus } from '../../context/follower-link.js';
import { defaultMemberConfig } from '../../ports/member-config.js';

const NEARLY_FULL = 0.8;

/** `bump` is 0 for a planned promotion. For a promoted member, this returns the checks whose remedies still apply. */
export function promotionChecks(context: MemberContext, bump: number): readonly CheckResult[] {
  const { state, follower, storage } = context;
  const status = follower.driver?.status() ?? {};
  const peerUrls = state.membership.find(storage.identity.memberId)?.peerUrls ?? [];
  const lasting = [
    ...checkAccess(context),
    checkUrls(context, peerUrls, status),
    ...(follower.hostChecks?.(peerUrls) ?? []),
    checkQuota(context),
    checkCompaction(context),
  ];
  if (!state.following.isOn) return lasting;
  return [
    ...lasting,
    ...checkSource(follower.driver?.lastSeenMembers ?? [], status),
    ...checkChain(follower.driver?.upstream),
    checkUsers(context, status),
    bump === 0 ? checkSnapshotSpace(context, status) : checkBump(context, status, bump),
  ];
}

/** A promotion does not open a copy, so the source's clients may be refused when they are pointed at it. */
function* checkAccess({ state, follower }: MemberContext): Iterable<CheckResult> {
  if (state.following.record?.isLocked === true && state.auth.isEnabled) {
    yield resultsOf('login').warning(
      "the source has refused the follower's credentials, so the promoted member may accept passwords that were changed since",
      'once the member is promoted, repeat the recent changes of users, such as "kvctl user passwd root"',
    );
  }
  if (follower.isOpen) return;
  if (state.following.record?.isLocked === true && !state.auth.isEnabled) {
    const owner = follower.ownerUrl ?? 'unix://DATA_DIR/member/owner/socket';
    yield resultsOf('login').warning(
      "the source's users have not been copied, and without users the promoted member refuses every client",
      `once the member is promoted, run "kvctl user add root", "kvctl user grant-role root root" and "kvctl auth enable" with --endpoints=${owner}, and add the other users. To admit everybody instead, restart it with --follow-open-access`,
    );
  }
  if (follower.isRestricted && follower.verifiesCertificates !== true) {
    yield resultsOf('access').warning(
      'the promoted member counts as a copy of a protected cluster, so it refuses the clients and new members of other users and machines unless it can verify their certificates',
      'restart it with https URLs, its own certificates, --trusted-ca-file and --peer-trusted-ca-file, and announce a changed peer URL with "kvctl member update". To admit everybody instead, restart it with --follow-open-access',
    );
  }
}

function checkUrls(
  { config, state, storage }: MemberContext,
  peerUrls: readonly string[],
  { endpoints = [] }: DriverStatus,
): CheckResult {
  const { memberId } = storage.identity;
  const others = state.membership.members().filter(({ id }) => id !== memberId);
  const wanted = config.initialAdvertisePeerUrls;
  const listedAs = hexOf(memberId);
  // The flag's default, or a local URL beside a listed one in the network, is left over from before a `member update`.
  const isLeftOver =
    wanted.join() === defaultMemberConfig.initialAdvertisePeerUrls.join() ||
    (wanted.every(isLocalUrl) && !peerUrls.every(isLocalUrl));
  if (!isLeftOver && !wanted.some((url) => peerUrls.includes(url))) {
    return resultsOf('peer-urls').warning(
      `new members will connect to ${peerUrls.join()}, because --initial-advertise-peer-urls counts only at the first start`,
      `once the member is promoted, run "kvctl member update ${listedAs} --peer-urls=${wanted.join()}"`,
    );
  }
  const result = checkPeerUrls({
    peerUrls,
    // A cluster that replaces one in the network will hardly stay on one machine.
    clientUrls: [...config.advertiseClientUrls, ...endpoints],
    others: others.map((each) => ({ label: each.name, peerUrls: each.peerUrls })),
    listedAs,
  });
  return result.remedy === undefined
    ? result
    : { ...result, remedy: `once the member is promoted, ${result.remedy}` };
}

function checkQuota({ quota: { sizeBytes, limitBytes } }: MemberContext): CheckResult {
  const results = resultsOf('quota');
  if (sizeBytes < NEARLY_FULL * limitBytes) return results.passed('the store has room for writes');
  return results.warning(
    `the store takes ${humanBytes(sizeBytes)} of its quota of ${humanBytes(limitBytes)}, so writes may soon be refused`,
    'restart the member with a higher --quota-backend-bytes',
  );
}

function checkCompaction({ config }: MemberContext): CheckResult {
  const results = resultsOf('compaction');
  if (config.autoCompaction.mode !== 'off' || config.keepHistory !== true)
    return results.passed('the promoted member compacts its history');
  return results.warning(
    'the promoted member does not compact its history',
    'set --auto-compaction-retention, unless the clients compact, as Kubernetes does',
  );
}

function* checkSource(
  sourceMembers: readonly FollowSourceMember[],
  { endpoints = [] }: DriverStatus,
): Iterable<CheckResult> {
  const members = resultsOf('source-members');
  if (sourceMembers.length === 0) {
    yield members.notChecked(
      "the source's members and versions are unknown, because this process has not reached it",
      'make sure yourself that every member is stopped, and any cluster that the source follows',
    );
    return;
  }
  const unlisted = sourceMembers
    .filter(
      ({ endpoint, clientUrls }) =>
        endpoint === '' && !clientUrls.some((url) => endpoints.includes(url)),
    )
    .map(({ id, name }) => name || hexOf(id));
  yield unlisted.length === 0
    ? members.passed('--follow leads to every member of the source')
    : members.warning(
        `no address of --follow is known to lead to ${unlisted.join(', ')}, and a member that the follower cannot reach counts as stopped`,
        'list every member in --follow, or make sure yourself that all are stopped',
      );
  const older = sourceMembers.find(({ version }) => /^3\.[56]\./.test(version));
  if (older === undefined) return;
  yield resultsOf('versions').warning(
    `the source runs etcd ${older.version}, but the promoted cluster has version 3.7`,
    'grow it with members of this store, and expect the way back to lead to etcd 3.7',
  );
}

/** The source may have been promoted since it was seen, so only a planned promotion, which asks it again, refuses a chain. */
function* checkChain(upstream: readonly string[] | undefined): Iterable<CheckResult> {
  if (upstream === undefined) return;
  yield resultsOf('chain').warning(
    `the source is itself a follower, of ${upstream.join()}, and that cluster would go on accepting writes`,
    'promote the source instead, or use --source-lost only if both are lost',
  );
}

function checkUsers({ follower }: MemberContext, { state }: DriverStatus): CheckResult {
  const results = resultsOf('users');
  const remedy =
    'a planned promotion copies them. After one with --source-lost, repeat the recent changes, because revoked access works again';
  if (follower.driver?.areUsersStale === true)
    return results.warning(
      "the source's users or roles have changed since they were copied",
      remedy,
    );
  return state === 'following'
    ? results.passed("the users and roles equalled the source's at the last check")
    : results.notChecked("the source's users and roles cannot be compared now", remedy);
}

/** A snapshot may be much smaller than its store, and one that does not fit only fails its step. So this never refuses. */
function checkSnapshotSpace(
  { config, ports }: MemberContext,
  { sourceMembers = [] }: DriverStatus,
): CheckResult {
  const advisedBytes = Math.max(0, ...sourceMembers.map(({ dbSize }) => Number(dbSize)));
  if (advisedBytes === 0) {
    return resultsOf('space').notChecked(
      "the size of the source's snapshot is unknown",
      'keep room for one in the data directory, unless the source is lost',
    );
  }
  let freeBytes: number | undefined;
  try {
    freeBytes = ports.fileSystem.freeBytes?.(config.dataDir);
  } catch {
    // The result says that the space is unknown.
  }
  return checkFreeSpace({ place: 'the data directory', freeBytes, neededBytes: 0, advisedBytes });
}

function checkBump(
  { state }: MemberContext,
  { sourceRevision = 0n }: DriverStatus,
  bump: number,
): CheckResult {
  const results = resultsOf('revisions');
  const missing = Number(sourceRevision) - state.store.revision;
  // A watch resumes at the revision after the last one that it has seen, and fails only if that lies below the compacted revision.
  if (missing <= 0 || bump >= missing + 2)
    return results.passed('the bump passes every revision that the source has reported');
  return results.refused(
    `the source has reported revision ${sourceRevision}, so watchers would miss changes after a bump of ${bump}`,
    `use a --bump-revision well above ${missing + 1}`,
  );
}
