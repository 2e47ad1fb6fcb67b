/** The tables of traffic by prefix and by client. */
import {
  printable,
  remainder,
  trafficView,
  weightOf,
  type Order,
  type Rates,
  type TrafficView,
} from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { countText, rateText, sizeText } from '../../data/format.js';
import type { Gap } from '../../member/listed.js';
import { sampleTraffic, type Grouping } from '../../member/top.js';
import { Key } from '../../ui/code.js';
import { Meter, Table } from '../../ui/controls.js';
import { mapQuery, useQuery, useSession, type Query } from '../../ui/hooks.js';
import { hrefOf, keyHref, prefixHref, route } from '../../ui/route.js';

export const NO_TRAFFIC = { icon: 'top', title: 'No requests and no watchers' } as const;

export function useTraffic(
  grouping: Grouping,
  order: Order,
): Query<TrafficView & { readonly members: number; readonly gaps: readonly Gap[] }> {
  const session = useSession();
  const query = useQuery(
    (signal) => sampleTraffic(session, grouping, signal),
    [grouping.prefix, grouping.byKey],
    { everyMs: 0 },
  );
  return mapQuery(query, ({ responses, gaps }) => ({
    ...trafficView(responses, order),
    members: new Set(responses.map(({ header }) => header?.memberId)).size,
    gaps,
  }));
}

/** A row leads one folder down, and at the bottom to the keys themselves. */
export function PrefixLink({
  row,
  grouping,
}: {
  readonly row: string;
  readonly grouping: Grouping;
}): JSX.Element {
  if (row === '') return <span class="muted">(no common prefix)</span>;
  if (row === grouping.prefix) return <Key bytes={row} href={prefixHref(row)} />;
  if (grouping.byKey && !row.endsWith('/')) return <Key bytes={row} href={keyHref(row)} />;
  return (
    <Key
      bytes={row}
      href={hrefOf('top', { ...Object.fromEntries(route.value.parameters), prefix: row })}
    />
  );
}

export function clientName({ user, host }: TrafficView['clients'][number]): JSX.Element {
  return (
    <>
      {user !== '' && (
        <>
          <bdi>{printable(user)}</bdi> <span class="muted">at</span>{' '}
        </>
      )}
      <span class="mono">{printable(host)}</span>
    </>
  );
}

export function TrafficTable<Row extends Rates>(props: {
  readonly heading: string;
  readonly total: Rates;
  readonly rows: readonly Row[];
  /** The order of the rows. Each row has a bar for its share of that figure. */
  readonly order: Order;
  readonly nameOf: (row: Row) => ComponentChildren;
  readonly idOf: (row: Row) => string;
}): JSX.Element {
  const { heading, total, rows, order, nameOf, idOf } = props;
  const rest = remainder(total, rows);
  const cell = (figure: number, text: (figure: number) => string): JSX.Element => (
    <td class={figure === 0 ? 'number muted' : 'number'}>{figure === 0 ? '–' : text(figure)}</td>
  );
  const line = (id: string, name: ComponentChildren, rates: Rates): JSX.Element => (
    <tr key={id}>
      <th scope="row" class="ranked">
        <div>
          <span>{name}</span>
          <Meter share={weightOf(rates, order) / (weightOf(total, order) || 1)} />
        </div>
      </th>
      {cell(rates.reads, rateText)}
      {cell(rates.writes, rateText)}
      {cell(rates.writtenBytes, sizeText)}
      {cell(rates.readBytes + rates.eventBytes, sizeText)}
      {cell(rates.watchers, countText)}
    </tr>
  );
  return (
    <Table
      label={`Traffic by ${heading.toLowerCase()}`}
      headings={[heading, '#Reads/s', '#Writes/s', '#In/s', '#Out/s', '#Watchers']}
    >
      {rows.map((row) => line(`row ${idOf(row)}`, nameOf(row), row))}
      {rest && line('rest', <span class="muted">Others</span>, rest)}
    </Table>
  );
}
