/** The table of schedules, with the last and the next job of each. */
import { contains } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped } from '../../data/bytes.js';
import { nowMs } from '../../data/clock.js';
import { durationText, secondsText, timeText } from '../../data/format.js';
import type { Listed } from '../../member/listed.js';
import { deleteSchedule, type Schedule } from '../../member/queues.js';
import { Key, keyText } from '../../ui/code.js';
import { Button, Card, Table } from '../../ui/controls.js';
import { Confirm } from '../../ui/dialog.js';
import { useGrants, useSession } from '../../ui/hooks.js';
import { Gaps } from '../../ui/list.js';
import { Badge } from '../../ui/notices.js';
import { toast } from '../../ui/toast.js';
import { hrefOf, keyHref } from '../../ui/route.js';

/** The browser's clock may differ from those of the replicas. */
const OVERDUE_AFTER_MS = 60_000;

const isOverdue = ({ nextMs }: Schedule): boolean =>
  nextMs !== undefined && nowMs() - nextMs > OVERDUE_AFTER_MS;

export function Schedules(props: {
  readonly schedules: Listed<Schedule>;
  readonly more: { readonly onClick: () => void };
  /** Whether each row names its queue. */
  readonly hasQueues?: boolean;
}): JSX.Element | null {
  const {
    schedules: { items: schedules, gaps },
    hasQueues = false,
  } = props;
  const session = useSession();
  const { writable } = useGrants();
  const [doomed, setDoomed] = useState<Schedule>();
  if (schedules.length + gaps.length === 0) return null;
  return (
    <Card title="Schedules">
      <Table
        label="Schedules"
        headings={['Schedule', 'Timetable', 'Last job added', 'Next job due']}
        isStacked
      >
        {schedules.map((schedule) => {
          const { queue, name, key, timetable, lastMs, nextMs } = schedule;
          const mayDelete =
            (isOverdue(schedule) || nextMs === undefined) && contains(writable, key);
          return (
            <tr key={key}>
              <td class="whole">
                <Key bytes={name} href={keyHref(key)} />
                {hasQueues && (
                  <span class="detail">
                    in <Key bytes={queue} href={hrefOf('queues', { name: queue })} />
                  </span>
                )}
              </td>
              <td class="nowrap">
                {typeof timetable === 'number' ? (
                  `Every ${durationText(timetable)}`
                ) : (
                  <>
                    <bdi class="mono">{escaped(timetable.cron)}</bdi>
                    <bdi class="detail">{escaped(timetable.timeZone)}</bdi>
                  </>
                )}
              </td>
              <td class="nowrap">{lastMs === undefined ? 'None yet' : timeText(lastMs)}</td>
              <td class="nowrap">
                <div class="actions">
                  <NextRun schedule={schedule} />
                  {mayDelete && (
                    <Button
                      kind="quiet"
                      icon="trash"
                      label={`Delete schedule ${keyText(name)}`}
                      onClick={() => {
                        setDoomed(schedule);
                      }}
                    />
                  )}
                </div>
              </td>
            </tr>
          );
        })}
      </Table>
      <Gaps gaps={gaps} more={props.more} />
      {schedules.some(isOverdue) && (
        <p class="footnote">
          A schedule is overdue if no program runs it, if its job cannot be added, or while it waits
          for its previous job.
        </p>
      )}
      {doomed && (
        <Confirm
          title="Delete this schedule?"
          verb="Delete schedule"
          action={async () => {
            await deleteSchedule(session, doomed);
            toast(`Deleted the schedule ${keyText(doomed.name)}.`);
          }}
          onClose={() => {
            setDoomed(undefined);
          }}
        >
          <p>
            If a program still runs <Key bytes={doomed.name} />, it creates the schedule again, and
            does not make up the missed runs.
          </p>
        </Confirm>
      )}
    </Card>
  );
}

function NextRun({ schedule }: { readonly schedule: Schedule }): JSX.Element {
  const { nextMs } = schedule;
  if (nextMs === undefined) return <>None</>;
  const seconds = (nextMs - nowMs()) / 1000;
  return (
    <>
      <div>
        {timeText(nextMs)}
        <span class="detail">
          {seconds >= 0 ? `in ${secondsText(seconds)}` : `${secondsText(-seconds)} ago`}
        </span>
      </div>
      {isOverdue(schedule) && <Badge tone="warning">Overdue</Badge>}
    </>
  );
}
