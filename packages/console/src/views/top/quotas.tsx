/** The use and the limits of the quotas by prefix, the fullest first. A cluster without quotas shows nothing. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { countText, sizeText } from '../../data/format.js';
import { listQuotas } from '../../member/top.js';
import { Key } from '../../ui/code.js';
import { Button, Card, Meter, Table } from '../../ui/controls.js';
import { useQuery, useSession } from '../../ui/hooks.js';
import { hrefOf } from '../../ui/route.js';

const PAGE_ROWS = 20;
const REFRESH_MS = 4000;

const limitText = (limit: number, text: (value: number) => string): string =>
  limit === 0 ? 'none' : text(limit);

export function Quotas({ prefix }: { readonly prefix: Bytes }): JSX.Element | null {
  const session = useSession();
  const [limit, setLimit] = useState(PAGE_ROWS);
  const { result } = useQuery((signal) => listQuotas(session, prefix, signal), [prefix], {
    everyMs: REFRESH_MS,
  });
  const rows = result?.value ?? [];
  if (rows.length === 0) return null;
  return (
    <Card title="Quotas">
      <Table
        label="Quotas by prefix"
        headings={['Prefix', 'State', '#Size', '#Max size', '#Keys', '#Max keys', '#Max written/s']}
      >
        {rows.slice(0, limit).map((row) => (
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
      {rows.length > limit && (
        <div class="more">
          <Button
            onClick={() => {
              setLimit(4 * limit);
            }}
          >
            Show more quotas
          </Button>
        </div>
      )}
    </Card>
  );
}
