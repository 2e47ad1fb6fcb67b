/**
 * The member on a small or distant machine, which should not lead and to which applications should not connect. The mark is its own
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

/** Returns the members whose endpoints an application gets. */
export function membersForApplications({ members }: Description): readonly ListedMember[] {
  const large = members.filter((member) => !isSmall(member));
  // With one endpoint, an application would have nowhere to go when that member steps aside.
  return large.length >= 2 ? large : members;
}

export const applicationEndpointsOf = (description: Description): string =>
  membersForApplications(description)
    .map((member) => urlsOf(member).clientUrl)
    .join(',');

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
