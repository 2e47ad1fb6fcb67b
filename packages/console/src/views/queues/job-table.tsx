/** The table of jobs, and the actions on a single failed one. Each row has its own action and result, so that quick clicks on several rows all count. */
import type { SurveyedJob } from '@kv/client/browser-admin';
import type { Bytes } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped, fromBytes, fromText } from '../../data/bytes.js';
import { leaseText, secondText } from '../../data/format.js';
import { isCut, previewOf } from '../../data/value.js';
import { identityOf, settleJob, type Verb } from '../../member/failed-jobs.js';
import { problemText } from '../../member/problems.js';
import type { JobState } from '../../member/queues.js';
import { Key, keyText } from '../../ui/code.js';
import { Button, Table } from '../../ui/controls.js';
import { Confirm, Dialog } from '../../ui/dialog.js';
import { useIsShown, useSession } from '../../ui/hooks.js';
import { Badge } from '../../ui/notices.js';
import { toast, type Tone } from '../../ui/toast.js';
import { holdingPage } from '../../ui/unfinished.js';
import { hrefOf, hrefWith } from '../../ui/route.js';
import { ValueView } from '../keys/value-view.js';

const PREVIEW_BYTES = 256;

export const STATE_NAMES: Readonly<Record<JobState, string>> = {
  waiting: 'Waiting',
  active: 'Running',
  retrying: 'Retrying',
  delayed: 'Delayed',
  failed: 'Failed',
};

interface Outcome {
  readonly job: SurveyedJob;
  readonly tone: Tone;
  readonly text: string;
  /** Whether the job can be acted on again. */
  readonly isOpen: boolean;
}

interface RowActions {
  /** Adds the jobs that the user has settled. They keep their rows, so that the next row does not move under the pointer. */
  readonly withSettled: (jobs: readonly SurveyedJob[]) => readonly SurveyedJob[];
  /** Whether a row shows a job that is no longer failed: by the response to the user's action, or because the store's list lacks it. */
  readonly hasLeft: (job: SurveyedJob, listed: readonly SurveyedJob[]) => boolean;
  readonly cellOf: (job: SurveyedJob) => ComponentChildren;
  readonly dialog: ComponentChildren;
}

const nameOf = ({ id }: SurveyedJob): string => keyText(fromText(id));

export function useRowActions(queue: Bytes): RowActions {
  const session = useSession();
  const [outcomes, setOutcomes] = useState<ReadonlyMap<string, Outcome>>(new Map());
  const isShown = useIsShown();
  const [doomed, setDoomed] = useState<SurveyedJob>();
  const settle = async (job: SurveyedJob, verb: Verb): Promise<void> => {
    const show = (tone: Tone, text: string, isOpen: boolean): void => {
      setOutcomes((old) => new Map(old).set(identityOf(job), { job, tone, text, isOpen }));
      if (!isShown.current) toast(text, tone);
    };
    show('unknown', verb === 'retry' ? 'Retrying…' : 'Discarding…', false);
    try {
      const settled = await holdingPage(settleJob(session, queue, job, verb));
      if (settled === 'done')
        show('ok', `${verb === 'retry' ? 'Retried' : 'Discarded'} ${nameOf(job)}.`, false);
      else if (settled === 'gone')
        show('info', `${nameOf(job)} had been retried or discarded already.`, false);
      else
        show(
          'critical',
          `A job with this ID is in the queue. Retry ${nameOf(job)} when that has finished.`,
          true,
        );
    } catch (error) {
      show('critical', `${nameOf(job)}: ${problemText(error)}`, true);
    }
  };
  return {
    withSettled(jobs) {
      if (outcomes.size === 0) return jobs;
      const all = new Map(
        [...jobs, ...[...outcomes.values()].map(({ job }) => job)].map((job) => [
          identityOf(job),
          job,
        ]),
      );
      return [...all].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, job]) => job);
    },
    hasLeft(job, listed) {
      const outcome = outcomes.get(identityOf(job));
      if (outcome === undefined) return false;
      const isSettled = !outcome.isOpen && outcome.tone !== 'unknown';
      return isSettled || !listed.some((each) => identityOf(each) === identityOf(job));
    },
    cellOf(job) {
      if (job.state !== 'failed') return undefined;
      const outcome = outcomes.get(identityOf(job));
      return (
        <div class="actions end job-actions">
          {outcome?.isOpen !== false && (
            <>
              <Button label={`Retry ${nameOf(job)}`} onClick={() => void settle(job, 'retry')}>
                Retry
              </Button>
              <Button
                label={`Discard ${nameOf(job)}`}
                onClick={() => {
                  setDoomed(job);
                }}
              >
                Discard
              </Button>
            </>
          )}
          <bdi class={`result toned ${outcome?.tone ?? ''}`} role="status" title={outcome?.text}>
            {outcome?.text}
          </bdi>
        </div>
      );
    },
    dialog: doomed && (
      <Confirm
        title="Discard this job?"
        verb="Discard job"
        action={() => settle(doomed, 'discard')}
        onClose={() => {
          setDoomed(undefined);
        }}
      >
        <p>
          This deletes the failed job <Key bytes={fromText(doomed.id)} />, so its work will not be
          done.
        </p>
      </Confirm>
    ),
  };
}

