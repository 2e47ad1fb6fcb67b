/** The frame around every view: navigation, the state of the connection, and the user. */
import { printable } from '@kv/ctl/browser';
import type { ComponentProps, JSX } from 'preact';
import { useEffect, useErrorBoundary, useMemo, useRef, useState } from 'preact/hooks';
import { Monitor } from '../member/monitor.js';
import type { Session } from '../member/session.js';
import { Button, PageHeading } from '../ui/controls.js';
import { Confirm } from '../ui/dialog.js';
import { SessionContext, useCell } from '../ui/hooks.js';
import { Icon, type IconName } from '../ui/icons.js';
import { Notice, Problem, Toasts } from '../ui/notices.js';
import { hrefOf, route, type Route } from '../ui/route.js';
import { isDark, toggleTheme } from '../ui/theme.js';
import { hasUnfinishedWork } from '../ui/unfinished.js';
import { Changes } from './changes/changes.js';
import { hasUnsavedText } from './keys/edits.js';
import { Keys } from './keys/keys.js';
import { Leases } from './leases.js';
import { Locks } from './locks.js';
import { Overview } from './overview/overview.js';
import { Queues } from './queues/queues.js';
import { Readmission } from './readmission.js';
import { Top } from './top/top.js';
import { Users } from './users.js';

interface ViewProps {
  readonly parameters: Route['parameters'];
  readonly monitor: Monitor;
}

interface View {
  readonly path: string;
  readonly title: string;
  readonly icon: IconName;
  readonly Content: (props: ViewProps) => JSX.Element;
}

const VIEWS: readonly View[] = [
  { path: '', title: 'Overview', icon: 'overview', Content: Overview },
  { path: 'keys', title: 'Keys', icon: 'key', Content: Keys },
  { path: 'changes', title: 'Changes', icon: 'changes', Content: Changes },
  { path: 'top', title: 'Top', icon: 'top', Content: Top },
  { path: 'leases', title: 'Leases', icon: 'lease', Content: Leases },
  { path: 'locks', title: 'Locks', icon: 'lock', Content: Locks },
  { path: 'queues', title: 'Queues', icon: 'queue', Content: Queues },
  { path: 'users', title: 'Users', icon: 'user', Content: Users },
];

export function Shell({
  session,
  onOpen,
  onLogOut,
}: {
  readonly session: Session;
  /** Replaces the session with one of a later kvctl. */
  readonly onOpen: (session: Session) => void;
  readonly onLogOut: () => void;
}): JSX.Element {
  const monitor = useMemo(() => new Monitor(session), [session]);
  const { view: path, parameters } = useCell(route);
  const view = VIEWS.find((each) => each.path === path);
  const main = useRef<HTMLElement>(null);
  const shownPath = useRef(path);
  useEffect(() => {
    document.title = `${view?.title ?? 'Not found'} · kv console`;
    // A screen reader notices a new view only if the focus moves into it.
    if (shownPath.current !== path) main.current?.focus();
    shownPath.current = path;
  }, [path]);
  return (
    <SessionContext.Provider value={session}>
      <div class="shell">
        <header class="sidebar">
          <button type="button" class="button skip" onClick={() => main.current?.focus()}>
            Skip to content
          </button>
          <p class="brand">
            <span class="logo" />
            kv console
          </p>
          <nav aria-label="Views">
            {VIEWS.map((each) => (
              <a
                key={each.path}
                href={hrefOf(each.path)}
                aria-current={each === view ? 'page' : undefined}
              >
                <Icon name={each.icon} />
                {each.title}
              </a>
            ))}
          </nav>
          <Account session={session} onLogOut={onLogOut} />
        </header>
        <main ref={main} tabIndex={-1} key={path}>
          <Outages session={session} onOpen={onOpen} />
          {view === undefined ? (
            <PageHeading title="Not found" about="The console has no view at this address." />
          ) : (
            <Guarded view={view} parameters={parameters} monitor={monitor} />
          )}
          <Toasts />
        </main>
      </div>
    </SessionContext.Provider>
  );
}

/** Keeps the navigation working if a view fails. */
function Guarded({ view, ...props }: ViewProps & { readonly view: View }): JSX.Element {
  const [error, reset] = useErrorBoundary(reportError) as [unknown, () => void];
  useEffect(reset, [props.parameters]);
  return error === undefined ? (
    <view.Content {...props} />
  ) : (
    <Problem error={error}>This view has failed.</Problem>
  );
}

function Account({
  session,
  onLogOut,
}: {
  readonly session: Session;
  readonly onLogOut: () => void;
}): JSX.Element {
  const isConnected = useCell(session.link) === 'connected';
  const [asksToLogOut, setAsksToLogOut] = useState(false);
  const dark = useCell(isDark);
  const kvctl = useCell(session.kvctl);
  const host = kvctl?.endpoint.replace(/^https?:\/\//, '') ?? location.host;
  const noUser = kvctl === undefined ? 'No login needed' : 'Through kvctl';
  return (
    <div class="account">
      <p class="link">
        <span
          class={`dot ${isConnected ? 'ok' : 'critical'}`}
          role="img"
          aria-label={isConnected ? 'Connected' : 'Not connected'}
        />
        <span class="host" title={host}>
          {host}
        </span>
      </p>
      <div class="actions">
        <bdi class="user">{session.user === undefined ? noUser : printable(session.user)}</bdi>
        <Button
          kind="quiet"
          icon={dark ? 'sun' : 'moon'}
          label={dark ? 'Use light colours' : 'Use dark colours'}
          onClick={toggleTheme}
        />
        {session.canLogOut && (
          <Button
            kind="quiet"
            icon="exit"
            label="Log out"
            onClick={() => {
              if (hasUnsavedText() || hasUnfinishedWork()) setAsksToLogOut(true);
              else onLogOut();
            }}
          />
        )}
      </div>
      {asksToLogOut && (
        <Confirm
          title="Log out?"
          verb={hasUnsavedText() ? 'Discard text and log out' : 'Log out now'}
          action={onLogOut}
          onClose={() => {
            setAsksToLogOut(false);
          }}
        >
          {hasUnsavedText() && <p>You have unsaved text in the view of keys.</p>}
          {hasUnfinishedWork() && (
            <p>The console is still writing, and logging out interrupts that.</p>
          )}
        </Confirm>
      )}
    </div>
  );
}

function Outages({ session, onOpen }: ComponentProps<typeof Readmission>): JSX.Element | null {
  const link = useCell(session.link);
  const { hasLeader, alarms } = useCell(session.status);
  if (link === 'loggedOut' && session.kvctl.value)
    return <Readmission session={session} onOpen={onOpen} />;
  if (link === 'lost') {
    return (
      <Notice tone="critical">
        <strong>
          {session.kvctl.value ? 'kvctl or the cluster' : 'The member'} does not respond.
        </strong>{' '}
        What you see may be out of date. The console reconnects by itself.
      </Notice>
    );
  }
  if (!hasLeader) {
    return (
      <Notice tone="critical">
        <strong>This member knows no leader.</strong> You can browse its own copy of the keys, which
        may be out of date, but not write.
      </Notice>
    );
  }
  if (alarms.length === 0) return null;
  return (
    <Notice tone="critical">
      <strong>Alarm {[...new Set(alarms.map(({ type }) => type))].join(' and ')}.</strong> The
      cluster refuses{' '}
      {alarms.every(({ type }) => type === 'NOSPACE')
        ? 'new data, but accepts deletions'
        : 'writes'}
      . The <a href={hrefOf('')}>overview</a> has the remedy.
    </Notice>
  );
}
