/** The space that each prefix and its history take. It is measured once, because that reads the key of every version. */
import { remainder, type Sizes } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { countText, sizeText } from '../../data/format.js';
import { measureSpace, type Grouping } from '../../member/top.js';
import { Button, Card, Meter, Table } from '../../ui/controls.js';
import { useQuery, useSession } from '../../ui/hooks.js';
import { Loaded } from '../../ui/notices.js';
import { PrefixLink } from './traffic.js';

const ROWS_MAX = 20;

const bytesOf = ({ bytes, historyBytes }: Sizes): number => bytes + historyBytes;

export function Space({ grouping }: { readonly grouping: Grouping }): JSX.Element {
  const session = useSession();
  const [attempt, setAttempt] = useState(0);
  const query = useQuery(
    (signal) => measureSpace(session, grouping, signal),
    [grouping.prefix, grouping.byKey, attempt],
  );
  return (
    <Card
      title="Space"
      about={
        <Button
          onClick={() => {
            setAttempt(attempt + 1);
          }}
        >
          Measure again
        </Button>
      }
    >
      <Loaded query={query}>
        {({ total, prefixes }) => {
          const rows = prefixes.slice(0, ROWS_MAX);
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
          if (bytesOf(total) === 0) return <p class="footnote">No keys.</p>;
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
      </Loaded>
    </Card>
  );
}