interface Column {
  readonly heading: string;
  readonly class: string;
  /** The states in which a job has a value for the column. */
  readonly states: readonly JobState[];
  readonly cellOf: (job: SurveyedJob) => ComponentChildren;
}

const COLUMNS: readonly Column[] = [
  {
    heading: 'Reason',
    class: 'reason whole',
    states: ['retrying', 'failed'],
    cellOf: ({ state, reason }) =>
      reason === undefined ? (
        state === 'retrying' && <span class="muted">Not stored</span>
      ) : (
        <bdi>{escaped(fromText(reason.replace(/[\t\n\r ]+/g, ' ')))}</bdi>
      ),
  },
  {
    heading: 'Failed at',
    class: 'nowrap',
    states: ['failed'],
    cellOf: ({ failedAt }) => failedAt && secondText(failedAt.getTime()),
  },
  {
    heading: 'Holder',
    class: '',
    states: ['active'],
    cellOf: ({ holder, lease }) =>
      holder !== undefined && (
        <>
          {holder !== lease?.toString(16) && <bdi class="key">{previewOf(fromText(holder))}</bdi>}
          {lease !== undefined && (
            <a class="mono lease" href={hrefOf('leases', { id: leaseText(lease) })}>
              {leaseText(lease)}
            </a>
          )}
        </>
      ),
  },
  {
    heading: 'Due at',
    class: 'nowrap',
    states: ['retrying', 'delayed'],
    cellOf: ({ runAt }) => runAt && secondText(runAt.getTime()),
  },
  {
    heading: '#Attempts',
    class: 'number',
    states: ['waiting', 'active', 'retrying'],
    cellOf: ({ attempts }) => attempts,
  },
  {
    heading: '#Priority',
    class: 'number',
    states: ['waiting', 'active', 'retrying', 'delayed', 'failed'],
    cellOf: ({ priority }) => priority,
  },
];

export function JobTable(props: {
  readonly label: string;
  /** Undefined if the jobs may be in any state. */
  readonly state: JobState | undefined;
  readonly jobs: readonly SurveyedJob[];
  readonly actionsOf: RowActions['cellOf'] | undefined;
  readonly hasLeft: (job: SurveyedJob) => boolean;
}): JSX.Element {
  const { state, jobs } = props;
  const [opened, setOpened] = useState<SurveyedJob>();
  const columns = COLUMNS.filter(({ states }) => jobs.some((job) => states.includes(job.state)));
  const actionsOf = jobs.some((job) => job.state === 'failed') ? props.actionsOf : undefined;
  const badgeOf = (job: SurveyedJob): JSX.Element =>
    props.hasLeft(job) ? (
      <Badge>No longer failed</Badge>
    ) : (
      <Badge tone={job.state === 'failed' ? 'critical' : 'info'}>{STATE_NAMES[job.state]}</Badge>
    );
  const headings = [
    'Job and value',
    ...columns.map(({ heading }) => heading),
    ...(actionsOf ? ['#Actions'] : []),
  ];
  return (
    <>
      <Table label={props.label} headings={headings} isStacked>
        {jobs.map((job) => (
          <tr key={`${identityOf(job)} ${job.state}`}>
            <td class="job whole">
              <Key bytes={fromText(job.id)} href={hrefWith({ id: fromText(job.id) })} />{' '}
              {state === undefined && badgeOf(job)}
              {job.value && (
                <bdi class="detail key">
                  {previewOf(fromBytes(job.value.subarray(0, PREVIEW_BYTES)))}
                </bdi>
              )}
              {job.value && isCut(job.value) && (
                <button
                  type="button"
                  class="link-button"
                  onClick={() => {
                    setOpened(job);
                  }}
                >
                  Show the whole value<span class="unseen"> of {nameOf(job)}</span>
                </button>
              )}
            </td>
            {columns.map((column) => (
              <td key={column.heading} class={column.class}>
                {column.cellOf(job)}
              </td>
            ))}
            {actionsOf && <td class="whole unlabelled">{actionsOf(job)}</td>}
          </tr>
        ))}
      </Table>
      {jobs.some((job) => job.state === 'retrying') && (
        <p class="footnote">
          A queue stores the reason only of a job's last attempt. The worker passes the error of
          each earlier one to its <code>onError</code>.
        </p>
      )}
      {opened?.value && (
        <Dialog
          title={`Value of job ${nameOf(opened)}`}
          onClose={() => {
            setOpened(undefined);
          }}
        >
          <div class="card">
            <ValueView pair={{ key: fromText(opened.id), value: fromBytes(opened.value) }} />
          </div>
        </Dialog>
      )}
    </>
  );
}
