/** The table of members. */
import { printable } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { countText } from '../../data/format.js';
import type { MemberState, Roster, RosterMember } from '../../member/roster.js';
import { Card, Table } from '../../ui/controls.js';
import { useCell, useSession, type Query } from '../../ui/hooks.js';
import { Badge, Loaded, type Tone } from '../../ui/notices.js';

const TONES: Readonly<Record<MemberState, Tone>> = {
  'This member': 'ok',
  Connected: 'ok',
  'Not started': 'warning',
  'No response': 'warning',
  'Not connected': 'critical',
  Unreachable: 'critical',
};

function Unknown(): JSX.Element {
  return (
    <span class="muted" role="img" aria-label="unknown">
      –
    </span>
  );
}

function MemberRow({ member }: { readonly member: RosterMember }): JSX.Element {
  const { id, role, state, lag, version, software, consoleUrl } = member;
  const isLost = useCell(useSession().link) === 'lost';
  const name = <bdi>{printable(member.name) || id}</bdi>;
  return (
    <tr>
      <th scope="row">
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
        <Badge tone={role === 'Leader' ? 'info' : 'unknown'}>{role}</Badge>
      </td>
      <td class="nowrap">
        <span class={`dot ${isLost ? 'unknown' : TONES[state]}`} /> {state}
      </td>
      <td class="number">{lag === undefined ? <Unknown /> : countText(lag)}</td>
      <td>
        {version ?? <Unknown />}
        {software !== undefined && <span class="detail">{software}</span>}
      </td>
    </tr>
  );
}

export function Members({ roster }: { readonly roster: Query<Roster> }): JSX.Element {
  return (
    <Card title="Members" about={roster.result && `Term ${countText(roster.result.value.term)}`}>
      <Loaded query={roster}>
        {({ members }) => (
          <>
            <Table label="Members" headings={['Name', 'Role', 'State', '#Lag', 'Version']}>
              {members.map((member) => (
                <MemberRow key={member.id} member={member} />
              ))}
            </Table>
            {members.length > 1 && (
              <p class="footnote">
                Lag is the number of committed log entries that a member is behind.
              </p>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}
