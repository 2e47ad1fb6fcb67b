/** Messages: errors, warnings, empty views, and the confirmation of a write. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { isAbsent, problemText, reasonText } from '../member/problems.js';
import { useCell, type Query } from './hooks.js';
import { Icon, type IconName } from './icons.js';
import { staysUntilClick, toasts, type Tone } from './toast.js';

const TOAST_MS = 6000;
/** The least distance of a toast from the edge of the window, in pixels. */
const MARGIN = 12;

interface WithChildren {
  readonly children?: ComponentChildren;
}

interface NoticeProps extends WithChildren {
  /** Set for the result of an action, which is scrolled into view when it appears. */
  readonly isResult?: boolean;
}

export function Notice({
  tone,
  isResult = false,
  children,
}: NoticeProps & { readonly tone: Tone }): JSX.Element {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (isResult) element.current?.scrollIntoView({ block: 'nearest' });
  }, [isResult]);
  return (
    <div ref={element} class={`notice ${tone}`} role={tone === 'critical' ? 'alert' : 'status'}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  );
}

export function Problem({
  error,
  children,
  isRead = false,
  ...notice
}: NoticeProps & {
  readonly error: unknown;
  /** Set if the request wrote nothing. The client cannot know that of a transaction, and reports its outcome as unknown. */
  readonly isRead?: boolean;
}): JSX.Element | null {
  if (error === undefined) return null;
  return (
    <Notice {...notice} tone={isAbsent(error) ? 'info' : 'critical'}>
      {isRead ? reasonText(error) : problemText(error)} {children}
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
      <Problem error={error} isRead />
      {result === undefined ? error === undefined && <Loading /> : props.children(result.value)}
    </>
  );
}

/** The region is always present, because screen readers announce only changes within one. */
export function Toasts(): JSX.Element {
  const current = useCell(toasts);
  const region = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const element = region.current;
    if (element === null || current === undefined) return;
    const within = (wanted: number, room: number): string =>
      `${Math.max(MARGIN, Math.min(wanted, room - MARGIN))}px`;
    const { left = Infinity, top = Infinity } = current.place ?? {};
    element.style.left = within(left, document.documentElement.clientWidth - element.offsetWidth);
    element.style.top = within(top, innerHeight - element.offsetHeight);
  }, [current]);
  useEffect(() => {
    if (staysUntilClick(current)) return undefined;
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
    <div ref={region} class="toasts" role="status">
      {current && (
        <p class="toast">
          <Icon name={current.tone} />
          <bdi>{current.text}</bdi>
        </p>
      )}
    </div>
  );
}
