/** The first view: the state of the cluster at a glance. */
import { healthText, printable } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { latencyText, rateText, sizeText } from '../../data/format.js';
import { withSilentMembers } from '../../member/diagnosis.js';
import { examineEndpoints } from '../../member/examine.js';
import type { Monitor } from '../../member/monitor.js';
import { isWell, readRoster } from '../../member/roster.js';
import { Chart } from '../../ui/chart.js';
import { PageHeading } from '../../ui/controls.js';
import { useCell, useQuery, useReport, useSession } from '../../ui/hooks.js';
import { Loading, Notice } from '../../ui/notices.js';
import { Backup } from './backup.js';
import { Busiest } from './busiest.js';
import { Findings } from './findings.js';
import { Members } from './members.js';
import { Tiles } from './tiles.js';

const ROSTER_MS = 2000;
const EXAMINATION_MS = 4000;

export function Overview({ monitor }: { readonly monitor: Monitor }): JSX.Element {
  const session = useSession();
  const report = useReport(monitor);
  // This is read apart from the report, because a member that does not respond would otherwise delay the charts.
  const roster = useQuery((signal) => readRoster(session, signal), [], { everyMs: ROSTER_MS });
  const members = roster.result?.value.items ?? [];
  const { hasLeader, alarms } = useCell(session.status);
  // This can take several seconds. So when the state of the cluster changes, the findings of the shown member replace it until it is repeated.
  const examination = useQuery(
    (signal) => examineEndpoints(session, signal),
    [useCell(session.kvctl), hasLeader, alarms.length, members.filter(isWell).length],
    { everyMs: EXAMINATION_MS },
  ).result?.value;
  if (report === undefined) {
    return (
      <>
        <PageHeading title="Overview" />
        <Loading />
      </>
    );
  }
  const { observation, points } = report;
  const { status, metrics } = observation.sample;
  const diagnosis = withSilentMembers((examination ?? report).diagnosis, members);
  const health = metrics.value?.health;
  const self = observation.members.value?.find(({ id }) => id === status.value?.id);
  return (
    <>
      <PageHeading
        title="Overview"
        about={
          <>
            Cluster <span class="mono">{status.value?.clusterId}</span>, as seen by member{' '}
            <bdi>{printable(self?.name ?? '') || status.value?.id}</bdi>
          </>
        }
      />
      {health !== undefined && health.state !== 'healthy' && (
        <Notice tone="warning">
          This member {printable(healthText(health))}.
          {health.isAside && ' It sends its clients to the other members.'}
        </Notice>
      )}
      <Tiles report={{ ...report, diagnosis }} members={members} />
      <div class="columns">
        <Members roster={roster} />
        <Findings
          diagnosis={diagnosis}
          timeMs={(examination ?? observation).timeMs}
          memberCount={observation.members.value?.length ?? members.length}
        />
      </div>
      {metrics.failure && (
        <Notice tone="warning">The charts have no data: {metrics.failure.reason}.</Notice>
      )}
      <div class="charts">
        <Chart
          title="Throughput"
          about="per second"
          points={points}
          format={rateText}
          series={[
            ['Reads', 'reads'],
            ['Writes', 'writes'],
            ['Watch events', 'events'],
          ]}
        />
        <Chart
          title="Latency"
          about="mean"
          points={points}
          format={latencyText}
          series={[
            ['Reads', 'readMs'],
            ['Writes', 'writeMs'],
            ['Disk syncs', 'syncMs'],
          ]}
        />
        <Chart
          title="Size"
          about="of the store"
          points={points}
          format={sizeText}
          isFilled
          series={[
            ['On disk', 'sizeBytes'],
            ['In use', 'inUseBytes'],
          ]}
        />
      </div>
      <div class="columns">
        <Busiest />
        <Backup observation={observation} />
      </div>
    </>
  );
}
