/** The view of work queues: all of them with their counts and schedules, or one with its jobs. */
import type { JSX } from 'preact';
import { countText } from '../../data/format.js';
import { inTurns } from '../../member/in-turns.js';
import { findQueues, JOB_STATES, readQueue, type Queue } from '../../member/queues.js';
import { AddressFilter, useFilter } from '../../ui/address-filter.js';
import { Key } from '../../ui/code.js';
import { Card, PageHeading, Table } from '../../ui/controls.js';
import { useLimit, useQuery, useSession } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { Badge } from '../../ui/notices.js';
import { hrefOf, type Route } from '../../ui/route.js';
import { STATE_NAMES } from './job-table.js';
import { QueueJobs } from './jobs.js';
import { Schedules } from './schedules.js';

const EVERY_MS = 5000;

export function Queues({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const name = parameters.get('name') ?? '';
  return name === '' ? <AllQueues /> : <QueueJobs key={name} name={name} parameters={parameters} />;
}

function AllQueues(): JSX.Element {
  const session = useSession();
  const prefix = useFilter('start');
  const [effort, further] = useLimit(1, 4);
  const [pages, moreSchedules] = useLimit(1);
  const query = useQuery(
    async (signal) => {
      const { items, gaps } = await findQueues(session, prefix, effort, signal);
      return {
        items: await inTurns(items, (name) => readQueue(session, name, pages, signal)),
        gaps,
      };
    },
    [prefix, effort],
    { everyMs: effort * EVERY_MS, refreshOn: [pages] },
  );
  return (
    <>
      <PageHeading
        title="Queues"
        about="The jobs and schedules of the client library's work queues."
      >
        <AddressFilter name="start" label="Name starts with" />
      </PageHeading>
      <List
        query={query}
        more={{ ...further, label: 'Search further' }}
        empty={{
          icon: 'queue',
          title: 'No queues',
          hint: 'A queue appears here while it has a job or a schedule.',
        }}
      >
        {({ items }) => (
          <>
            <Counts queues={items} />
            <Schedules
              schedules={{
                items: items.flatMap(({ schedules }) => schedules.items),
                gaps: items.flatMap(({ schedules }) => schedules.gaps).slice(0, 1),
              }}
              more={moreSchedules}
              hasQueues
            />
          </>
        )}
      </List>
    </>
  );
}

function Counts({ queues }: { readonly queues: readonly Queue[] }): JSX.Element {
  return (
    <Card title="Jobs">
      <Table
        label="Jobs by queue"
        headings={['Queue', ...JOB_STATES.map((state) => `#${STATE_NAMES[state]}`)]}
        isStacked
      >
        {queues.map(({ name, counts }) => (
          <tr key={name}>
            <td class="whole">
              <Key bytes={name} href={hrefOf('queues', { name })} />
            </td>
            {JOB_STATES.map((state) => (
              <td key={state} class="number">
                {state === 'failed' && counts.failed > 0 ? (
                  <Badge tone="critical">{countText(counts.failed)}</Badge>
                ) : (
                  countText(counts[state])
                )}
              </td>
            ))}
          </tr>
        ))}
      </Table>
    </Card>
  );
}
