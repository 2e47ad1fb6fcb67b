/** The view of leases and their keys. */
import { contains } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { counted, countText, durationText, leaseText, secondsText } from '../data/format.js';
import { leaseIntervalMs, listLeases, readLeases, type Lease } from '../member/leases.js';
import { firstOf } from '../member/listed.js';
import { AddressFilter, useFilter } from '../ui/address-filter.js';
import { Key } from '../ui/code.js';
import { Button, Meter, PageHeading } from '../ui/controls.js';
import { Confirm } from '../ui/dialog.js';
import { useGrants, useLimit, useQuery, useSession } from '../ui/hooks.js';
import { List } from '../ui/list.js';
import { toast } from '../ui/toast.js';
import { hrefOf, keyHref } from '../ui/route.js';

const PAGE_LEASES = 25;
const FIRST_KEYS = 3;
const PAGE_KEYS = 100;

export function Leases(): JSX.Element {
  const session = useSession();
  const [pages, more] = useLimit(1);
  const [doomed, setDoomed] = useState<Lease>();
  const filter = useFilter('id').trim().toLowerCase();
  const query = useQuery(
    async (signal) => {
      const list = await listLeases(session, pages, signal);
      const ids = list.items.filter((id) => leaseText(id).includes(filter));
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
          lease={doomed}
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

function Revoke({
  lease: { id, keys },
  onClose,
}: {
  readonly lease: Lease;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const revoke = async (): Promise<void> => {
    await session.client.lease.revoke(id);
    session.refresh();
    toast(`Revoked the lease ${leaseText(id)}.`);
  };
  return (
    <Confirm title="Revoke this lease?" verb="Revoke lease" action={revoke} onClose={onClose}>
      <p>
        This ends lease <span class="mono">{leaseText(id)}</span> and deletes all of its keys, of
        which you see <strong>{countText(keys.length)}</strong>. Its client loses every lock that it
        holds through it. A lease cannot be brought back.
      </p>
    </Confirm>
  );
}
