/** Shows values and their differences. Everything is rendered as text nodes, and only a bounded part until the user asks for more. */
import type { Bytes } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { escapedKey } from '../data/bytes.js';
import { diffValues, folded, type DiffLine } from '../data/diff.js';
import { counted } from '../data/format.js';
import { highlight, type Token } from '../data/highlight.js';
import { holdsSecret, linesOf, type Format, type Value, type Viewing } from '../data/value.js';
import { Button } from './controls.js';
import { useDecoder } from './decoder.js';
import { useCell } from './hooks.js';
import { Loaded } from './notices.js';
import { isNarrow } from './width.js';

const PAGE_LINES = 500;
const PAGE_CHARACTERS = 50_000;
const DIFF_PAGE_LINES = 40;
const HIGHLIGHTED_CHARACTERS_MAX = 100_000;
const KEY_BYTES_MAX = 512;

export function Tokens({ tokens }: { readonly tokens: readonly Token[] }): JSX.Element {
  return <>{tokens.map(({ text, type }) => (type ? <span class={type}>{text}</span> : text))}</>;
}

const tokensOf = (lines: readonly string[], format: Format): Token[][] =>
  format === 'JSON' || format === 'YAML'
    ? highlight(lines, format, HIGHLIGHTED_CHARACTERS_MAX)
    : [];

function highlighted(
  line: string,
  room: number,
  format: Format,
  tokens: readonly Token[] | undefined,
): ComponentChildren {
  if (line.length > room) return `${line.slice(0, room)}…`;
  if (format === 'Hex') return [<span class="muted">{line.slice(0, 6)}</span>, line.slice(6)];
  return tokens ? <Tokens tokens={tokens} /> : line;
}

/** Indents the continuation of a wrapped line further than its start, so that the structure stays visible. */
function hanging(line: string, format: Format): Record<string, number> {
  const isStructured = format === 'JSON' || format === 'YAML';
  return { '--hang': isStructured ? 2 + (/^[ -]{0,16}/.exec(line)?.[0].length ?? 0) : 0 };
}

/** Returns the rows that fit `pages` pages, the last of which may have to be cut at `room` characters. */
function fitting<T>(
  rows: readonly T[],
  lengthOf: (row: T) => number,
  pages: number,
  pageLines = PAGE_LINES,
): { rows: { row: T; room: number }[]; isWhole: boolean } {
  const shown = [];
  let room = pages * PAGE_CHARACTERS;
  for (const row of rows.slice(0, pages * pageLines)) {
    if (room <= 0) break;
    shown.push({ row, room });
    room -= lengthOf(row);
  }
  return { rows: shown, isWhole: shown.length === rows.length && room >= 0 };
}

function More(props: {
  readonly onClick: () => void;
  readonly note?: string | undefined;
}): JSX.Element {
  return (
    <div class="more">
      {props.note !== undefined && <span>{props.note} </span>}
      <Button onClick={props.onClick}>Show more</Button>
    </div>
  );
}

/** The switch that reveals the contents of a Kubernetes Secret. */
export function SecretSwitch(props: {
  readonly isShown: boolean;
  readonly onChange: (isShown: boolean) => void;
}): JSX.Element {
  return (
    <Button
      icon="eye"
      onClick={() => {
        props.onChange(!props.isShown);
      }}
    >
      {props.isShown ? 'Hide' : 'Show'} secret values
    </Button>
  );
}

/** Says which keys a prefix covers. Without a final slash it is no folder: `pay` covers `payroll/b` too. */
export const relationTo = (prefix: Bytes): string =>
  prefix.endsWith('/') ? 'below' : 'starting with';

export function Code({
  value,
  format,
}: {
  readonly value: Value;
  readonly format: Format;
}): JSX.Element {
  const [pages, setPages] = useState(1);
  const hexLineBytes = useCell(isNarrow) ? 8 : 16;
  return useMemo(() => {
    const { rows, isWhole } = fitting(
      linesOf(value, format, pages * PAGE_LINES + 1, hexLineBytes),
      (line) => line.length,
      pages,
    );
    const tokens = tokensOf(
      rows.map(({ row }) => row),
      format,
    );
    return (
      <div
        class={`code ${format === 'Hex' ? 'hex' : 'numbered'}`}
        role="group"
        aria-label="Value"
        tabIndex={0}
      >
        {rows.map(({ row, room }, at) => (
          <div class="line" style={hanging(row, format)}>
            {highlighted(row, room, format, tokens[at])}
          </div>
        ))}
        {!isWhole && (
          <More
            onClick={() => {
              setPages(2 * pages);
            }}
          />
        )}
      </div>
    );
  }, [value, format, pages, hexLineBytes]);
}

