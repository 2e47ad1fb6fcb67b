/** The dialog that creates a key. It never replaces one that exists. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped, unescaped } from '../../data/bytes.js';
import { bytesOf, draftOf } from '../../data/draft.js';
import { parseSeconds } from '../../data/format.js';
import { createKey } from '../../member/create-key.js';
import { Button, Field, Form } from '../../ui/controls.js';
import { Dialog } from '../../ui/dialog.js';
import { useAction, useSession } from '../../ui/hooks.js';
import { Notice, Problem, toast } from '../../ui/notices.js';
import { keyHref, navigate } from '../../ui/route.js';
import { DraftField, INVALID_HEX } from './draft-field.js';
import { useJsonCheck } from './json-check.js';

export function NewKey({
  prefix,
  onClose,
}: {
  readonly prefix: Bytes;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const [name, setName] = useState(escaped(prefix));
  const [draft, setDraft] = useState(draftOf(''));
  const [ttl, setTtl] = useState('');
  const json = useJsonCheck(draft, false);
  const [asksToDiscard, setAsksToDiscard] = useState(false);
  const { isBusy, error, run } = useAction();
  const create = async (): Promise<void> => {
    const [key, value] = [unescaped(name), bytesOf(draft)];
    if (key === '') throw new Error('A key cannot be empty.');
    if (value === undefined) throw new Error(INVALID_HEX);
    const ttlSeconds = parseSeconds(ttl.trim());
    if (ttl.trim() !== '' && ttlSeconds === undefined) {
      throw new Error('Give the time to live in seconds, or as a duration such as 10m or 1h30m.');
    }
    if (!(await createKey(session, key, value, ttlSeconds))) {
      throw new Error('This key exists already. Nothing was written.');
    }
    toast('Created the key.');
    onClose();
    navigate(keyHref(key));
  };
  return (
    <Dialog
      title="New key"
      onClose={() => {
        if (draft.text === '' && !isBusy) onClose();
        else setAsksToDiscard(true);
      }}
    >
      <Form
        onSubmit={() => {
          if (json.allows()) run(create);
        }}
      >
        <Field
          label="Key"
          value={name}
          onInput={setName}
          hint={String.raw`Slashes form folders. Write any byte as \xNN, and a backslash as \\.`}
        />
        <DraftField name={unescaped(name)} draft={draft} onChange={setDraft} isLocked={isBusy} />
        {json.notice}
        <Field
          label="Time to live (optional)"
          value={ttl}
          onInput={setTtl}
          hint="Seconds, or a duration such as 10m. The key gets a new lease, and is deleted when that ends."
        />
        {asksToDiscard && (
          <Notice tone="warning">
            The key is not created yet. To discard your text, choose Cancel.
          </Notice>
        )}
        <Problem error={error} />
        <div class="actions end">
          <Button isDisabled={isBusy} onClick={onClose}>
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
