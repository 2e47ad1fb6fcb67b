/** The view of users and roles. */
import { keyAfter, printable, spanOfPrefix, type Span } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { textOf } from '../data/bytes.js';
import { readAccounts, type Accounts } from '../member/accounts.js';
import type { Monitor } from '../member/monitor.js';
import { AddressFilter, useFilter } from '../ui/address-filter.js';
import { Key } from '../ui/code.js';
import { Card, PageHeading } from '../ui/controls.js';
import { mapQuery, useLimit, useQuery, useReport, useSession } from '../ui/hooks.js';
import { List } from '../ui/list.js';
import { Badge, Notice } from '../ui/notices.js';
import { keyHref, prefixHref } from '../ui/route.js';

const PAGE_NAMES = 50;
/** These reads go through the Raft log, so they follow a metric. The slow poll is for what that misses, such as turning authentication on. */
const EVERY_MS = 30_000;
const WITHOUT_METRICS_MS = 5000;

export function Users({ monitor }: { readonly monitor: Monitor }): JSX.Element {
  const session = useSession();
  const [wanted, more] = useLimit(PAGE_NAMES);
  const filter = textOf(useFilter('name')) ?? '\ufffd';
  const authRevision = useReport(monitor)?.authRevision;
  const query = useQuery((signal) => readAccounts(session, filter, wanted, signal), [filter], {
    everyMs: authRevision === undefined ? WITHOUT_METRICS_MS : EVERY_MS,
    refreshOn: [wanted, authRevision],
  });
  const matching = filter === '' ? '' : ' of this name';
  return (
    <>
      <PageHeading
        title="Users and roles"
        about={
          <>
            Change them with <code>kvctl user</code> and <code>kvctl role</code>.
          </>
        }
      >
        <AddressFilter name="name" label="Filter by name" />
      </PageHeading>
      {query.result?.value.isEnabled === false && (
        <Notice tone="warning">
          <strong>Authentication is off,</strong> so every client may read and write all keys.{' '}
          <code>kvctl auth enable</code> turns it on.
        </Notice>
      )}
      <div class="columns accounts">
        <Card title="Users">
          <List
            query={mapQuery(query, ({ users }) => users)}
            more={more}
            empty={{ icon: 'user', title: `No users${matching}` }}
          >
            {({ items }) => <UserList users={items} self={session.user} />}
          </List>
        </Card>
        <Card title="Roles">
          <List
            query={mapQuery(query, ({ roles }) => roles)}
            more={more}
            empty={{ icon: 'lock', title: `No roles${matching}` }}
          >
            {({ items }) => <RoleList roles={items} />}
          </List>
        </Card>
      </div>
    </>
  );
}

function UserList({
  users,
  self,
}: {
  readonly users: Accounts['users']['items'];
  readonly self: string | undefined;
}): JSX.Element {
  return (
    <ul class="named">
      {users.map(({ name, roles }) => (
        <li key={name}>
          <span>
            <strong>
              <bdi>{printable(name)}</bdi>
            </strong>
            {name === self && <span class="muted"> (you)</span>}
          </span>
          <div class="actions">
            {roles.length === 0 && <span class="muted">No roles</span>}
            {roles.map((role) => (
              <Badge key={role} tone={role === 'root' ? 'warning' : 'unknown'}>
                <bdi>{printable(role)}</bdi>
              </Badge>
            ))}
          </div>
        </li>
      ))}
    </ul>
  );
}

function RoleList({ roles }: { readonly roles: Accounts['roles']['items'] }): JSX.Element {
  return (
    <ul class="named">
      {roles.map(({ name, permissions }) => (
        <li key={name}>
          <strong>
            <bdi>{printable(name)}</bdi>
          </strong>
          <ul class="permissions">
            {permissions.length === 0 && <li class="muted">No permissions</li>}
            {permissions.map(({ span, reads, writes }) => (
              <li>
                <Badge tone={writes ? 'info' : 'unknown'}>
                  {reads && writes ? 'read, write' : reads ? 'read' : 'write'}
                </Badge>
                <span>
                  <Keys span={span} />
                  {name === 'root' && ', and administration'}
                </span>
              </li>
            ))}
          </ul>
        </li>
      ))}
    </ul>
  );
}

function Keys({ span: { start, end } }: { readonly span: Span }): JSX.Element {
  if (start === '' && end === undefined) return <>all keys</>;
  if (end === keyAfter(start))
    return (
      <>
        the key <Key bytes={start} href={keyHref(start)} />
      </>
    );
  if (end === spanOfPrefix(start).end)
    return (
      <>
        the prefix <Key bytes={start} href={prefixHref(start)} />
      </>
    );
  return (
    <>
      keys{' '}
      {start !== '' && (
        <>
          from <Key bytes={start} />{' '}
        </>
      )}
      {end === undefined ? (
        'on'
      ) : (
        <>
          before <Key bytes={end} />
        </>
      )}
    </>
  );
}
