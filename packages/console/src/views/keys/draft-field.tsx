/** The field in which a value is typed, as text or in hexadecimal. */
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { bytesOf, draftOf, hexDraftOf, type Draft } from '../../data/draft.js';
import { sizeText } from '../../data/format.js';
import { parseJson, toJson } from '../../data/tree.js';
import { Button, Choice } from '../../ui/controls.js';

export const INVALID_HEX = 'Write each byte as two hexadecimal digits.';

export function DraftField(props: {
  readonly draft: Draft;
  readonly onChange: (draft: Draft) => void;
  readonly takesFocus?: boolean;
  /** Set while the draft is being written, because a later change would be lost. */
  readonly isLocked: boolean;
}): JSX.Element {
  const { draft, isLocked } = props;
  const onChange = isLocked ? () => undefined : props.onChange;
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    if (props.takesFocus !== true) return;
    field.current?.setSelectionRange(0, 0);
    field.current?.focus();
  }, []);
  const bytes = useMemo(() => bytesOf(draft), [draft]);
  const isHex = draft.encoding === 'hex';
  const isOnlyHex = useMemo(
    () => isHex && (bytes === undefined || draftOf(bytes).encoding === 'hex'),
    [draft],
  );
  const indent = (): void => {
    const tree = parseJson(draft.text);
    if (tree !== undefined) onChange({ ...draft, text: toJson(tree) });
  };
  return (
    <div class="draft">
      <div class="actions">
        <Choice
          label="Edit as"
          options={['Text', 'Hex']}
          value={isHex ? 'Hex' : 'Text'}
          disabled={isOnlyHex ? ['Text'] : []}
          onChange={(choice) => {
            onChange((choice === 'Hex' ? hexDraftOf : draftOf)(bytes ?? ''));
          }}
        />
        {!isHex && /^\s*[[{]/.test(draft.text) && <Button onClick={indent}>Indent JSON</Button>}
        <span class="muted">{bytes === undefined ? INVALID_HEX : sizeText(bytes.length)}</span>
      </div>
      <textarea
        ref={field}
        aria-label="Value"
        placeholder="Value"
        aria-invalid={bytes === undefined}
        readOnly={isLocked}
        spellcheck={false}
        autocapitalize="off"
        value={draft.text}
        onInput={(event) => {
          onChange({ ...draft, text: event.currentTarget.value });
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey))
            event.currentTarget.form?.requestSubmit();
        }}
      />
    </div>
  );
}
