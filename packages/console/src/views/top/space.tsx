/** The space that each prefix and its history take. It is measured once, because that reads the key of every version. */
import { remainder, type Sizes } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { nowMs } from '../../data/clock.js';
import { countText, secondText, sizeText } from '../../data/format.js';
import { firstOf } from '../../member/listed.js';
import { measureSpace, type Grouping } from '../../member/top.js';
import { Button, Card, Meter, Table } from '../../ui/controls.js';
import { mapQuery, useLimit, useQuery, useSession } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { PrefixLink } from './traffic.js';

const PAGE_ROWS = 20;

const bytesOf = ({ bytes, historyBytes }: Sizes): number => bytes + historyBytes;

export function Space({ grouping }: { readonly grouping: Grouping }): JSX.Element {
  const session = useSession();
  const [attempt, setAttempt] = useState(0);
  const [limit, more] = useLimit(PAGE_ROWS, 4);
  const query = useQuery(
    async (signal) => ({ timeMs: nowMs(), ...(await measureSpace(session, grouping, signal)) }),
    [grouping.prefix, grouping.byKey, attempt],
  );
  return (
    <Card
      title="Space"
      about={
        <div class="actions">
          {query.result && `Measured at ${secondText(query.result.value.timeMs)}`}
          <Button
            onClick={() => {
              setAttempt(attempt + 1);
            }}
          >
            Measure again
          </Button>
        </div>
      }
    >
      <List
        query={mapQuery(query, (value) => firstOf(value, limit))}
        empty={{ icon: 'key', title: 'No keys' }}
        more={more}
      >
        {({ total, items: rows }) => {
          const rest = remainder(total, rows);
          const line = (name: ComponentChildren, sizes: Sizes): JSX.Element => (
            <tr>
              <th scope="row" class="ranked">
                <div>
                  <span>{name}</span>
                  <Meter share={bytesOf(sizes) / bytesOf(total)} />
                </div>
              </th>
              <td class="number">{countText(sizes.keys)}</td>
              <td class="number">{sizeText(sizes.bytes)}</td>
              <td class="number">{countText(sizes.historyVersions)}</td>
              <td class="number">{sizeText(sizes.historyBytes)}</td>
            </tr>
          );
          return (
            <Table
              label="Space by prefix"
              headings={[
                grouping.byKey ? 'Key' : 'Prefix',
                '#Keys',
                '#Size',
                '#Old versions',
                '#History',
              ]}
            >
              {rows.map((row) => line(<PrefixLink row={row.prefix} grouping={grouping} />, row))}
              {rest && line(<span class="muted">Others</span>, rest)}
            </Table>
          );
        }}
      </List>
    </Card>
  );
}
