/** The first rows of `top`, for the overview. */
import type { JSX } from 'preact';
import { isAbsent, problemText } from '../../member/problems.js';
import { Card } from '../../ui/controls.js';
import { Loaded } from '../../ui/notices.js';
import { hrefOf } from '../../ui/route.js';
import { PrefixLink, TrafficTable, useTraffic } from '../top/traffic.js';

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
      <Loaded query={traffic}>
        {({ total, prefixes }) => (
          <TrafficTable
            heading="Prefix"
            total={total}
            rows={prefixes}
            limit={4}
            order="operations"
            idOf={(row) => row.prefix}
            nameOf={(row) => <PrefixLink row={row.prefix} grouping={GROUPING} />}
          />
        )}
      </Loaded>
    </Card>
  );
}
