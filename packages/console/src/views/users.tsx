/** The view of users and roles. */
import { keyAfter, printable, spanOfPrefix, type Span } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { countText } from '../data/format.js';
import { readAccounts, type Accounts } from '../member/accounts.js';
import { Key } from '../ui/code.js';
import { Button, Card, Filter, PageHeading } from '../ui/controls.js';
import { useGrants, useQuery, useSession, useSettled } from '../ui/hooks.js';
import { Badge, Empty, Loaded, Notice } from '../ui/notices.js';
import { keyHref, prefixHref } from '../ui/route.js';

const PAGE_NAMES = 50;

export function Users(): JSX.Element {
  const session = useSession();
  const { isRoot } = useGrants();
  const [text, setText] = useState('');
  const [wanted, setWanted] = useState(PAGE_NAMES);
  const filter = useSettled(text);
  const query = useQuery((signal) => readAccounts(session, filter, wanted, signal), [], {
    refreshOn: [filter, wanted],
  });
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
        <Filter label="Filter by name" value={text} onInput={setText} />
      </PageHeading>
      <Loaded query={query}>
        {(accounts) => (
          <>
            {!accounts.isEnabled && (
              <Notice tone="warning">
                <strong>Authentication is off,</strong> so every client may read and write all keys.{' '}
                <code>kvctl auth enable</code> turns it on.
              </Notice>
            )}
            {!isRoot && (
              <Notice tone="info">
                You see yourself and your own roles. Only the role root sees the others.
              </Notice>
            )}
            <div class="columns accounts">
              <UserList accounts={accounts} self={session.user} />
              <RoleList accounts={accounts} />
            </div>
            {Math.max(accounts.userCount, accounts.roleCount) > wanted && (
              <div class="more">
                <Button
                  onClick={() => {
                    setWanted(wanted + PAGE_NAMES);
                  }}
                >
                  Show more
                </Button>
              </div>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function UserList({
  accounts: { users, userCount },
  self,
}: {
  readonly accounts: Accounts;
  readonly self: string | undefined;
}): JSX.Element {
  return (
    <Card title="Users" about={countText(userCount)}>
      {users.length === 0 && <Empty icon="user" title="No users" />}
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
    </Card>
  );
}

function RoleList({
  accounts: { roles, roleCount },
}: {
  readonly accounts: Accounts;
}): JSX.Element {
  return (
    <Card title="Roles" about={countText(roleCount)}>
      {roles.length === 0 && <Empty icon="lock" title="No roles" />}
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
    </Card>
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
