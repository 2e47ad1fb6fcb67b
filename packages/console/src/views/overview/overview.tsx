/** The first view: the state of the cluster at a glance. */
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { latencyText, rateText, sizeText } from '../../data/format.js';
import type { Monitor } from '../../member/monitor.js';
import { rosterOf } from '../../member/roster.js';
import { Chart } from '../../ui/chart.js';
import { PageHeading } from '../../ui/controls.js';
import { useCell } from '../../ui/hooks.js';
import { Loading, Notice } from '../../ui/notices.js';
import { Backup } from './backup.js';
import { Busiest } from './busiest.js';
import { Findings } from './findings.js';
import { Members } from './members.js';
import { Tiles } from './tiles.js';

export function Overview({ monitor }: { readonly monitor: Monitor }): JSX.Element {
  const report = useCell(monitor.report);
  useEffect(() => {
    monitor.isShown = true;
    return () => {
      monitor.isShown = false;
    };
  }, [monitor]);
  if (report === undefined) {
    return (
      <>
        <PageHeading title="Overview" />
        <Loading />
      </>
    );
  }
  const { observation, diagnosis, points } = report;
  const { status, metrics } = observation.sample;
  const seats = rosterOf(observation);
  const name = seats.find(({ isSelf }) => isSelf)?.name ?? '';
  return (
    <>
      <PageHeading
        title="Overview"
        about={
          <>
            Cluster <span class="mono">{status.value?.clusterId}</span>, as seen by member{' '}
            <bdi>{name || status.value?.id}</bdi>
          </>
        }
      />
      <Tiles report={report} seats={seats} />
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
          series={[
            ['On disk', 'sizeBytes'],
            ['In use', 'inUseBytes'],
          ]}
        />
      </div>
      <div class="columns">
        <div class="stack">
          <Members seats={seats} observation={observation} />
          <Busiest />
        </div>
        <div class="stack">
          <Findings diagnosis={diagnosis} />
          <Backup observation={observation} />
        </div>
      </div>
    </>
  );
}
