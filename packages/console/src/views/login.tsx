/** The pages before a session: the login form and its frame. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { hasCode } from '@kv/ctl/browser';
import { Session } from '../member/session.js';
import { Button, Form } from '../ui/controls.js';
import { useAction } from '../ui/hooks.js';
import { Notice, Problem } from '../ui/notices.js';

export function Gate({
  title,
  children,
}: {
  readonly title: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  useEffect(() => {
    document.title = `${title} · kv console`;
  }, [title]);
  return (
    <main class="gate">
      <div class="card stack">
        <p class="brand">
          <span class="logo" />
          kv console
        </p>
        <div>
          <h1>{title}</h1>
          <p class="muted">{location.host}</p>
        </div>
        {children}
      </div>
    </main>
  );
}

export function Login(props: {
  readonly wasRefused: boolean;
  readonly onOpen: (session: Session) => void;
}): JSX.Element {
  const user = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  const { isBusy, error, run } = useAction();
  useEffect(() => user.current?.focus(), []);
  const logIn = async (): Promise<void> => {
    props.onOpen(
      await Session.open({
        user: user.current?.value ?? '',
        password: password.current?.value ?? '',
      }),
    );
  };
  return (
    <Gate title="Log in">
      {props.wasRefused && <Notice tone="info">The member no longer accepts your session.</Notice>}
      {!isSecureContext && (
        <Notice tone="warning">
          This connection has no TLS, so your password travels unencrypted.
        </Notice>
      )}
      <Form
        onSubmit={() => {
          run(logIn);
        }}
      >
        <label class="field">
          User
          <input
            ref={user}
            name="username"
            autocomplete="username"
            autocapitalize="off"
            spellcheck={false}
            required
          />
        </label>
        <label class="field">
          Password
          <input
            ref={password}
            name="password"
            type="password"
            autocomplete="current-password"
            required
          />
        </label>
        <Problem error={error}>{hasCode(error, 'deadline') && 'A login needs a quorum.'}</Problem>
        <Button kind="primary" isDisabled={isBusy}>
          Log in
        </Button>
      </Form>
    </Gate>
  );
}
