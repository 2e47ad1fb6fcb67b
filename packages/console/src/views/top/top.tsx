/** The view of `kvctl top`. */
import type { Order } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { counted } from '../../data/format.js';
import { firstOf } from '../../member/listed.js';
import { isAbsent } from '../../member/problems.js';
import { Key } from '../../ui/code.js';
import { Card, Checkbox, Choice, PageHeading } from '../../ui/controls.js';
import { mapQuery, useLimit } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { Problem } from '../../ui/notices.js';
import { hrefWith, setParameter, type Route } from '../../ui/route.js';
import { Quotas } from './quotas.js';
import { Space } from './space.js';
import { clientName, NO_TRAFFIC, PrefixLink, TrafficTable, useTraffic } from './traffic.js';

const PAGE_ROWS = 8;

const ORDERS = {
  Requests: 'operations',
  Reads: 'reads',
  Writes: 'writes',
  Bytes: 'bytes',
  Watchers: 'watchers',
} as const satisfies Record<string, Order>;

const ORDER_NAMES = Object.keys(ORDERS) as (keyof typeof ORDERS)[];

export function Top({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const prefix = parameters.get('prefix') ?? '';
  const byKey = parameters.has('keys');
  const order =
    ORDER_NAMES.find((name) => name.toLowerCase() === parameters.get('sort')) ?? 'Requests';
  const [limit, more] = useLimit(PAGE_ROWS, 4);
  const grouping = { prefix, byKey };
  const traffic = useTraffic(grouping, ORDERS[order]);
  if (isAbsent(traffic.error)) {
    return (
      <>
        <PageHeading title="Top" />
        <Problem error={traffic.error} />
      </>
    );
  }
  const shown = traffic.result?.value;
  const about =
    prefix === '' ? (
      'Who causes the load, and what takes the space.'
    ) : (
      <>
        Only below <Key bytes={prefix} />. <a href={hrefWith({ prefix: '' })}>Show all keys</a>
      </>
    );
  return (
    <>
      <PageHeading title="Top" about={about}>
        <Checkbox
          isChecked={byKey}
          onChange={(isChecked) => {
            setParameter('keys', isChecked ? '1' : '');
          }}
        >
          Single keys
        </Checkbox>
        <span class="muted sort-label wide-only" aria-hidden="true">
          Sort by
        </span>
        <Choice
          label="Sort by"
          options={ORDER_NAMES}
          value={order}
          onChange={(name) => {
            setParameter('sort', name.toLowerCase());
          }}
        />
      </PageHeading>
      <Card
        title={byKey ? 'Traffic by key' : 'Traffic by prefix'}
        about={
          shown &&
          `${counted(shown.members, 'member')}, ${shown.sampled ? 'estimated from a sample' : 'last 2 seconds'}`
        }
      >
        <List
          query={mapQuery(traffic, ({ total, prefixes, gaps }) =>
            firstOf({ total, items: prefixes, gaps }, limit),
          )}
          empty={NO_TRAFFIC}
          more={more}
          needsNoLeader
        >
          {({ total, items }) => (
            <TrafficTable
              heading={byKey ? 'Key' : 'Prefix'}
              total={total}
              rows={items}
              order={ORDERS[order]}
              idOf={(row) => row.prefix}
              nameOf={(row) => <PrefixLink row={row.prefix} grouping={grouping} />}
            />
          )}
        </List>
      </Card>
      <Card title="Traffic by client">
        <List
          query={mapQuery(traffic, ({ total, clients, gaps }) =>
            firstOf({ total, items: clients, gaps }, limit),
          )}
          empty={NO_TRAFFIC}
          more={more}
          needsNoLeader
        >
          {({ total, items }) => (
            <TrafficTable
              heading="Client"
              total={total}
              rows={items}
              order={ORDERS[order]}
              idOf={({ host, user }) => `${host} ${user}`}
              nameOf={clientName}
            />
          )}
        </List>
      </Card>
      <Quotas prefix={prefix} />
      <Space grouping={grouping} />
    </>
  );
}
