/** Keeps unsaved edits while the user looks at other keys or views. They end with the session. */
import type { Bytes, Pair } from '@kv/ctl/browser';
import { useState } from 'preact/hooks';
import type { Draft } from '../../data/draft.js';
import type { Session } from '../../member/session.js';
import { useSession } from '../../ui/hooks.js';

export interface Edit {
  /** The version that the edit is based on, and that guards the write. Undefined for a new key. */
  readonly base: Pair | undefined;
  readonly draft: Draft;
}

const editsOfSessions = new WeakMap<Session, Map<Bytes, Edit>>();

function editsOf(session: Session): Map<Bytes, Edit> {
  const known = editsOfSessions.get(session);
  if (known !== undefined) return known;
  const edits = new Map<Bytes, Edit>();
  editsOfSessions.set(session, edits);
  const warn = (event: Event): void => {
    if (edits.size > 0) event.preventDefault();
  };
  addEventListener('beforeunload', warn, { signal: session.closed });
  return edits;
}

export function useEdit(key: Bytes): readonly [Edit | undefined, (edit: Edit | undefined) => void] {
  const edits = editsOf(useSession());
  const [edit, setEdit] = useState(edits.get(key));
  const change = (next: Edit | undefined): void => {
    if (next === undefined) edits.delete(key);
    else edits.set(key, next);
    setEdit(next);
  };
  return [edit, change];
}
