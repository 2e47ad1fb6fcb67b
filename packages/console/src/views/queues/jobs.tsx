/** One queue: its counts and schedules, who holds the running jobs, and why the failed ones failed. */
import { covers, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped } from '../../data/bytes.js';
import { countText, leaseText, timeText } from '../../data/format.js';
import { previewOf } from '../../data/value.js';
import {
  discardJob,
  readFailed,
  readQueue,
  readRunning,
  retryJob,
  settleAll,
  type FailedJob,
  type Queue,
  type RunningJob,
} from '../../member/queues.js';
import { Key, keyText } from '../../ui/code.js';
import { Button, Card, PageHeading, Table } from '../../ui/controls.js';
import { Confirm } from '../../ui/dialog.js';
import { useAction, useGrants, useQuery, useSession } from '../../ui/hooks.js';
import { Loaded, Problem, toast } from '../../ui/notices.js';
import { hrefOf, prefixHref } from '../../ui/route.js';
import { Schedules } from './schedules.js';

const EVERY_MS = 2000;
const PAGE_JOBS = 25;

export function QueueJobs({ name }: { readonly name: Bytes }): JSX.Element {
  const session = useSession();
  const [wanted, setWanted] = useState(PAGE_JOBS);
  const query = useQuery(
    async (signal) => ({
      queue: await readQueue(session, name, signal),
      running: await readRunning(session, name, wanted, signal),
      failed: await readFailed(session, name, wanted, signal),
    }),
    [name],
    { everyMs: EVERY_MS, refreshOn: [wanted] },
  );
  const more = (shown: number, count: number): JSX.Element | false =>
    shown === wanted &&
    count > shown && (
      <p class="footnote">
        The first {countText(shown)} by priority and ID are shown.{' '}
        <button
          type="button"
          class="link-button"
          onClick={() => {
            setWanted(wanted + PAGE_JOBS);
          }}
        >
          Show more
        </button>
      </p>
    );
  return (
    <>
      <PageHeading title={`Queue ${keyText(name)}`}>
        <a class="button" href={prefixHref(`${name}/`)}>
          Show keys
        </a>
        <a class="button" href={hrefOf('queues')}>
          All queues
        </a>
      </PageHeading>
      <Loaded query={query}>
        {({ queue, running, failed }) => (
          <>
            <Counts queue={queue} />
            <Schedules schedules={queue.schedules} />
            {failed.length > 0 && (
              <Card
                title="Failed jobs"
                about="They have used up their attempts, or their handler has given up."
              >
                <Failed name={name} jobs={failed} />
                {more(failed.length, queue.counts.failed)}
              </Card>
            )}
            {running.length > 0 && (
              <Card title="Running jobs">
                <Running jobs={running} />
                {more(running.length, queue.counts.running)}
              </Card>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function Counts({ queue: { counts } }: { readonly queue: Queue }): JSX.Element {
  return (
    <dl class="tiles job-counts">
      {Object.entries(counts).map(([state, count]) => (
        <div key={state} class="card tile">
          <dt>{state}</dt>
          <dd class="figure">{countText(count)}</dd>
        </div>
      ))}
    </dl>
  );
}

function Running({ jobs }: { readonly jobs: readonly RunningJob[] }): JSX.Element {
  return (
    <Table label="Running jobs" headings={['Job', 'Holder', 'Lease', '#Attempt']}>
      {jobs.map(({ id, priority, attempt, holder, lease }) => (
        <tr key={`${priority}/${id}`}>
          <td>
            <Key bytes={id} />
          </td>
          <td>
            {holder === undefined ? (
              <span class="muted">Not named</span>
            ) : (
              <bdi class="key">{previewOf(holder)}</bdi>
            )}
          </td>
          <td>
            <a class="mono" href={hrefOf('leases', { id: leaseText(lease) })}>
              {leaseText(lease)}
            </a>
          </td>
          <td class="number">{attempt}</td>
        </tr>
      ))}
    </Table>
  );
}

function Failed({
  name,
  jobs,
}: {
  readonly name: Bytes;
  readonly jobs: readonly FailedJob[];
}): JSX.Element {
  const session = useSession();
  const { writable } = useGrants();
  const { isBusy, error, run } = useAction();
  const [doomed, setDoomed] = useState<FailedJob>();
  const [bulk, setBulk] = useState<'Retry' | 'Discard'>();
  const mayChange = ({ reason }: FailedJob): boolean =>
    reason !== undefined && covers(writable, spanOfPrefix(`${name}/`));
  const retry = async (job: FailedJob): Promise<void> => {
    await retryJob(session, name, job);
    toast('The job is back in the queue.');
  };
  return (
    <>
      <Problem error={error} />
      <Table label="Failed jobs" headings={['Job and value', 'Reason', 'Failed at', '#Actions']}>
        {jobs.map((job) => (
          <tr key={`${job.listed.revision}/${job.listed.priority}/${job.id}`}>
            <td class="job">
              <Key bytes={job.id} />
              <bdi class="detail key">{previewOf(job.value)}</bdi>
            </td>
            <td class="reason">
              {job.reason === undefined ? (
                <span class="muted">Not recorded</span>
              ) : (
                <bdi>{escaped(job.reason.replace(/[\t\n\r ]+/g, ' '))}</bdi>
              )}
            </td>
            <td class="nowrap">
              {job.failedMs !== undefined && timeText(job.failedMs - (job.failedMs % 1000))}
            </td>
            <td>
              {mayChange(job) && (
                <div class="actions end job-actions">
                  <Button
                    label={`Retry ${keyText(job.id)}`}
                    isDisabled={isBusy}
                    onClick={() => {
                      run(() => retry(job));
                    }}
                  >
                    Retry
                  </Button>
                  <Button
                    label={`Discard ${keyText(job.id)}`}
                    onClick={() => {
                      setDoomed(job);
                    }}
                  >
                    Discard
                  </Button>
                </div>
              )}
            </td>
          </tr>
        ))}
      </Table>
      {jobs.filter(mayChange).length > 1 && (
        <div class="actions end">
          {(['Retry', 'Discard'] as const).map((verb) => (
            <Button
              key={verb}
              onClick={() => {
                setBulk(verb);
              }}
            >
              {verb} all
            </Button>
          ))}
        </div>
      )}
      {bulk && (
        <Confirm
          title={`${bulk} all failed jobs?`}
          verb={`${bulk} jobs`}
          action={async () => {
            const count = await settleAll(
              session,
              name,
              bulk === 'Retry' ? 'retryAll' : 'discardAll',
            );
            toast(`${bulk === 'Retry' ? 'Retried' : 'Discarded'} ${countText(count)} of the jobs.`);
          }}
          onClose={() => {
            setBulk(undefined);
          }}
        >
          <p>
            This applies to every failed job of <Key bytes={name} />, including those that are not
            shown.
            {bulk === 'Discard' && ' Their work will not be done.'}
          </p>
        </Confirm>
      )}
      {doomed && (
        <Confirm
          title="Discard this job?"
          verb="Discard job"
          action={async () => {
            await discardJob(session, name, doomed);
            toast('Discarded the job.');
          }}
          onClose={() => {
            setDoomed(undefined);
          }}
        >
          <p>
            This deletes the failed job <Key bytes={doomed.id} />, so its work will not be done.
          </p>
        </Confirm>
      )}
    </>
  );
}
