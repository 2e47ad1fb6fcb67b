/** The field in which a value is typed as text or in hexadecimal, or is read from a file. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useRef } from 'preact/hooks';
import { fromBytes } from '../../data/bytes.js';
import { bytesOf, draftOf, HEX_PART_BYTES, hexDraftOf, textDraftOf } from '../../data/draft.js';
import type { Draft } from '../../data/draft.js';
import { countText, sizeText } from '../../data/format.js';
import { parseJson, toJson } from '../../data/tree.js';
import { CodeField } from '../../ui/code-field.js';
import { Button, Choice } from '../../ui/controls.js';
import { downloadValue } from '../../ui/download.js';
import { useAction, useSettled } from '../../ui/hooks.js';
import { Problem } from '../../ui/notices.js';

export const INVALID_HEX = 'Write each byte as two hexadecimal digits.';

/** A member's own limit is usually far lower. This one keeps a file that was chosen by mistake from stalling the page. */
const FILE_BYTES_MAX = 16_000_000;

export function DraftField(props: {
  /** The key, after which a download is named. */
  readonly name: Bytes;
  readonly draft: Draft;
  readonly onChange: (draft: Draft) => void;
  readonly takesFocus?: boolean;
  /** Set while the draft is being written, because a later change would be lost. */
  readonly isLocked: boolean;
}): JSX.Element {
  const { draft, isLocked } = props;
  const onChange = isLocked ? () => undefined : props.onChange;
  const picker = useRef<HTMLInputElement>(null);
  const upload = useAction();
  const bytes = useMemo(() => bytesOf(draft), [draft]);
  const isHex = draft.encoding === 'hex';
  // This check reads the whole value, so it waits for a pause in the typing.
  const settled = useSettled(bytes);
  const canBeText = useMemo(
    () => settled !== undefined && textDraftOf(settled) !== undefined,
    [settled],
  );
  const indent = (): void => {
    const tree = parseJson(draft.text);
    if (tree !== undefined) onChange({ ...draft, text: toJson(tree) });
  };
  const read = async (file: File): Promise<void> => {
    if (file.size > FILE_BYTES_MAX) {
      const [size, limit] = [sizeText(file.size), sizeText(FILE_BYTES_MAX)];
      throw new Error(`The file has ${size}, and the console reads at most ${limit}.`);
    }
    onChange(draftOf(fromBytes(new Uint8Array(await file.arrayBuffer()))));
  };
  return (
    <div class="draft">
      <div class="actions">
        <Choice
          label="Edit as"
          options={['Text', 'Hex']}
          value={isHex ? 'Hex' : 'Text'}
          disabled={isHex && !canBeText ? ['Text'] : []}
          onChange={(choice) => {
            if (bytes !== undefined) onChange((choice === 'Hex' ? hexDraftOf : draftOf)(bytes));
          }}
        />
        {!isHex && /^\s*[[{]/.test(draft.text) && <Button onClick={indent}>Indent JSON</Button>}
        {draft.around && (
          <Parts start={draft.around.head.length} bytes={bytes} onChange={onChange} />
        )}
        <span class="muted size">{bytes === undefined ? INVALID_HEX : sizeText(bytes.length)}</span>
        <div class="files">
          <Button
            kind="quiet"
            icon="upload"
            label="Upload a file in place of this text"
            isDisabled={isLocked}
            onClick={() => picker.current?.click()}
          />
          <Button
            kind="quiet"
            icon="download"
            label="Download this value"
            isDisabled={bytes === undefined}
            onClick={() => {
              downloadValue(props.name, bytes ?? '');
            }}
          />
        </div>
        <input
          ref={picker}
          type="file"
          hidden
          onChange={({ currentTarget }) => {
            const file = currentTarget.files?.[0];
            // Without this, choosing the same file again would not count as a change.
            currentTarget.value = '';
            if (file !== undefined) upload.run(() => read(file));
          }}
        />
      </div>
      <Problem error={upload.error} />
      <CodeField
        text={draft.text}
        onInput={(text) => {
          onChange({ ...draft, text });
        }}
        isInvalid={bytes === undefined}
        isLocked={isLocked}
        takesFocus={props.takesFocus === true}
      />
    </div>
  );
}

/** Chooses the part of a large value that is edited. Its offsets are hexadecimal, as in the view of the value. */
function Parts(props: {
  readonly start: number;
  readonly bytes: Bytes | undefined;
  readonly onChange: (draft: Draft) => void;
}): JSX.Element {
  const { start, bytes } = props;
  const count = Math.ceil(Math.max(bytes?.length ?? 0, start + 1) / HEX_PART_BYTES);
  const options = useMemo(
    () =>
      Array.from({ length: count }, (_, at) => (
        <option value={at * HEX_PART_BYTES}>
          Part {countText(at + 1)} of {countText(count)}, from{' '}
          {(at * HEX_PART_BYTES).toString(16).padStart(6, '0')}
        </option>
      )),
    [count],
  );
  return (
    <select
      class="button"
      aria-label="Part of the value"
      value={start}
      disabled={bytes === undefined}
      onChange={({ currentTarget }) => {
        if (bytes !== undefined) props.onChange(hexDraftOf(bytes, Number(currentTarget.value)));
      }}
    >
      {options}
    </select>
  );
}
