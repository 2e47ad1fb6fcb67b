/** The view of `kvctl top`. */
import type { Order } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { isAbsent } from '../../member/problems.js';
import { Key } from '../../ui/code.js';
import { Button, Card, Checkbox, Choice, PageHeading } from '../../ui/controls.js';
import { Loaded, Notice, Problem } from '../../ui/notices.js';
import { hrefOf, type Route } from '../../ui/route.js';
import { Quotas } from './quotas.js';
import { Space } from './space.js';
import { clientName, PrefixLink, TrafficTable, useTraffic } from './traffic.js';

const PAGE_ROWS = 8;

const ORDERS = {
  Requests: 'operations',
  Reads: 'reads',
  Writes: 'writes',
  Bytes: 'bytes',
  Watchers: 'watchers',
} as const satisfies Record<string, Order>;

type OrderName = keyof typeof ORDERS;

export function Top({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const prefix = parameters.get('prefix') ?? '';
  const [byKey, setByKey] = useState(false);
  const [order, setOrder] = useState<OrderName>('Requests');
  const [limit, setLimit] = useState(PAGE_ROWS);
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
  const about =
    prefix === '' ? (
      'Who causes the load of this member, and what takes its space.'
    ) : (
      <>
        Only below <Key bytes={prefix} />. <a href={hrefOf('top')}>Show all keys</a>
      </>
    );
  return (
    <>
      <PageHeading title="Top" about={about}>
        <Checkbox isChecked={byKey} onChange={setByKey}>
          Single keys
        </Checkbox>
        <span class="muted sort-label wide-only" aria-hidden="true">
          Sort by
        </span>
        <Choice
          label="Sort by"
          options={Object.keys(ORDERS) as OrderName[]}
          value={order}
          onChange={setOrder}
        />
      </PageHeading>
      <Loaded query={traffic}>
        {({ total, prefixes, clients, sampled, restricted }) => (
          <>
            {restricted && (
              <Notice tone="info">
                Only the keys that you may read are counted, and only your own clients are named.
              </Notice>
            )}
            <Card
              title={byKey ? 'Traffic by key' : 'Traffic by prefix'}
              about={sampled ? 'estimated from a sample' : 'last 2 seconds'}
            >
              <TrafficTable
                heading={byKey ? 'Key' : 'Prefix'}
                total={total}
                rows={prefixes}
                limit={limit}
                order={ORDERS[order]}
                idOf={(row) => row.prefix}
                nameOf={(row) => <PrefixLink row={row.prefix} grouping={grouping} />}
              />
              {Math.max(prefixes.length, clients.length) > limit && (
                <div class="more">
                  <Button
                    onClick={() => {
                      setLimit(4 * limit);
                    }}
                  >
                    Show more rows
                  </Button>
                </div>
              )}
            </Card>
            <Card title="Traffic by client">
              <TrafficTable
                heading="Client"
                total={total}
                rows={clients}
                limit={limit}
                order={ORDERS[order]}
                idOf={({ host, user }) => `${host} ${user}`}
                nameOf={clientName}
              />
            </Card>
          </>
        )}
      </Loaded>
      <Quotas prefix={prefix} />
      <Space grouping={grouping} />
    </>
  );
}
