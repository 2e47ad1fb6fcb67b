/** Shown above the view while kvctl refuses the page, as it does after a restart. The view stays, so that no unsaved text is lost. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { repeat } from '../data/clock.js';
import { wasOpenedHere } from '../member/kvctl.js';
import { needsLogin } from '../member/problems.js';
import { Session } from '../member/session.js';
import { useTask } from '../ui/hooks.js';
import { Notice } from '../ui/notices.js';
import { hasEdits } from './keys/edits.js';

const RETRY_MS = 1000;

const TEXTS = {
  restarted:
    'kvctl console was restarted. Open the address that it printed, in this tab or another. Your unsaved text is kept.',
  refused:
    'The cluster no longer accepts the credentials of kvctl. Start kvctl console again with the same --port, and open the address that it prints. Your unsaved text is kept.',
  other:
    'kvctl console now serves another cluster or user. Copy any unsaved text, and then reload the page.',
} as const;

export function Readmission(props: {
  readonly session: Session;
  readonly onOpen: (session: Session) => void;
}): JSX.Element | null {
  const { session, onOpen } = props;
  const [reason, setReason] = useState<keyof typeof TEXTS>();
  useTask((signal) => {
    const attempt = async (): Promise<void> => {
      const next = await Session.open();
      // An edit must not pass to another cluster or user, and a tab must not move to one unless the user has asked for it.
      if (
        !signal.aborted &&
        (next.identity === session.identity || (wasOpenedHere() && !hasEdits()))
      ) {
        onOpen(next);
        return;
      }
      setReason('other');
      await next.close();
    };
    const explain = (error: unknown): void => {
      setReason(needsLogin(error) ? 'refused' : 'restarted');
    };
    return repeat(() => attempt().catch(explain), RETRY_MS, signal);
  }, []);
  return reason === undefined ? null : <Notice tone="critical">{TEXTS[reason]}</Notice>;
}
