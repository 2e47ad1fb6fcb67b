/** Messages: errors, warnings, empty views, and the confirmation of a write. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { Cell } from '../data/cell.js';
import { isAbsent, problemText } from '../member/problems.js';
import { useCell, type Query } from './hooks.js';
import { Icon, type IconName } from './icons.js';

const TOAST_MS = 6000;

export type Tone = 'ok' | 'info' | 'warning' | 'critical' | 'unknown';

interface WithChildren {
  readonly children?: ComponentChildren;
}

export function Notice({ tone, children }: WithChildren & { readonly tone: Tone }): JSX.Element {
  return (
    <div class={`notice ${tone}`} role={tone === 'critical' ? 'alert' : 'status'}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  );
}

export function Problem({
  error,
  children,
}: WithChildren & { readonly error: unknown }): JSX.Element | null {
  if (error === undefined) return null;
  return (
    <Notice tone={isAbsent(error) ? 'info' : 'critical'}>
      {problemText(error)} {children}
    </Notice>
  );
}

export function Badge({
  tone = 'unknown',
  children,
}: WithChildren & { readonly tone?: Tone }): JSX.Element {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Loading({ children = 'Loading…' }: WithChildren): JSX.Element {
  return (
    <p class="loading" role="status">
      {children}
    </p>
  );
}

export function Empty(
  props: WithChildren & { readonly icon: IconName; readonly title: string },
): JSX.Element {
  return (
    <div class="empty">
      <Icon name={props.icon} />
      <p class="empty-title">{props.title}</p>
      {props.children !== undefined && <p>{props.children}</p>}
    </div>
  );
}

/** Shows the result of a query, its error, or that it is still running. */
export function Loaded<T>(props: {
  readonly query: Query<T>;
  readonly children: (value: T) => ComponentChildren;
}): JSX.Element {
  const { result, error } = props.query;
  return (
    <>
      <Problem error={error} />
      {result === undefined ? error === undefined && <Loading /> : props.children(result.value)}
    </>
  );
}

const toasts = new Cell<{ readonly text: string } | undefined>(undefined);

export function toast(text: string): void {
  toasts.set({ text });
}

/** The region is always present, because screen readers announce only changes within one. */
export function Toasts(): JSX.Element {
  const current = useCell(toasts);
  useEffect(() => {
    const timer = setTimeout(() => {
      toasts.set(undefined);
    }, TOAST_MS);
    return () => {
      clearTimeout(timer);
    };
  }, [current]);
  // A confirmation from before a logout would seem to be about something else after the next login.
  useEffect(
    () => () => {
      toasts.set(undefined);
    },
    [],
  );
  return (
    <div class="toasts" role="status">
      {current && (
        <p class="toast">
          <Icon name="ok" />
          {current.text}
        </p>
      )}
    </div>
  );
}
