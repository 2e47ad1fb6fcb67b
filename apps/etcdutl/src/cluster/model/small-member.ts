/**
 * The member on a small or distant machine, which should not lead and which applications should use last. The mark is its own
 * `--leader-priority`, so it survives a replacement and an adoption.
 */
import { failure } from '../../utility.js';
import { urlsOf } from './addresses.js';
import { memberNamed, type Description, type ListedMember } from './description.js';

/** The folder's setting `small-member`. It is spelled like a flag, but no member gets it. */
export const SMALL_MEMBER = 'ETCD_SMALL_MEMBER';
const LEADER_PRIORITY = 'ETCD_LEADER_PRIORITY';

const MEMBERS_MIN = 3;

/** Returns the name of a setting for a message. The operator would look in vain for the variable of `small-member`. */
export const shownSetting = (variable: string): string =>
  variable === SMALL_MEMBER ? 'small-member' : variable;

const isSmall = ({ ownSettings }: ListedMember): boolean =>
  Number(ownSettings?.[LEADER_PRIORITY]) < 0;

export const smallMemberOf = ({ members }: Description): string | undefined =>
  members.find(isSmall)?.name;

const endpointsOf = (members: readonly ListedMember[]): string =>
  members.map((member) => urlsOf(member).clientUrl).join(',');

/**
 * Applications get every member, because the small one may be the only way to the leader, or the only survivor. It comes last, for the clients
 * that try their endpoints in order.
 */
export const applicationEndpointsOf = ({ members }: Description): string =>
  endpointsOf(members.toSorted((a, b) => Number(isSmall(a)) - Number(isSmall(b))));

/** Returns those of the applications' endpoints that our client uses only while no other is healthy. */
export const fallbackEndpointsOf = ({ members }: Description): string =>
  endpointsOf(members.filter(isSmall));

/** Marks the member with this name and no other, or with undefined none. */
export function withSmallMember(description: Description, name: string | undefined): Description {
  const small = name === undefined ? undefined : memberNamed(description, name);
  if (small !== undefined && description.members.length < MEMBERS_MIN)
    throw failure(`a small member needs two others, so a cluster of at least ${MEMBERS_MIN}`);
  const members = description.members.map((member) => {
    if (member !== small && !isSmall(member)) return member;
    const { [LEADER_PRIORITY]: _, ...others } = member.ownSettings ?? {};
    const own = member === small ? { ...others, [LEADER_PRIORITY]: '-1' } : others;
    return { ...member, ownSettings: Object.keys(own).length > 0 ? own : undefined };
  });
  const { [LEADER_PRIORITY]: _, ...settings } = description.settings;
  return { ...description, members, settings };
}
