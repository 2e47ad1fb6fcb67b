/** The view of leases and their keys. */
import { contains, type Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { counted, durationText, leaseText, secondsText } from '../data/format.js';
import {
  keysOfLease,
  leaseIntervalMs,
  listLeases,
  matchesLease,
  readLeases,
  type Lease,
} from '../member/leases.js';
import { firstOf } from '../member/listed.js';
import { AddressFilter, useFilter } from '../ui/address-filter.js';
import { Key } from '../ui/code.js';
import { Button, Meter, PageHeading } from '../ui/controls.js';
import { Confirm } from '../ui/dialog.js';
import { useGrants, useLimit, useQuery, useSession } from '../ui/hooks.js';
import { List } from '../ui/list.js';
import { Loaded } from '../ui/notices.js';
import { toast } from '../ui/toast.js';
import { hrefOf, keyHref } from '../ui/route.js';

const PAGE_LEASES = 25;
const FIRST_KEYS = 3;
const DOOMED_KEYS = 8;
const PAGE_KEYS = 100;

export function Leases(): JSX.Element {
  const session = useSession();
  const [pages, more] = useLimit(1);
  const [doomed, setDoomed] = useState<Lease>();
  const filter = useFilter('id').trim().toLowerCase();
  const query = useQuery(
    async (signal) => {
      const list = await listLeases(session, pages, signal);
      const ids = list.items.filter((id) => matchesLease(id, filter));
      const { items, gaps } = firstOf({ ...list, items: ids }, pages * PAGE_LEASES);
      return { count: ids.length, items: await readLeases(session, list, items, signal), gaps };
    },
    [filter],
    { everyMs: leaseIntervalMs(useGrants()), refreshOn: [pages] },
  );
  return (
    <>
      <PageHeading title="Leases" about="A lease deletes its keys when it is not renewed in time.">
        <AddressFilter name="id" label="Filter by ID" />
      </PageHeading>
      <div class="card">
        <List
          query={query}
          more={more}
          empty={{ icon: 'lease', title: filter === '' ? 'No leases' : 'No lease has this ID' }}
        >
          {({ count, items }) => (
            <>
              <div class="card-heading">
                <h2>{counted(count, 'lease')}</h2>
              </div>
              <ul class="leases">
                {items.map((lease) => (
                  <LeaseRow
                    key={String(lease.id)}
                    lease={lease}
                    onRevoke={() => {
                      setDoomed(lease);
                    }}
                  />
                ))}
              </ul>
            </>
          )}
        </List>
      </div>
      {doomed && (
        <Revoke
          id={doomed.id}
          onClose={() => {
            setDoomed(undefined);
          }}
        />
      )}
    </>
  );
}

function LeaseRow({
  lease,
  onRevoke,
}: {
  readonly lease: Lease;
  readonly onRevoke: () => void;
}): JSX.Element {
  const { id, remainingSeconds, grantedSeconds, keys } = lease;
  const { writable } = useGrants();
  const [wanted, setWanted] = useState(FIRST_KEYS);
  return (
    <li>
      <strong class="mono">
        <a href={hrefOf('leases', { id: leaseText(id) })}>{leaseText(id)}</a>
        <span class="detail" title="The ID in decimal">
          {String(id)}
        </span>
      </strong>
      <div class="remaining">
        <span>
          {secondsText(remainingSeconds)}{' '}
          <span class="muted">left of {durationText(grantedSeconds)}</span>
        </span>
        <Meter share={remainingSeconds / grantedSeconds} />
      </div>
      <ul class="lease-keys">
        {keys.length === 0 && <li class="muted">No keys</li>}
        {keys.slice(0, wanted).map((key) => (
          <li key={key}>
            <Key bytes={key} href={keyHref(key)} />
          </li>
        ))}
        {keys.length > wanted && (
          <li>
            <button
              type="button"
              class="link-button"
              onClick={() => {
                setWanted(wanted + PAGE_KEYS);
              }}
            >
              and {counted(keys.length - wanted, 'more key')}
            </button>
          </li>
        )}
      </ul>
      {keys.every((key) => contains(writable, key)) && (
        <Button label={`Revoke ${leaseText(id)}`} onClick={onRevoke}>
          Revoke
        </Button>
      )}
    </li>
  );
}

/** The API has no guard for a revocation, so this reads the keys when it asks, and again just before it revokes. */
function Revoke({
  id,
  onClose,
}: {
  readonly id: bigint;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const asked = useQuery((signal) => keysOfLease(session, id, signal), [], { isFixed: true });
  const [grown, setGrown] = useState<readonly Bytes[] | 'hidden'>();
  const revoke = async (): Promise<void> => {
    const shown = asked.result?.value;
    if (shown === undefined) throw new Error('The keys have not been read. Nothing was revoked.');
    // The second question covers further keys too. Otherwise a client that keeps adding keys could never be stopped.
    if (grown === undefined && shown !== 'hidden') {
      const [known, present] = [new Set(shown), await keysOfLease(session, id, session.closed)];
      if (present === 'hidden' || present.some((key) => !known.has(key))) {
        setGrown(present);
        throw new Error(
          'The lease has gained keys since you were asked, so nothing was revoked. Confirm again to delete them too, and any that its client adds meanwhile.',
        );
      }
    }
    await session.client.lease.revoke(id);
    session.refresh();
    toast(`Revoked the lease ${leaseText(id)}.`);
  };
  return (
    <Confirm title="Revoke this lease?" verb="Revoke lease" action={revoke} onClose={onClose}>
      <Loaded query={asked}>{(keys) => <Consequences id={id} keys={grown ?? keys} />}</Loaded>
    </Confirm>
  );
}

function Consequences({
  id,
  keys,
}: {
  readonly id: bigint;
  readonly keys: readonly Bytes[] | 'hidden';
}): JSX.Element {
  return (
    <>
      <p>
        This ends lease <span class="mono">{leaseText(id)}</span> and deletes{' '}
        <strong>
          {keys === 'hidden'
            ? 'all of its keys, including some that you may not read'
            : `its ${counted(keys.length, 'key')}`}
        </strong>
        . Its client loses every lock that it holds through it. A lease cannot be brought back.
      </p>
      {keys !== 'hidden' && keys.length > 0 && (
        <ul>
          {keys.slice(0, DOOMED_KEYS).map((key) => (
            <li key={key}>
              <Key bytes={key} />
            </li>
          ))}
          {keys.length > DOOMED_KEYS && (
            <li class="muted">and {counted(keys.length - DOOMED_KEYS, 'more key')}</li>
          )}
        </ul>
      )}
    </>
  );
}
