/**
 * Logs changes of the membership, the cluster version and the data format. Where etcd has such a message, the text is
 * etcd's, because operators search for it.
 */
import type { LogFields, Logger } from '@kv/base';
import type { Effect, MembershipChange } from '../../state/applier.js';
import type { ClusterId, MemberId } from '../../ports/ids.js';
import type { MemberRecord } from '../../ports/member-record.js';
import { releaseWith } from '../../requests/features.js';
import { shortVersion } from '../../startup/version-text.js';

const MESSAGES: Readonly<Record<MembershipChange, string>> = {
  added: 'added member',
  promoted: 'promote member',
  removed: 'removed member',
  updated: 'updated member',
};

/** The ids of this cluster and this member, which are included in the log lines. */
interface Identity {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
}

/**
 * The prefixes of the log fields in which etcd names the changed member. We also log the member as `member-id` for
 * every kind of change.
 */
const PREFIXES: Readonly<Record<MembershipChange, string>> = {
  added: 'added-peer',
  promoted: 'promoted-member',
  removed: 'removed-remote-peer',
  updated: 'updated-remote-peer',
};

function namedAsInEtcd(
  change: MembershipChange,
  id: MemberId,
  record: MemberRecord | undefined,
): LogFields {
  const prefix = PREFIXES[change];
  if (record === undefined || change === 'promoted') return { [`${prefix}-id`]: id };
  return {
    [`${prefix}-id`]: id,
    [change === 'added' ? `${prefix}-peer-urls` : `${prefix}-urls`]: record.peerUrls,
    [`${prefix}-is-learner`]: record.isLearner,
  };
}

export function logClusterVersion(
  logger: Logger,
  { clusterId, memberId }: Identity,
  { version, before }: Extract<Effect, { readonly type: 'clusterVersionSet' }>,
): void {
  const ids = { 'cluster-id': clusterId, 'local-member-id': memberId };
  if (before === undefined) {
    logger.log('info', 'set initial cluster version', {
      ...ids,
      'cluster-version': shortVersion(version),
    });
  } else {
    logger.log('info', 'updated cluster version', {
      ...ids,
      from: shortVersion(before),
      to: shortVersion(version),
    });
  }
}

/**
 * Logs a membership change, or its refusal. `record` is the changed member after the change, or undefined if it is no
 * longer a member. `used` lists the features in use, which a new member must support.
 */
export function logMembershipChange(
  logger: Logger,
  { clusterId, memberId: self }: Identity,
  { change, memberId, problem }: Extract<Effect, { readonly type: 'membershipChanged' }>,
  record: MemberRecord | undefined,
  used: readonly string[],
): void {
  if (problem !== undefined) {
    // The caller gets the refusal. Members that join together meet the limit on learners as a matter of course, and wait.
    const level = problem === 'tooManyLearners' ? 'info' : 'warn';
    logger.log(level, 'Validation on configuration change failed', {
      'local-member-id': self,
      'member-id': memberId,
      change,
      error: problem,
    });
    return;
  }
  logger.log('info', MESSAGES[change], {
    'cluster-id': clusterId,
    'local-member-id': self,
    ...namedAsInEtcd(change, memberId, record),
    'member-id': memberId,
    ...(record === undefined
      ? {}
      : { 'peer-urls': record.peerUrls, 'is-learner': record.isLearner }),
    ...(change === 'added' && used.length > 0
      ? { hint: `start it with ${releaseWith(used)}: the cluster uses ${used.join(', ')}` }
      : {}),
  });
}

/** Logs that the store's data format was raised. From then on, older releases cannot open the data directory. */
export function logDataFormat(logger: Logger, storeFormat: number, used: readonly string[]): void {
  logger.log('info', 'raised the data format of the store', {
    'data-format': storeFormat,
    features: used,
    hint: `members need ${releaseWith(used)} from now on; older ones refuse this data directory`,
  });
}
