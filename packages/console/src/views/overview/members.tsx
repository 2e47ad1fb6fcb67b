/** The table of members. */
import { printable } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { countText } from '../../data/format.js';
import type { Observation } from '../../member/observe.js';
import type { Seat } from '../../member/roster.js';
import { Card, Table } from '../../ui/controls.js';
import { Badge } from '../../ui/notices.js';

/** A member may advertise any text, so only an HTTP origin becomes a link. */
function consoleOf({ clientUrls }: Seat): string | undefined {
  const url = clientUrls.find((each) => /^https?:\/\/[\w.:[\]-]+\/?$/.test(each));
  return url && `${url.replace(/\/$/, '')}/console/`;
}

function State({ seat }: { readonly seat: Seat }): JSX.Element {
  if (seat.isSelf)
    return (
      <>
        <span class="dot ok" /> This member
      </>
    );
  if (seat.name === '')
    return (
      <>
        <span class="dot warning" /> Not started
      </>
    );
  if (seat.isConnected === undefined) return <>Unknown</>;
  return seat.isConnected ? (
    <>
      <span class="dot ok" /> Connected
    </>
  ) : (
    <>
      <span class="dot critical" /> Not connected
    </>
  );
}

export function Members({
  seats,
  observation,
}: {
  readonly seats: readonly Seat[];
  readonly observation: Observation;
}): JSX.Element {
  const { raft, members } = observation;
  const unknown = (
    <span class="muted" role="img" aria-label="unknown">
      –
    </span>
  );
  return (
    <Card title="Members" about={raft && `Term ${countText(raft.term)}`}>
      <Table label="Members" headings={['Name', 'Role', 'State', '#Lag', 'Version']}>
        {seats.map((seat) => {
          const name = <bdi>{printable(seat.name) || seat.id}</bdi>;
          const href = seat.isSelf ? undefined : consoleOf(seat);
          return (
            <tr key={seat.id}>
              <th scope="row">
                {href === undefined ? (
                  name
                ) : (
                  <a href={href} title="Open the console of this member">
                    {name}
                  </a>
                )}
                <span class="detail mono wide-only">{seat.id}</span>
              </th>
              <td>
                <Badge tone={seat.role === 'Leader' ? 'info' : 'unknown'}>{seat.role}</Badge>
              </td>
              <td class="nowrap">
                <State seat={seat} />
              </td>
              <td class="number">{seat.lag === undefined ? unknown : countText(seat.lag)}</td>
              <td>{seat.version ?? unknown}</td>
            </tr>
          );
        })}
      </Table>
      {members.failure && (
        <p class="footnote">The member list is unavailable. {members.failure.reason}</p>
      )}
      {seats.length > 1 && (
        <p class="footnote">
          Lag is in log entries, and only the leader knows that of others. A member's name leads to
          its own console, which shows its version.
        </p>
      )}
    </Card>
  );
}
