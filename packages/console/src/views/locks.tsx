/** The view of locks, semaphores and elections: who holds each, and who waits. */
import type { InspectedLock, LockCaller } from '@kv/client/browser-admin';
import type { JSX } from 'preact';
import { fromBytes, fromText } from '../data/bytes.js';
import { counted, leaseText } from '../data/format.js';
import { isCut, previewOf } from '../data/value.js';
import { leaseIntervalMs } from '../member/leases.js';
import { gapIf } from '../member/listed.js';
import { findLocks } from '../member/locks.js';
import { AddressFilter, useFilter } from '../ui/address-filter.js';
import { Key } from '../ui/code.js';
import { PageHeading, Table } from '../ui/controls.js';
import { useGrants, useLimit, useQuery, useSession } from '../ui/hooks.js';
import { Gaps, List } from '../ui/list.js';
import { Badge, Notice } from '../ui/notices.js';
import { hrefOf, keyHref } from '../ui/route.js';

/** The keys of these recipes look like those of a lock, but their first caller holds nothing. */
const OTHER_RECIPES: Readonly<Partial<Record<InspectedLock['kind'], string>>> = {
  consumers: 'The idle consumers of a work queue wait under such a name.',
  barrier: 'The participants of a double barrier wait under such a name.',
};

export function Locks(): JSX.Element {
  const session = useSession();
  const name = useFilter('name');
  const [pages, more] = useLimit(1);
  const query = useQuery((signal) => findLocks(session, name, pages, signal), [name], {
    everyMs: leaseIntervalMs(useGrants()),
    refreshOn: [pages],
  });
  const hint = (
    <>
      Locks and elections of <code>kvctl lock</code>, <code>kvctl elect</code> and the client
      libraries appear here.
    </>
  );
  return (
    <>
      <PageHeading
        title="Locks"
        about="Holders and waiters of locks, semaphores and elections, in the order in which they are served."
      >
        <AddressFilter name="name" label="Filter by name" />
      </PageHeading>
      <List
        query={query}
        more={more}
        empty={{
          icon: 'lock',
          title: name === '' ? 'No held locks' : 'No held locks of this name',
          hint,
        }}
      >
        {({ items }) => (
          <div class="queues">
            {items.map((lock) => (
              <WaitQueue key={`${lock.kind} ${lock.name}`} lock={lock} more={more} />
            ))}
          </div>
        )}
      </List>
    </>
  );
}

function KeyLink({ kv }: Pick<LockCaller, 'kv'>): JSX.Element {
  const key = fromBytes(kv.key);
  return <Key bytes={key} href={keyHref(key)} />;
}

function WaitQueue(props: {
  readonly lock: InspectedLock;
  readonly more: { readonly onClick: () => void };
}): JSX.Element {
  const { name, kind, permits, callers, more } = props.lock;
  const other = OTHER_RECIPES[kind];
  const holders = callers.filter(({ holds }) => holds).length;
  const isInDoubt = callers.some(({ holds, etcdBlockedBy }) => holds && etcdBlockedBy);
  const stateOf = ({ holds }: LockCaller, at: number): JSX.Element => {
    if (other !== undefined) return <Badge>Position {at + 1}</Badge>;
    if (!holds) return <Badge>Waiter {at - holders + 1}</Badge>;
    return isInDoubt ? (
      <Badge tone="warning">Possible holder</Badge>
    ) : (
      <Badge tone="ok">Holder</Badge>
    );
  };
  const blockedBy = callers.find((caller) => caller.blockedBy)?.blockedBy;
  const etcdBlockedBy = callers.find((caller) => caller.etcdBlockedBy)?.etcdBlockedBy;
  return (
    <section class="card queue">
      <div class="card-heading">
        <h2>
          <Key bytes={fromText(name)} />
        </h2>
        <div class="card-about">
          {kind === 'semaphore' && `${counted(permits, 'permit')}: `}
          {more && 'at least '}
          {other === undefined
            ? `${counted(holders, isInDoubt ? 'possible holder' : 'holder')}, ${counted(callers.length - holders, 'waiter')}`
            : counted(callers.length, 'caller')}
        </div>
      </div>
      {blockedBy && (
        <Notice tone="warning">
          <KeyLink kv={blockedBy} /> is not a caller of this lock, but it blocks the waiters that
          are marked below until it is deleted.
          {blockedBy.lease === 0n && ' It has no lease, so it never expires.'}
        </Notice>
      )}
      {etcdBlockedBy && (
        <Notice tone={isInDoubt ? 'warning' : 'info'}>
          The keys do not show which client {isInDoubt ? 'the first caller' : 'each caller'} uses.{' '}
          {isInDoubt && (
            <>
              With <code>@kv/client</code> it holds the lock.{' '}
            </>
          )}
          <code>etcdctl</code>, <code>kvctl elect</code> and etcd's libraries wait for every older
          key below the name, such as <KeyLink kv={etcdBlockedBy} />.
        </Notice>
      )}
      <Table label="Queue" headings={['State', 'Lease and value', '#Since revision']} isStacked>
        {callers.map((caller, at) => {
          const { kv, mode } = caller;
          const [key, id] = [fromBytes(kv.key), leaseText(kv.lease)];
          return (
            <tr key={key}>
              <td class="nowrap">
                {stateOf(caller, at)} {mode && <span class="muted">to {mode}</span>}
              </td>
              <td>
                <a class="mono" href={hrefOf('leases', { id })}>
                  {id}
                </a>
                {kind !== 'semaphore' && kv.bytes.length > 0 && (
                  <bdi class="detail key">{previewOf(fromBytes(kv.bytes))}</bdi>
                )}
                {isCut(kv.bytes) && <a href={keyHref(key)}>Show the whole value</a>}
                {caller.blockedBy && (
                  <span class="blocker">
                    Blocked by <KeyLink kv={caller.blockedBy} />
                  </span>
                )}
              </td>
              <td class="number">
                <a href={keyHref(key)}>{kv.createRevision}</a>
              </td>
            </tr>
          );
        })}
      </Table>
      {other !== undefined && (
        <p class="footnote">{other} If it is a lock, the first caller holds it.</p>
      )}
      {kind === 'readWrite' && holders > 1 && (
        <p class="footnote">
          The readers of a read-write lock wait below <Key bytes={fromText(`${name}/read`)} />. If
          that is the name of a plain lock, only the first holds it.
        </p>
      )}
      {kind === 'semaphore' && permits > 1 && (
        <p class="footnote">
          All callers have stored the number {permits}, as those of a semaphore do. If it is a lock
          or an election, only the first holds it.
        </p>
      )}
      <Gaps
        gaps={gapIf(more, 'cutOff', `These are the first ${counted(callers.length, 'caller')}.`)}
        more={props.more}
      />
    </section>
  );
}
