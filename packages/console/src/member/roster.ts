/** Reads the role, state, lag and version of each member. The serving member asks the others, because the page may not. */
import {
  MemberStatus_Kind as Kind,
  membersService,
  type MembersStatusResponse,
  type MemberStatus,
} from '@kv/proto/members';
import { surveyOf } from './etcd-roster.js';
import { gapIf, type Listed } from './listed.js';
import { isAbsent } from './problems.js';
import type { Session } from './session.js';

export type MemberState =
  | 'This member'
  | 'Connected'
  | 'Not started'
  | 'Not connected'
  | 'No response'
  | 'Unreachable'
  | 'Not asked';

export interface RosterMember {
  readonly id: string;
  readonly name: string;
  /** A voter has no known role while the serving member knows no leader. */
  readonly role: 'Leader' | 'Follower' | 'Voter' | 'Learner';
  readonly state: MemberState;
  /** In log entries. */
  readonly lag: number | undefined;
  /** Its leader priority. It is 0 by default, and for etcd. */
  readonly priority: number;
  /** For how long it has led although another voter has a higher priority, or 0. */
  readonly outrankedMs: number;
  readonly version: string | undefined;
  /** Set if the member runs something other than a current release. */
  readonly software: string | undefined;
  /** Set for another member that can have a console. */
  readonly consoleUrl: string | undefined;
}

const SOFTWARE: Readonly<Partial<Record<Kind, string>>> = {
  [Kind.ETCD]: 'etcd',
  [Kind.OTHER]: 'etcd',
};

function stateOf({ name, kind, connected }: MemberStatus): MemberState {
  if (kind !== Kind.UNKNOWN) return connected ? 'Connected' : 'Not connected';
  if (name === '') return 'Not started';
  return connected ? 'No response' : 'Unreachable';
}

/** A member may advertise any text, so only an HTTP origin becomes a link. */
function consoleUrlOf({ kind, clientUrls }: MemberStatus): string | undefined {
  const url = clientUrls.find((each) => /^https?:\/\/[\w.:[\]-]+\/?$/.test(each));
  return kind === Kind.KV ? url?.replace(/\/?$/, '/console/') : undefined;
}

export function rosterOf(response: MembersStatusResponse): RosterMember[] {
  const { header, leader, members, priorities } = response;
  const otherVoter = leader === 0n ? 'Voter' : 'Follower';
  return members
    .map((member): RosterMember => {
      const { id, name, isLearner, lag, version, kind } = member;
      const isSelf = id === header?.memberId;
      return {
        id: id.toString(16),
        name,
        role: isLearner ? 'Learner' : id === leader ? 'Leader' : otherVoter,
        state: isSelf ? 'This member' : stateOf(member),
        lag: lag < 0n ? undefined : Number(lag),
        priority: priorities?.members.find((each) => each.id === id)?.priority ?? 0,
        outrankedMs: id === leader ? 1000 * (priorities?.outrankedSeconds ?? 0) : 0,
        version: version || undefined,
        software: SOFTWARE[kind],
        consoleUrl: isSelf ? undefined : consoleUrlOf(member),
      };
    })
    .sort((a, b) => a.name.localeCompare(b.name, undefined, { numeric: true }));
}

export interface Roster extends Listed<RosterMember> {
  readonly term: bigint;
}

export async function readRoster(session: Session, signal: AbortSignal): Promise<Roster> {
  const kvctl = session.kvctl.value;
  const { response, unasked } = await session.client.raw
    .call(membersService.membersStatus, {}, { signal })
    .then(
      (own) => ({ response: own, unasked: undefined }),
      (error: unknown) => {
        if (kvctl === undefined || !isAbsent(error)) throw error;
        return surveyOf(session, kvctl, signal);
      },
    );
  const members = rosterOf(response).map((member): RosterMember => ({
    ...member,
    // A user who needs kvctl cannot open the members' own consoles.
    ...(kvctl && { consoleUrl: undefined }),
    // A status does not say which program sent it.
    ...(unasked && { software: undefined }),
    ...(unasked?.has(member.id) === true &&
      member.state !== 'This member' && { state: 'Not asked' }),
  }));
  const isPartial = members.some(({ state }) => state === 'Not asked');
  const gaps = gapIf(isPartial, 'someMembers', 'kvctl asks only the members among its endpoints.');
  return { term: response.header?.raftTerm ?? 0n, items: members, gaps };
}

export const isWell = ({ state }: RosterMember): boolean =>
  state === 'This member' || state === 'Connected' || state === 'Not asked';
