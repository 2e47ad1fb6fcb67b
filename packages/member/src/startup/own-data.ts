/** Detects a member that was given the data directory of another member of its cluster, or that has moved to another address. */
import { hexOf, type Logger } from '@kv/base';
import { MemberError } from '../ports/errors.js';
import type { MemberId } from '../ports/ids.js';
import { defaultMemberConfig, type MemberConfig } from '../ports/member-config.js';
import type { MemberRecord } from '../ports/member-record.js';

/** The name of a member that was started without `--name`. It says nothing about which member the operator means. */
const DEFAULT_NAME = 'default';

/**
 * Throws if both the name and the peer URLs in `config` are those of another member than `ownId`, to whom the data belongs. On a copy of
 * another member's data, this process would run as a second instance of that member: the two could vote differently in one term.
 *
 * A different name alone is a rename, and different URLs alone are a move, so both remain possible.
 */
export function checkDataIsOwn(
  config: Pick<MemberConfig, 'name' | 'initialAdvertisePeerUrls' | 'dataDir'>,
  ownId: MemberId,
  members: readonly MemberRecord[],
): void {
  if (config.name === DEFAULT_NAME) return;
  const urls = config.initialAdvertisePeerUrls.toSorted().join();
  const owner = members.find(({ id }) => id === ownId);
  const meant = members.find(
    ({ name, peerUrls }) => name === config.name && peerUrls.toSorted().join() === urls,
  );
  // A replacement often has its predecessor's name, and a store that lags behind the cluster may still list both.
  if (owner === undefined || meant === undefined || owner.name === config.name) return;
  throw new MemberError(
    'config_mismatch',
    `${config.dataDir} is the data directory of another member: it belongs to ${describe(owner)}, but --name and ` +
      `--initial-advertise-peer-urls are those of ${describe(meant)}`,
    { reason: 'data_of_another_member' },
  );
}

/**
 * As in etcd, the flag is ignored once the member has data. A member with peers notices a stale URL at once, but a lone one serves as usual,
 * until a second member is added and cannot reach it.
 *
 * A snapshot that was restored for one member alone looks similar, but has the name or the URL that a restore gives by default. A new URL
 * would only hide that this member has left the cluster of `--initial-cluster`.
 */
export function warnIfMoved(
  config: Pick<MemberConfig, 'name' | 'initialAdvertisePeerUrls' | 'initialCluster'>,
  ownId: MemberId,
  members: readonly MemberRecord[],
  logger: Logger,
): void {
  const [only] = members;
  if (members.length !== 1 || only?.id !== ownId) return;
  const urls = config.initialAdvertisePeerUrls.toSorted().join();
  const listed = only.peerUrls.toSorted().join();
  const byDefault = defaultMemberConfig.initialAdvertisePeerUrls.join();
  if (urls === byDefault || urls === listed) return;
  const others = config.initialCluster
    .map(({ name }) => name)
    .filter((name) => name !== config.name);
  const isRestoredAlone = only.name !== config.name || listed === byDefault;
  if (config.initialCluster.length > 1 && isRestoredAlone) {
    logger.log(
      'warn',
      'this member is a second cluster, apart from the others of --initial-cluster',
      {
        others,
        hint: 'its data list no other member, as after a snapshot was restored for it alone, so the others never get its writes. Stop it. If they still have a quorum, move its data directory aside and have it repaired or replaced. Otherwise restore the same snapshot on every member, with its --name, --initial-cluster and --initial-advertise-peer-urls',
      },
    );
    return;
  }
  logger.log('warn', 'the member list has other peer URLs than --initial-advertise-peer-urls', {
    'peer-urls': only.peerUrls,
    hint: `if this member has moved, run "kvctl member update ${hexOf(ownId)} --peer-urls=${urls}" before you add another`,
  });
}

function describe({ id, name, peerUrls }: MemberRecord): string {
  return `${name} (${hexOf(id)}, ${peerUrls.join()})`;
}
