/** The headline figures of the overview. */
import { ALL_KEYS, type Status } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { counted, countText, sizeText } from '../../data/format.js';
import type { Report } from '../../member/monitor.js';
import { countKeys } from '../../member/reads.js';
import { isWell, type RosterMember } from '../../member/roster.js';
import { Meter } from '../../ui/controls.js';
import { useCell, useGrants, useQuery, useSession } from '../../ui/hooks.js';
import { Icon } from '../../ui/icons.js';
import type { Tone } from '../../ui/toast.js';

function Tile(props: {
  readonly name: string;
  readonly value: ComponentChildren;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <div class="card tile">
      <dt>{props.name}</dt>
      <dd class="figure">{props.value}</dd>
      <dd class="muted">{props.children}</dd>
    </div>
  );
}

function healthOf(
  { diagnosis }: Report,
  missing: number,
  { hasLeader, alarms }: Status,
): readonly [Tone, string] {
  // The status is newer than the diagnosis.
  if (diagnosis.status === 'critical' || !hasLeader || alarms.length > 0)
    return ['critical', 'Critical'];
  if (missing > 0) return ['warning', 'Degraded'];
  return diagnosis.status === 'ok' ? ['ok', 'Healthy'] : ['warning', 'Warnings'];
}

export function Tiles({
  report,
  members,
}: {
  readonly report: Report;
  readonly members: readonly RosterMember[];
}): JSX.Element {
  const session = useSession();
  const status = useCell(session.status);
  const isLost = useCell(session.link) === 'lost';
  const { isRoot } = useGrants();
  // The metrics also have a number of keys, but it includes those that the user may not read.
  const keys = useQuery((signal) => countKeys(session, ALL_KEYS, signal), [], {
    everyMs: 5000,
  }).result;
  const missing = members.filter((member) => !isWell(member)).length;
  const [tone, health] = isLost
    ? (['unknown', 'Unknown'] as const)
    : healthOf(report, missing, status);
  const metrics = report.observation.sample.metrics.value;
  const { watchers, compactRevision = 0 } = metrics ?? {};
  // The status of older releases of etcd lacks the quota, and for a user other than root it may lack the size.
  const { quotaBytes = metrics?.quotaBytes ?? 0, alarms } = status;
  const sizeBytes = status.sizeBytes || (report.points.at(-1)?.sizeBytes ?? 0);
  return (
    <dl class="tiles">
      <Tile
        name="Health"
        value={
          <span class={`toned ${tone}`}>
            <Icon name={tone} />
            {health}
          </span>
        }
      >
        {alarms.length === 0 ? 'No alarms' : counted(alarms.length, 'alarm')}
        {missing > 0 && `, ${counted(missing, 'member')} missing`}
      </Tile>
      <Tile name={isRoot ? 'Keys' : 'Keys you may read'} value={keys ? countText(keys.value) : '–'}>
        {watchers === undefined ? '' : counted(watchers, 'watcher')}
      </Tile>
      <Tile name="Revision" value={countText(status.revision)}>
        {compactRevision > 0
          ? `History from ${countText(compactRevision)}`
          : metrics && 'Never compacted'}
      </Tile>
      <Tile name="Store" value={sizeText(sizeBytes)}>
        {quotaBytes > 0 ? (
          <span class="with-meter">
            {Math.floor((100 * sizeBytes) / quotaBytes) || '< 1'} % of {sizeText(quotaBytes)}
            <Meter share={sizeBytes / quotaBytes} />
          </span>
        ) : (
          metrics && 'No quota'
        )}
      </Tile>
    </dl>
  );
}
