/** One queue: its counts and schedules, its jobs in each state, and the search for a job by its ID. */
import type { SurveyedJob } from '@kv/client/browser-admin';
import { covers, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { counted, countText } from '../../data/format.js';
import { gapIf, type Listed } from '../../member/listed.js';
import {
  findJobs,
  findQueue,
  JOB_STATES,
  listJobs,
  type JobState,
  type Queue,
} from '../../member/queues.js';
import { AddressFilter, useFilter } from '../../ui/address-filter.js';
import { keyText } from '../../ui/code.js';
import { Card, PageHeading } from '../../ui/controls.js';
import { mapQuery, useGrants, useLimit, useQuery, useSession, type Query } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { hrefOf, prefixHref, type Route } from '../../ui/route.js';
import { useBulk } from './bulk.js';
import { JobTable, STATE_NAMES, useRowActions } from './job-table.js';
import { Schedules } from './schedules.js';

const EVERY_MS = 2000;
const PAGE_JOBS = 25;
/** The number of jobs of each state while all states are shown. */
const FIRST_JOBS = 10;
const URGENT_FIRST: readonly JobState[] = ['failed', 'active', 'retrying', 'waiting', 'delayed'];

export function QueueJobs({
  name,
  parameters,
}: {
  readonly name: Bytes;
  readonly parameters: Route['parameters'];
}): JSX.Element {
  const session = useSession();
  const [pages, more] = useLimit(1);
  const id = useFilter('id');
  const chosen = JOB_STATES.find((state) => state === parameters.get('state'));
  // A queue has no keys after its last job, but it is still the queue that the user has been watching.
  const isKnown = useRef(false);
  const query = useQuery(
    async (signal) => {
      const found = await findQueue(session, name, { pages, isKnown: isKnown.current }, signal);
      isKnown.current ||= found.items.length > 0;
      return found;
    },
    [name],
    { everyMs: EVERY_MS, refreshOn: [pages] },
  );
  const mayChange = covers(useGrants().writable, spanOfPrefix(`${name}/`));
  const bulk = useBulk(name, query.result?.value.items[0]?.counts.failed ?? 0);
  const failedActions = mayChange
    ? bulk.buttons
    : 'To retry or discard jobs, your roles must allow you to write all keys of this queue.';
  const hint =
    'A queue has no keys once all of its jobs are done. If you expected jobs, check the name.';
  const cardOf = (queue: Queue, state: JobState): JSX.Element => (
    <JobsInState
      key={`${state} ${chosen ?? ''} ${state === 'failed' ? bulk.runs : 0}`}
      queue={queue}
      state={state}
      first={chosen ? PAGE_JOBS : FIRST_JOBS}
      mayChange={mayChange}
      about={state === 'failed' && queue.counts.failed > 0 ? failedActions : undefined}
    />
  );
  return (
    <>
      <PageHeading title={`Queue ${keyText(name)}`}>
        <AddressFilter name="id" label="Find a job by its ID" />
        <a class="button" href={prefixHref(`${name}/`)}>
          Show keys
        </a>
        <a class="button" href={hrefOf('queues')}>
          All queues
        </a>
      </PageHeading>
      {bulk.status}
      <List query={query} empty={{ icon: 'queue', title: 'No jobs or schedules', hint }}>
        {({ items }) =>
          items.map((queue) => (
            <>
              <Counts queue={queue} chosen={id === '' ? chosen : undefined} />
              {id !== '' && <FoundJobs key={id} name={name} id={id} mayChange={mayChange} />}
              {id === '' &&
                URGENT_FIRST.filter((state) =>
                  chosen ? state === chosen : state === 'failed' || queue.counts[state] > 0,
                ).map((state) => cardOf(queue, state))}
              {id === '' && chosen === undefined && (
                <Schedules schedules={queue.schedules} more={more} />
              )}
            </>
          ))
        }
      </List>
    </>
  );
}

function Counts({
  queue: { name, counts },
  chosen,
}: {
  readonly queue: Queue;
  readonly chosen: JobState | undefined;
}): JSX.Element {
  return (
    <nav class="tiles job-counts" aria-label="States">
      {JOB_STATES.map((state) => (
        <a
          key={state}
          class="card tile"
          href={hrefOf('queues', state === chosen ? { name } : { name, state })}
          aria-current={state === chosen ? 'page' : undefined}
        >
          {STATE_NAMES[state]}
          <span class="figure">{countText(counts[state])}</span>
        </a>
      ))}
    </nav>
  );
}

function JobsInState(props: {
  readonly queue: Queue;
  readonly state: JobState;
  readonly first: number;
  readonly mayChange: boolean;
  readonly about: ComponentChildren;
}): JSX.Element {
  const {
    queue: { name, unrecorded },
    state,
  } = props;
  const session = useSession();
  const [limit, more] = useLimit(props.first, 4);
  const query = useQuery((signal) => listJobs(session, name, state, limit, signal), [], {
    everyMs: EVERY_MS,
    refreshOn: [limit],
  });
  const title = `${STATE_NAMES[state]} jobs`;
  const foreign = `This leaves out ${counted(unrecorded, 'key')} without the record of a failure. Such a key is an application's own, or a job that failed under a full quota.`;
  const left = gapIf(state === 'failed' && unrecorded > 0, 'unavailable', foreign);
  const listed = mapQuery(query, ({ items, gaps }) => ({ items, gaps: [...gaps, ...left] }));
  return (
    <Card title={title} about={props.about}>
      <Jobs
        name={name}
        title={title}
        state={state}
        query={listed}
        more={more}
        mayChange={props.mayChange}
      />
    </Card>
  );
}

function FoundJobs({
  name,
  id,
  mayChange,
}: {
  readonly name: Bytes;
  readonly id: Bytes;
  readonly mayChange: boolean;
}): JSX.Element {
  const session = useSession();
  const [pages, more] = useLimit(1, 4);
  const query = useQuery((signal) => findJobs(session, name, id, pages, signal), [], {
    everyMs: EVERY_MS,
    refreshOn: [pages],
  });
  return (
    <Card title="Jobs with this ID" about="A job that is done leaves no keys.">
      <Jobs
        name={name}
        title="Jobs with this ID"
        state={undefined}
        query={query}
        more={more}
        mayChange={mayChange}
      />
    </Card>
  );
}

function Jobs(props: {
  readonly name: Bytes;
  readonly title: string;
  readonly state: JobState | undefined;
  readonly query: Query<Listed<SurveyedJob>>;
  readonly more: { readonly onClick: () => void };
  readonly mayChange: boolean;
}): JSX.Element {
  const { title } = props;
  const actions = useRowActions(props.name);
  const query = mapQuery(props.query, ({ items, gaps }) => ({
    items: actions.withSettled(items),
    gaps,
  }));
  return (
    <>
      <List
        query={query}
        more={props.more}
        empty={{ icon: 'queue', title: `No ${title.charAt(0).toLowerCase()}${title.slice(1)}` }}
      >
        {({ items }) => (
          <JobTable
            label={title}
            state={props.state}
            jobs={items}
            actionsOf={props.mayChange ? actions.cellOf : undefined}
            hasLeft={(job) => actions.hasLeft(job, props.query.result?.value.items ?? [])}
          />
        )}
      </List>
      {actions.dialog}
    </>
  );
}
