/** The use and the limits of the quotas by prefix, the fullest first. A cluster without quotas shows nothing. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { countText, sizeText } from '../../data/format.js';
import { firstOf } from '../../member/listed.js';
import { isAbsent } from '../../member/problems.js';
import { listQuotas } from '../../member/top.js';
import { Key } from '../../ui/code.js';
import { Card, Meter, Table } from '../../ui/controls.js';
import { mapQuery, useLimit, useQuery, useSession } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { hrefOf } from '../../ui/route.js';

const PAGE_ROWS = 20;
const REFRESH_MS = 4000;

const limitText = (limit: number, text: (value: number) => string): string =>
  limit === 0 ? 'none' : text(limit);

export function Quotas({ prefix }: { readonly prefix: Bytes }): JSX.Element | null {
  const session = useSession();
  const [limit, more] = useLimit(PAGE_ROWS, 4);
  const query = useQuery((signal) => listQuotas(session, prefix, signal), [prefix], {
    everyMs: REFRESH_MS,
  });
  const hasFailed = query.error !== undefined && !isAbsent(query.error);
  if (!hasFailed && (query.result?.value.items.length ?? 0) === 0) return null;
  return (
    <Card title="Quotas">
      <List query={mapQuery(query, (value) => firstOf(value, limit))} more={more}>
        {({ items }) => (
          <Table
            label="Quotas by prefix"
            headings={[
              'Prefix',
              'State',
              '#Size',
              '#Max size',
              '#Keys',
              '#Max keys',
              '#Max written/s',
            ]}
          >
            {items.map((row) => (
              <tr key={row.prefix}>
                <th scope="row" class="ranked">
                  <div>
                    <span>
                      <Key bytes={row.prefix} href={hrefOf('top', { prefix: row.prefix })} />
                    </span>
                    <Meter share={row.share} />
                  </div>
                </th>
                <td>{row.state}</td>
                <td class="number">{sizeText(row.usedBytes)}</td>
                <td class="number">{limitText(row.maxBytes, sizeText)}</td>
                <td class="number">{countText(row.usedKeys)}</td>
                <td class="number">{limitText(row.maxKeys, countText)}</td>
                <td class="number">{limitText(row.maxBytesPerSecond, sizeText)}</td>
              </tr>
            ))}
          </Table>
        )}
      </List>
    </Card>
  );
}
