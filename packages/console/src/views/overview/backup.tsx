/** The state of the continuous backup. */
import { printable } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { secondsText } from '../../data/format.js';
import type { Observation } from '../../member/observe.js';
import { Card, Facts } from '../../ui/controls.js';
import { Badge, Notice } from '../../ui/notices.js';

export function Backup({
  observation: { backup, sample, timeMs },
}: {
  readonly observation: Observation;
}): JSX.Element {
  if (backup.failure !== undefined) {
    const isOff = backup.failure.kind === 'absent';
    if (isOff && sample.metrics.value?.isEtcd === true) {
      return (
        <Card title="Backup">
          <p class="card-body muted">
            This view is absent, because etcd keeps no continuous backup.
          </p>
        </Card>
      );
    }
    return (
      <Card title="Backup" about={<Badge>{isOff ? 'Off' : 'Unknown'}</Badge>}>
        <p class="card-body muted">
          {isOff ? (
            <>
              Start the members with <code>--backup-dir</code> to keep a continuous backup.
            </>
          ) : (
            backup.failure.reason
          )}
        </p>
      </Card>
    );
  }
  const { target, isWriter, upToDateAtMs, verifiedAtMs, error, encryption } = backup.value;
  // Ages are taken on the member's clock, so that a wrong clock of this machine does not distort them.
  const memberMs = timeMs + (sample.clock.value?.maxMs ?? 0);
  const age = (ms: number | undefined): string =>
    ms === undefined ? 'Not yet' : `${secondsText((memberMs - ms) / 1000)} ago`;
  return (
    <Card
      title="Backup"
      about={error === '' ? <Badge tone="ok">On</Badge> : <Badge tone="critical">Failing</Badge>}
    >
      <div class="card-body stack">
        {error !== '' && <Notice tone="warning">{printable(error)}</Notice>}
        <Facts
          facts={{
            'Restore point': age(upToDateAtMs),
            Verified: age(verifiedAtMs),
            ...(encryption?.recipients !== undefined && {
              'Encrypted for': <span class="mono">{printable(encryption.recipients)}</span>,
              'Digests checked': age(encryption.checkedAtMs),
            }),
            'Written by': isWriter ? 'This member' : 'The leader',
            Target: <span class="mono">{printable(target)}</span>,
          }}
        />
      </div>
    </Card>
  );
}
