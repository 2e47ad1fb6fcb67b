/** The first rows of `top`, for the overview. */
import type { JSX } from 'preact';
import { isAbsent, problemText } from '../../member/problems.js';
import { Card } from '../../ui/controls.js';
import { mapQuery } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { hrefOf } from '../../ui/route.js';
import { NO_TRAFFIC, PrefixLink, TrafficTable, useTraffic } from '../top/traffic.js';

const GROUPING = { prefix: '', byKey: false };

export function Busiest(): JSX.Element {
  const traffic = useTraffic(GROUPING, 'operations');
  if (isAbsent(traffic.error)) {
    return (
      <Card title="Busiest prefixes">
        <p class="card-body muted">{problemText(traffic.error)}</p>
      </Card>
    );
  }
  return (
    <Card title="Busiest prefixes" about={<a href={hrefOf('top')}>Clients and space</a>}>
      <List
        query={mapQuery(traffic, ({ total, prefixes, gaps }) => ({ total, items: prefixes, gaps }))}
        empty={NO_TRAFFIC}
        needsNoLeader
      >
        {({ total, items }) => (
          <TrafficTable
            heading="Prefix"
            total={total}
            rows={items.slice(0, 4)}
            order="operations"
            idOf={(row) => row.prefix}
            nameOf={(row) => <PrefixLink row={row.prefix} grouping={GROUPING} />}
          />
        )}
      </List>
    </Card>
  );
}
