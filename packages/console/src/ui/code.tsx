/** Shows values and their differences. Everything is rendered as text nodes, and only a bounded part until the user asks for more. */
import type { Bytes } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { escaped } from '../data/bytes.js';
import { diffValues, folded } from '../data/diff.js';
import { counted } from '../data/format.js';
import { linesOf, type Format, type Value } from '../data/value.js';
import { Button } from './controls.js';
import { useCell } from './hooks.js';
import { isNarrow } from './width.js';

const PAGE_LINES = 500;
const PAGE_CHARACTERS = 50_000;
const HIGHLIGHTED_CHARACTERS_MAX = 1000;
const KEY_BYTES_MAX = 512;

const STRING = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"`;
const LINE = new RegExp(
  String.raw`^(\s*(?:- )*)(?:(${STRING}|[\w./][\w./ -]*)(:(?: |$)))?(.*?)(,?)$`,
);

function highlighted(line: string, format: Format): ComponentChildren {
  if (format === 'Hex') return [<span class="muted">{line.slice(0, 6)}</span>, line.slice(6)];
  if (format === 'Text' || line.length > HIGHLIGHTED_CHARACTERS_MAX) return line;
  const [, indent, name, colon, value, comma] = LINE.exec(line) ?? [];
  if (value === undefined) return line;
  const type = /^(-?\d[\d.e+-]*|true|false|null)$/.test(value)
    ? 'literal'
    : /^[[\]{}|-]*$/.test(value)
      ? ''
      : 'string';
  return [
    indent,
    name && <span class="name">{name}</span>,
    colon,
    value && <span class={type}>{value}</span>,
    comma,
  ];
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
): { rows: { row: T; room: number }[]; isWhole: boolean } {
  const shown = [];
  let room = pages * PAGE_CHARACTERS;
  for (const row of rows.slice(0, pages * PAGE_LINES)) {
    if (room <= 0) break;
    shown.push({ row, room });
    room -= lengthOf(row);
  }
  return { rows: shown, isWhole: shown.length === rows.length && room >= 0 };
}

function More({ onClick }: { readonly onClick: () => void }): JSX.Element {
  return (
    <div class="more">
      <Button onClick={onClick}>Show more</Button>
    </div>
  );
}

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
    return (
      <div
        class={`code ${format === 'Hex' ? 'hex' : 'numbered'}`}
        role="group"
        aria-label="Value"
        tabIndex={0}
      >
        {rows.map(({ row, room }) => (
          <div class="line" style={hanging(row, format)}>
            {highlighted(row.slice(0, room), format)}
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

/** An undefined value means that the key does not exist. */
export function Diff({
  before,
  after,
}: {
  readonly before: Bytes | undefined;
  readonly after: Bytes | undefined;
}): JSX.Element {
  const [pages, setPages] = useState(1);
  return useMemo(() => {
    const { format, lines } = diffValues(before, after);
    if (lines.length === 0)
      return (
        <p class="muted unchanged">
          {before === after ? 'The value is the same.' : 'The value is empty.'}
        </p>
      );
    const { rows, isWhole } = fitting(
      folded(lines),
      (line) => (typeof line === 'number' ? 0 : line.text.length),
      pages,
    );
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
              {highlighted(row.text.slice(0, room), format)}
            </div>
          ),
        )}
        {!isWhole && (
          <More
            onClick={() => {
              setPages(2 * pages);
            }}
          />
        )}
      </div>
    );
  }, [before, after, pages]);
}

/** A key may be as long as a value, so only its start is shown. */
export const keyText = (key: Bytes): string =>
  escaped(key.slice(0, KEY_BYTES_MAX)) + (key.length > KEY_BYTES_MAX ? '…' : '');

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