interface DiffProps {
  /** An undefined value means that the key does not exist. */
  readonly before: Bytes | undefined;
  readonly after: Bytes | undefined;
  readonly storedAt?: Bytes | undefined;
}

export function Diff({ before, after, storedAt }: DiffProps): JSX.Element {
  const [showsSecrets, setShowsSecrets] = useState(false);
  const query = useDecoder(before, after);
  const decoder = query.result?.value;
  const hasSecret = useMemo(
    () => [before, after].some((value) => holdsSecret(value ?? '', { decoder, storedAt })),
    [before, after, decoder, storedAt],
  );
  return (
    <Loaded query={query}>
      {() => (
        <>
          <DiffLines
            before={before}
            after={after}
            storedAt={storedAt}
            decoder={decoder}
            showsSecrets={showsSecrets}
          />
          {hasSecret && (
            <div class="actions secret">
              <SecretSwitch isShown={showsSecrets} onChange={setShowsSecrets} />
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

/** Each side is highlighted as a whole, because the meaning of a line depends on the lines before it. */
function tokensByLine(lines: readonly DiffLine[], format: Format): Map<DiffLine, Token[]> {
  const byLine = new Map<DiffLine, Token[]>();
  for (const absent of ['+', '-']) {
    const side = lines.filter(({ mark }) => mark !== absent);
    const tokens = tokensOf(
      side.map(({ text }) => text),
      format,
    );
    side.slice(0, tokens.length).forEach((line, at) => byLine.set(line, tokens[at] ?? []));
  }
  return byLine;
}

function noLinesText({ before, after }: DiffProps): string {
  if (before === after) return 'The value is the same.';
  return before && after
    ? 'The value has changed in a part that is hidden.'
    : 'The value is empty.';
}

function DiffLines({ before, after, ...viewing }: DiffProps & Viewing): JSX.Element {
  const [pages, setPages] = useState(1);
  const { format, lines, tokens } = useMemo(() => {
    const diff = diffValues(before, after, viewing);
    return { ...diff, lines: folded(diff.lines), tokens: tokensByLine(diff.lines, diff.format) };
  }, [before, after, viewing.storedAt, viewing.decoder, viewing.showsSecrets]);
  return useMemo(() => {
    if (lines.length === 0) return <p class="muted unchanged">{noLinesText({ before, after })}</p>;
    const { rows, isWhole } = fitting(
      lines,
      (line) => (typeof line === 'number' ? 0 : line.text.length),
      pages,
      DIFF_PAGE_LINES,
    );
    const { length: changesLeft } = lines
      .slice(rows.length)
      .filter((line) => typeof line !== 'number' && line.mark !== ' ');
    return (
      <div
        class={`code diff ${format === 'Hex' ? 'hex' : ''}`}
        role="group"
        aria-label="Difference"
        tabIndex={0}
      >
        {rows.map(({ row, room }) =>
          typeof row === 'number' ? (
            <div class="line fold">{counted(row, 'unchanged line')}</div>
          ) : (
            <div
              class={`line ${{ '+': 'added', '-': 'removed', ' ': '' }[row.mark]}`}
              style={hanging(row.text, format)}
            >
              <span class="mark">{row.mark}</span>
              {highlighted(row.text, room, format, tokens.get(row))}
            </div>
          ),
        )}
        {!isWhole && (
          <More
            note={
              changesLeft === 0 ? undefined : `${counted(changesLeft, 'more changed line')} below.`
            }
            onClick={() => {
              setPages(4 * pages);
            }}
          />
        )}
      </div>
    );
  }, [lines, pages]);
}

/** Shows a key, or its part from `start` to `end`. A key may be as long as a value, so only the start of the part is shown. */
export const keyText = (key: Bytes, start = 0, end = key.length): string =>
  escapedKey(key, start, Math.min(end, start + KEY_BYTES_MAX)) +
  (end - start > KEY_BYTES_MAX ? '…' : '');

/** `bdi` keeps a key in a right-to-left script from reordering the text around it. A long key wraps after a slash. */
export function Key({
  bytes,
  href,
}: {
  readonly bytes: Bytes;
  readonly href?: string;
}): JSX.Element {
  const text = (
    <bdi class="key">
      {keyText(bytes)
        .split(/(?<=\/)/)
        .map((segment) => [segment, <wbr />])}
    </bdi>
  );
  return href === undefined ? text : <a href={href}>{text}</a>;
}
