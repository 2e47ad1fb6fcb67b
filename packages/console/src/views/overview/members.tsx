/** The table of members. */
import { OUTRANKED_MS_MAX, printable } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { countText } from '../../data/format.js';
import { readAddresses, type Addresses } from '../../member/addresses.js';
import type { MemberState, Roster, RosterMember } from '../../member/roster.js';
import { Card, Table } from '../../ui/controls.js';
import { useCell, useQuery, useSession, type Query } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { Badge } from '../../ui/notices.js';
import type { Tone } from '../../ui/toast.js';

const ADDRESSES_EVERY_MS = 60_000;

const TONES: Readonly<Record<MemberState, Tone>> = {
  'This member': 'ok',
  Connected: 'ok',
  'Not started': 'warning',
  'No response': 'warning',
  'Not connected': 'critical',
  Unreachable: 'critical',
  'Not asked': 'unknown',
};

const hasLedTooLong = ({ outrankedMs }: RosterMember): boolean => outrankedMs >= OUTRANKED_MS_MAX;

function Unknown(): JSX.Element {
  return (
    <span class="muted" role="img" aria-label="unknown">
      –
    </span>
  );
}

function MemberRow(props: {
  readonly member: RosterMember;
  readonly addresses: Addresses | undefined;
  readonly showsPriority: boolean;
}): JSX.Element {
  const { member, addresses, showsPriority } = props;
  const { id, role, state, lag, version, software, consoleUrl } = member;
  const isLost = useCell(useSession().link) === 'lost';
  const isOverdue = hasLedTooLong(member);
  const name = <bdi>{printable(member.name) || id}</bdi>;
  return (
    <tr>
      <th scope="row" class="whole">
        {consoleUrl === undefined ? (
          name
        ) : (
          <a href={consoleUrl} title="Open the console of this member">
            {name}
          </a>
        )}
        {member.name !== '' && <span class="detail mono wide-only">{id}</span>}
      </th>
      <td>
        <Badge tone={isOverdue ? 'warning' : role === 'Leader' ? 'info' : 'unknown'}>{role}</Badge>
        {showsPriority && <span class="detail nowrap">Priority {member.priority}</span>}
      </td>
      <td class="nowrap">
        <span class={`dot ${isLost ? 'unknown' : TONES[state]}`} /> {state}
      </td>
      <td class="number">{lag === undefined ? <Unknown /> : countText(lag)}</td>
      <td>
        {version ?? <Unknown />}
        {software !== undefined && <span class="detail">{software}</span>}
      </td>
      <td class="addresses whole">
        {addresses === undefined && <Unknown />}
        {addresses?.clientURLs.map((url) => (
          <bdi>{printable(url)}</bdi>
        ))}
        {addresses?.peerURLs.map((url) => (
          <span class="detail">
            Peers: <bdi>{printable(url)}</bdi>
          </span>
        ))}
      </td>
    </tr>
  );
}

export function Members({ roster }: { readonly roster: Query<Roster> }): JSX.Element {
  const session = useSession();
  // A learner refuses this request, and the table then has dashes.
  const { result: addresses } = useQuery((signal) => readAddresses(session, signal), [], {
    everyMs: ADDRESSES_EVERY_MS,
    refreshOn: [roster.result?.value.items.map(({ id, name }) => id + name).join()],
  });
  return (
    <Card title="Members" about={roster.result && `Term ${countText(roster.result.value.term)}`}>
      <List query={roster} needsNoLeader>
        {({ items: members }) => (
          <>
            <Table
              label="Members"
              headings={['Name', 'Role', 'State', '#Lag', 'Version', 'Addresses']}
              isStacked
            >
              {members.map((member) => (
                <MemberRow
                  key={member.id}
                  member={member}
                  addresses={addresses?.value.get(member.id)}
                  showsPriority={members.some(({ priority }) => priority !== 0)}
                />
              ))}
            </Table>
            {members.filter(hasLedTooLong).map(({ name, outrankedMs }) => (
              <p class="footnote" role="status">
                <bdi>{printable(name)}</bdi> has led for {Math.floor(outrankedMs / 60_000)} minutes,
                although another voter has a higher priority.
              </p>
            ))}
            {members.length > 1 && (
              <p class="footnote">
                Lag is the number of committed log entries that a member is behind.
              </p>
            )}
          </>
        )}
      </List>
    </Card>
  );
}
