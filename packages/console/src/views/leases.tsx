/** The view of leases and their keys. */
import { contains } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { counted, countText, leaseText, secondsText } from '../data/format.js';
import {
  leaseIntervalMs,
  listLeases,
  readLeases,
  SCANNED_KEYS_MAX,
  type Lease,
} from '../member/leases.js';
import { Key } from '../ui/code.js';
import { Button, Filter, Meter, PageHeading } from '../ui/controls.js';
import { Confirm } from '../ui/dialog.js';
import { useGrants, useQuery, useSession, useSettled } from '../ui/hooks.js';
import { Empty, Loaded, Notice, toast } from '../ui/notices.js';
import { keyHref, type Route } from '../ui/route.js';

const PAGE_LEASES = 25;
const FIRST_KEYS = 3;
const PAGE_KEYS = 100;

export function Leases({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const session = useSession();
  const [text, setText] = useState(parameters.get('id') ?? '');
  useEffect(() => {
    setText(parameters.get('id') ?? '');
  }, [parameters]);
  const [wanted, setWanted] = useState(PAGE_LEASES);
  const [doomed, setDoomed] = useState<Lease>();
  const filter = useSettled(text).trim().toLowerCase();
  const query = useQuery(
    async (signal) => {
      const list = await listLeases(session, signal);
      const ids = list.ids.filter((id) => leaseText(id).includes(filter));
      return {
        scanned: list.scanned,
        count: ids.length,
        leases: await readLeases(session, list, ids.slice(0, wanted), signal),
      };
    },
    [filter],
    { everyMs: leaseIntervalMs(useGrants()), refreshOn: [wanted] },
  );
  return (
    <>
      <PageHeading title="Leases" about="A lease deletes its keys when it is not renewed in time.">
        <Filter label="Filter by ID" value={text} onInput={setText} />
      </PageHeading>
      <Loaded query={query}>
        {({ scanned, count, leases }) => (
          <>
            {scanned && (
              <Notice tone="info">
                These are the leases of the{' '}
                {scanned.isWhole ? '' : `first ${countText(SCANNED_KEYS_MAX)} `}keys that you may
                read. They may have other keys too.
              </Notice>
            )}
            <div class="card">
              {count === 0 ? (
                <Empty icon="lease" title={filter === '' ? 'No leases' : 'No lease has this ID'} />
              ) : (
                <>
                  <div class="card-heading">
                    <h2>{counted(count, 'lease')}</h2>
                  </div>
                  <ul class="leases">
                    {leases.map((lease) => (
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
              {count > wanted && (
                <div class="more">
                  <Button
                    onClick={() => {
                      setWanted(wanted + PAGE_LEASES);
                    }}
                  >
                    Show more
                  </Button>
                </div>
              )}
            </div>
          </>
        )}
      </Loaded>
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
      <strong class="mono">{leaseText(id)}</strong>
      <div class="remaining">
        <span>
          {secondsText(remainingSeconds)}{' '}
          <span class="muted">left of {secondsText(grantedSeconds)}</span>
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
    toast('Revoked the lease.');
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
