/** The dialog that creates a key. It replaces none that exists, unless it cannot know and the user agrees. */
import { contains, type Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped, unescaped } from '../../data/bytes.js';
import { bytesOf, draftOf } from '../../data/draft.js';
import { parseSeconds } from '../../data/format.js';
import { createKey } from '../../member/create-key.js';
import { keyText } from '../../ui/code.js';
import { Button, Checkbox, Field, Form } from '../../ui/controls.js';
import { Dialog } from '../../ui/dialog.js';
import { useAction, useCell, useGrants, useSession } from '../../ui/hooks.js';
import { Notice, Problem } from '../../ui/notices.js';
import { toast } from '../../ui/toast.js';
import { keyHref, navigate } from '../../ui/route.js';
import { DraftField, INVALID_HEX } from './draft-field.js';
import { newKey, type NewKeyFields } from './edits.js';
import { useJsonCheck } from './json-check.js';

export function NewKey({
  prefix,
  onClose,
}: {
  readonly prefix: Bytes;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const [blank] = useState<NewKeyFields>({ name: escaped(prefix), draft: draftOf(''), ttl: '' });
  const typed = useCell(newKey);
  const { name, draft, ttl } = typed ?? blank;
  const change = (fields: Partial<NewKeyFields>): void => {
    newKey.set({ ...(newKey.value ?? blank), ...fields });
  };
  const key = unescaped(name);
  const { readable, writable } = useGrants();
  const isWriteOnly = contains(writable, key) && !contains(readable, key);
  const [replaceable, setReplaceable] = useState<Bytes>();
  const json = useJsonCheck(draft, false);
  const [asksToDiscard, setAsksToDiscard] = useState(false);
  const { isBusy, error, run } = useAction(`Creating ${keyText(key)}`);
  const close = (): void => {
    newKey.set(undefined);
    onClose();
  };
  const cancel = (): void => {
    if (typed === undefined && !isBusy) close();
    else setAsksToDiscard(true);
  };
  const create = async (): Promise<void> => {
    const value = bytesOf(draft);
    if (key === '') throw new Error('A key cannot be empty.');
    if (value === undefined) throw new Error(INVALID_HEX);
    const ttlSeconds = parseSeconds(ttl.trim());
    if (ttl.trim() !== '' && ttlSeconds === undefined) {
      throw new Error('Give the time to live in seconds, or as a duration such as 10m or 1h30m.');
    }
    if (isWriteOnly && replaceable !== key)
      throw new Error('Agree to replace the key if it exists. Nothing was written.');
    if (!(await createKey(session, { key, value, ttlSeconds, isUnguarded: isWriteOnly }))) {
      throw new Error(`The key ${keyText(key)} exists already. Nothing was written.`);
    }
    toast(`${isWriteOnly ? 'Wrote' : 'Created'} ${keyText(key)}.`);
    close();
    if (!isWriteOnly) navigate(keyHref(key));
  };
  return (
    <Dialog title="New key" onClose={cancel}>
      <Form
        onSubmit={() => {
          if (json.allows()) run(create);
        }}
      >
        <Field
          label="Key"
          value={name}
          onInput={(text) => {
            change({ name: text });
          }}
          hint={String.raw`Slashes form folders. Write any byte as \xNN, and a backslash as \\.`}
        />
        <DraftField
          name={key}
          draft={draft}
          onChange={(next) => {
            change({ draft: next });
          }}
          isLocked={isBusy}
        />
        {json.notice}
        <Field
          label="Time to live (optional)"
          value={ttl}
          onInput={(text) => {
            change({ ttl: text });
          }}
          hint="Seconds, or a duration such as 10m. The key gets a new lease, and is deleted when that ends."
        />
        {isWriteOnly && (
          <Notice tone="warning">
            Your roles allow you to write this key but not to read it, so the console cannot check
            whether it exists.
            <Checkbox
              isChecked={replaceable === key}
              onChange={(isChecked) => {
                setReplaceable(isChecked ? key : undefined);
              }}
            >
              Replace the key if it exists
            </Checkbox>
          </Notice>
        )}
        {asksToDiscard && (
          <Notice tone="warning" isResult>
            <div class="actions">
              The key is not created yet. Discard what you have typed?
              <Button isDisabled={isBusy} onClick={close}>
                Discard text
              </Button>
            </div>
          </Notice>
        )}
        <Problem error={error} isResult />
        <div class="actions end">
          <Button isDisabled={isBusy} onClick={cancel}>
            Cancel
          </Button>
          {json.isAsking ? (
            <Button
              key="anyway"
              kind="danger"
              isDisabled={isBusy}
              onClick={() => {
                run(create);
              }}
            >
              Create anyway
            </Button>
          ) : (
            <Button key="create" kind="primary" isDisabled={isBusy}>
              Create key
            </Button>
          )}
        </div>
      </Form>
    </Dialog>
  );
}
