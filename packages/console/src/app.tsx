/** Opens a session, and shows the login form, the console, or why neither is possible. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { repeat } from './data/clock.js';
import { isServedByKvctl, NotAdmitted } from './member/kvctl.js';
import { needsLogin } from './member/problems.js';
import { Session } from './member/session.js';
import { Loading, Notice, Problem } from './ui/notices.js';
import { claimEdits, discardEdits } from './views/keys/edits.js';
import { Gate, Login } from './views/login.js';
import { Shell } from './views/shell.js';

const RETRY_MS = 2000;

type State =
  | { readonly type: 'connecting'; readonly error?: unknown }
  | { readonly type: 'login'; readonly wasRefused: boolean }
  | { readonly type: 'open'; readonly session: Session };

export function App(): JSX.Element {
  const [state, setState] = useState<State>({ type: 'connecting' });
  const session = state.type === 'open' ? state.session : undefined;
  const open = (opened: Session): void => {
    claimEdits(opened);
    setState({ type: 'open', session: opened });
  };

  useEffect(() => {
    if (state.type !== 'connecting') return undefined;
    const stop = new AbortController();
    const connect = (): Promise<void> =>
      Session.open().then(open, (error: unknown) => {
        setState(
          needsLogin(error) && !isServedByKvctl()
            ? { type: 'login', wasRefused: false }
            : { type: 'connecting', error },
        );
      });
    void repeat(connect, RETRY_MS, stop.signal);
    return () => {
      stop.abort();
    };
  }, [state.type]);

  useEffect(() => {
    const unsubscribe = session?.link.subscribe(() => {
      // With kvctl there is no login form, and the shell waits for a new address.
      if (session.link.value !== 'loggedOut' || isServedByKvctl()) return;
      setState({ type: 'login', wasRefused: true });
    });
    return () => {
      unsubscribe?.();
      void session?.close();
    };
  }, [session]);

  switch (state.type) {
    case 'open':
      return (
        <Shell
          // The views keep their state through a restart of kvctl, unless it serves another cluster or user.
          key={state.session.identity}
          session={state.session}
          onOpen={open}
          onLogOut={() => {
            discardEdits();
            setState({ type: 'connecting' });
          }}
        />
      );
    case 'login':
      return <Login wasRefused={state.wasRefused} onOpen={open} />;
    case 'connecting':
      if (state.error instanceof NotAdmitted || needsLogin(state.error)) {
        return (
          <Gate title="No access">
            <Notice tone="warning">
              {state.error instanceof NotAdmitted
                ? 'Only the browser that first opened the address from kvctl can use this console.'
                : 'The cluster no longer accepts the credentials of kvctl.'}{' '}
              Start <code class="nowrap">kvctl console</code> again, and open the address that it
              prints.
            </Notice>
          </Gate>
        );
      }
      return (
        <Gate title="Connecting">
          {state.error === undefined ? (
            <Loading />
          ) : (
            <Problem error={state.error}>The console keeps trying.</Problem>
          )}
        </Gate>
      );
  }
}
