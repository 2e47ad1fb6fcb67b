/** The view of changes, live or up to a point in the past, for all keys or for a prefix. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped } from '../../data/bytes.js';
import { secondText } from '../../data/format.js';
import { gapIf } from '../../member/listed.js';
import { readChanges } from '../../member/revisions.js';
import { boundOf } from '../../member/times.js';
import { AddressFilter, useFilter } from '../../ui/address-filter.js';
import { Button, PageHeading } from '../../ui/controls.js';
import { useGrants, useQuery, useSession } from '../../ui/hooks.js';
import { Notice } from '../../ui/notices.js';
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
      const { revision, revisionMax, timeMs } = await boundOf(session, until, signal);
      const { items, gaps, head = Infinity } = await readChanges(session, prefix, revision, signal);
      const doubt = gapIf(
        revisionMax > revision,
        'ambiguous',
        `The last revision that was recorded by that time is ${revision}. Later writes up to revision ${revisionMax} may also be older than that time. To include them, type ${revisionMax}.`,
      );
      const endsAt = timeMs === undefined && revision > head ? head : undefined;
      return { items, gaps: [...gaps, ...doubt], timeMs, endsAt };
    },
    [prefix, until],
  );
  const { timeMs, endsAt } = query.result?.value ?? {};
  const time = timeMs === undefined ? until : secondText(timeMs);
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
      {endsAt !== undefined && (
        <Notice tone="info">
          The store has not reached revision {until}, so this list goes up to revision {endsAt}.
        </Notice>
      )}
      <RevisionList query={query} prefix={prefix} />
    </>
  );
}
