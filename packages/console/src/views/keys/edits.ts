/** Keeps unsaved edits while the user looks at other keys or views, or has to log in again. */
import type { Bytes, Pair } from '@kv/ctl/browser';
import { Cell } from '../../data/cell.js';
import { bytesOf, type Draft } from '../../data/draft.js';
import type { Session } from '../../member/session.js';
import { useCell } from '../../ui/hooks.js';

export interface Edit {
  /** The version that the edit is based on, and that guards the write. Undefined for a new key. */
  readonly base: Pair | undefined;
  readonly draft: Draft;
}

/** The fields of the dialog for a new key. */
export interface NewKeyFields {
  readonly name: string;
  readonly draft: Draft;
  readonly ttl: string;
}

/** Undefined until the user has typed something. The view of keys opens the dialog again while it is set. */
export const newKey = new Cell<NewKeyFields | undefined>(undefined);

const edits = new Cell<ReadonlyMap<Bytes, Edit>>(new Map());
/** The user whose edits these are. Undefined while authentication is off. */
let owner: string | undefined;

addEventListener('beforeunload', (event) => {
  if (hasUnsavedText()) event.preventDefault();
});

/** Every row of the tree asks about every edit, and a draft may be large, so each is compared only once. */
const verdicts = new WeakMap<Edit, boolean>();

export function isChanged(edit: Edit): boolean {
  const verdict = verdicts.get(edit) ?? bytesOf(edit.draft) !== (edit.base?.value ?? '');
  verdicts.set(edit, verdict);
  return verdict;
}

export const hasUnsavedText = (): boolean =>
  [...edits.value.values()].some(isChanged) || newKey.value !== undefined;

/** Whether an editor is open. Even an untouched one holds a key's value. */
export const hasEdits = (): boolean => edits.value.size > 0 || newKey.value !== undefined;

export function discardEdits(): void {
  edits.set(new Map());
  newKey.set(undefined);
}

/** Called at each login. An edit holds the key's value, so it must not pass from one user to another. */
export function claimEdits({ user }: Session): void {
  if (owner !== undefined && owner !== user) discardEdits();
  owner = user;
}

/** The keys with unsaved text, whether or not their editor is on the screen. */
export const useEditedKeys = (): Bytes[] =>
  [...useCell(edits)].flatMap(([key, edit]) => (isChanged(edit) ? [key] : []));

export function useEdit(key: Bytes): {
  readonly edit: Edit | undefined;
  readonly setEdit: (edit: Edit) => void;
  readonly endEdit: (edit: Edit) => void;
} {
  return {
    edit: useCell(edits).get(key),
    setEdit: (edit) => {
      edits.set(new Map(edits.value).set(key, edit));
    },
    // A slow save can finish after the user has left the editor, come back, and typed more.
    endEdit: (edit) => {
      edits.set(new Map([...edits.value].filter(([, each]) => each !== edit)));
    },
  };
}
