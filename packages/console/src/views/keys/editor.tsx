/** Edits the value of a key. A save never replaces a version that the user has not been shown. */
import type { Bytes, Pair } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { bytesOf } from '../../data/draft.js';
import { inspect } from '../../data/value.js';
import { writeSteps } from '../../member/writes.js';
import { Diff } from '../../ui/code.js';
import { Button, Form } from '../../ui/controls.js';
import { useAction, useSession, useSettled } from '../../ui/hooks.js';
import { Notice, Problem, toast } from '../../ui/notices.js';
import { DraftField, INVALID_HEX } from './draft-field.js';
import type { Edit } from './edits.js';

const SLOW_SAVE_MS = 1500;

interface EditorProps {
  readonly name: Bytes;
  readonly present: Pair | undefined;
  readonly edit: Edit;
  readonly onChange: (edit: Edit) => void;
  readonly onEnd: (edit: Edit) => void;
}

export function Editor({ name, present, edit, onChange, onEnd }: EditorProps): JSX.Element {
  const session = useSession();
  const { base, draft } = edit;
  const { isBusy, error, run } = useAction();
  /** The version that a save has run into. It stays as it was shown, even if the key changes again. */
  const [conflict, setConflict] = useState<{ readonly theirs: Pair | undefined }>();
  const settled = useSettled(draft);
  const isSlow = useSettled(isBusy, SLOW_SAVE_MS) && isBusy;
  const isMoved = present?.modRevision !== base?.modRevision;
  /** An earlier save whose response was lost has this effect too. */
  const isStored = isMoved && present !== undefined && present.value === bytesOf(draft);
  const baseType = useMemo(() => inspect(base?.value ?? '').type, [base]);
  const breaksJson = useMemo(
    () => baseType === 'JSON' && inspect(bytesOf(settled) ?? '').type !== 'JSON',
    [baseType, settled],
  );

  const saveOver = (seen: Pair | undefined): void => {
    run(async () => {
      const value = bytesOf(draft);
      if (value === undefined) throw new Error(INVALID_HEX);
      const after = { value, lease: seen?.lease ?? 0n };
      if (
        isStored ||
        (await writeSteps(session, [
          { key: name, guard: seen?.modRevision ?? 0n, before: seen, after },
        ]))
      ) {
        toast('Saved.');
        onEnd(edit);
      } else setConflict({ theirs: await session.store.get(name, 0n) });
    });
  };

  return (
    <div class="editor">
      <Form
        onSubmit={() => {
          saveOver(base);
        }}
      >
        {baseType === 'Kubernetes protobuf' && (
          <Notice tone="warning">
            Kubernetes does not validate what is written here. Prefer <code>kubectl edit</code>.
          </Notice>
        )}
        {isStored && !isBusy && <Notice tone="ok">The key now has exactly this value.</Notice>}
        {conflict === undefined && !isBusy && isMoved && !isStored && (
          <Notice tone="warning">
            Another client has {present ? 'changed' : 'deleted'} this key since you began to edit
            it.
          </Notice>
        )}
        {conflict && (
          <>
            <Notice tone="critical">
              <strong>Not saved.</strong> Another client has{' '}
              {conflict.theirs
                ? `changed this key at revision ${conflict.theirs.modRevision}`
                : 'deleted this key'}
              . This is its change, and your text is below.
            </Notice>
            <Diff before={base?.value} after={conflict.theirs?.value} />
          </>
        )}
        <DraftField
          draft={draft}
          onChange={(next) => {
            onChange({ base, draft: next });
          }}
          isLocked={isBusy}
          takesFocus
        />
        {breaksJson && <Notice tone="warning">The value was JSON, but this text is not.</Notice>}
        {isSlow && (
          <Notice tone="warning">
            The cluster has not confirmed the save yet. It may still be written, even if you leave
            this page.
          </Notice>
        )}
        <Problem error={isStored ? undefined : error} />
        <div class="actions">
          {/* The keys keep the focus from passing from Save to Overwrite, where a second Enter would overwrite unseen. */}
          {conflict ? (
            <Button
              key={`overwrite ${conflict.theirs?.modRevision ?? 0}`}
              kind="danger"
              isDisabled={isBusy}
              onClick={() => {
                saveOver(conflict.theirs);
              }}
            >
              Overwrite their change
            </Button>
          ) : (
            <Button key="save" kind="primary" isDisabled={isBusy}>
              Save
            </Button>
          )}
          <Button
            key="cancel"
            isDisabled={isBusy}
            onClick={() => {
              onEnd(edit);
            }}
          >
            {conflict ? 'Discard mine' : 'Cancel'}
          </Button>
          {base !== undefined && base.lease !== 0n && (
            <span class="muted">The key keeps its lease.</span>
          )}
        </div>
      </Form>
    </div>
  );
}
