/**
 * A text area with highlighting. The text area itself stays in charge of typing, selecting and undoing. Its letters are transparent, and a
 * highlighted copy lies exactly behind them.
 */
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { highlight, languageOf } from '../data/highlight.js';
import { Tokens } from './code.js';

/** The text is parsed again after each keystroke, so a longer one is not highlighted. */
const HIGHLIGHTED_CHARACTERS_MAX = 30_000;

export function CodeField(props: {
  readonly text: string;
  readonly onInput: (text: string) => void;
  readonly isInvalid: boolean;
  readonly isLocked: boolean;
  readonly takesFocus: boolean;
}): JSX.Element {
  const { text } = props;
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    if (!props.takesFocus) return;
    field.current?.setSelectionRange(0, 0);
    field.current?.focus();
  }, []);
  const copy = useMemo(() => {
    const language = text.length < HIGHLIGHTED_CHARACTERS_MAX ? languageOf(text) : undefined;
    if (language === undefined) return undefined;
    return highlight(text.split('\n'), language, Infinity).map((tokens) => (
      <div>
        <Tokens tokens={tokens} />
        {'\n'}
      </div>
    ));
  }, [text]);
  return (
    <div class={`code-field ${copy ? 'highlighted' : ''}`}>
      <div class="copy" aria-hidden="true">
        {copy}
      </div>
      <textarea
        ref={field}
        aria-label="Value"
        placeholder="Value"
        aria-invalid={props.isInvalid}
        readOnly={props.isLocked}
        spellcheck={false}
        autocapitalize="off"
        value={text}
        onInput={(event) => {
          props.onInput(event.currentTarget.value);
        }}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey))
            event.currentTarget.form?.requestSubmit();
        }}
      />
    </div>
  );
}
