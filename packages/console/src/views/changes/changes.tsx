/** The view of changes, live or up to a point in the past, for all keys or for a prefix. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped } from '../../data/bytes.js';
import { nowMs } from '../../data/clock.js';
import { secondText } from '../../data/format.js';
import { requirePoint } from '../../data/point.js';
import { readChanges } from '../../member/revisions.js';
import { lastRevisionAt } from '../../member/times.js';
import { AddressFilter, useFilter } from '../../ui/address-filter.js';
import { Button, PageHeading } from '../../ui/controls.js';
import { useGrants, useQuery, useSession } from '../../ui/hooks.js';
import { hrefWith, type Route } from '../../ui/route.js';
import { LiveFeed } from './live-feed.js';
import { RevisionList } from './revision-list.js';
import { RollBack } from './roll-back.js';

export function Changes({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const [isRollingBack, setRollingBack] = useState(false);
  const prefix = useFilter('prefix');
  const until = escaped(useFilter('until')).trim();
  const { writable } = useGrants();
  return (
    <>
      <PageHeading title="Changes" about="Every write as it happens, and a way to take it back.">
        <AddressFilter name="prefix" label="Only this prefix" />
        <AddressFilter name="until" label="Up to a time or revision" />
        {writable.length > 0 && (
          <Button
            icon="undo"
            onClick={() => {
              setRollingBack(true);
            }}
          >
            Roll back…
          </Button>
        )}
      </PageHeading>
      <div class="card">
        {until === '' ? (
          <LiveFeed key={prefix} prefix={prefix} />
        ) : (
          <Past prefix={prefix} until={until} />
        )}
      </div>
      {isRollingBack && (
        <RollBack
          prefix={parameters.get('prefix') ?? ''}
          onClose={() => {
            setRollingBack(false);
          }}
        />
      )}
    </>
  );
}

function Past({ prefix, until }: { readonly prefix: Bytes; readonly until: string }): JSX.Element {
  const session = useSession();
  const query = useQuery(
    async (signal) => {
      const point = requirePoint(until, nowMs());
      const last = await lastRevisionAt(session, until, signal);
      return { ...(await readChanges(session, prefix, last, signal)), point };
    },
    [prefix, until],
  );
  const point = query.result?.value.point;
  const time = point && 'timeMs' in point ? secondText(point.timeMs) : until;
  return (
    <>
      <div class="toolbar">
        <p class="live">
          <span class="dot unknown" />
          <strong>Changes up to {/^\d+$/.test(until) ? `revision ${until}` : until}</strong>
          {time !== until && <span class="muted">({time})</span>}
        </p>
        <a class="button" href={hrefWith({ until: '' })}>
          Show live changes
        </a>
      </div>
      <RevisionList query={query} prefix={prefix} />
    </>
  );
}
