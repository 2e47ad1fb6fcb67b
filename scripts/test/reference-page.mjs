/**
 * Keeps the generated parts of the reference pages up to date. A page is named by its path from `docs/reference`, without `.md`.
 * A part lies between `<!-- begin: NAME -->` and `<!-- end: NAME -->`.
 * A test renders the part from the code and compares it with the page. With `KV_UPDATE_DOCS=1` it rewrites the part
 * first.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';

export const code = (text) => (text === '' ? '' : `\`${text.replaceAll('|', '\\|')}\``);

export const prose = (text) =>
  text
    .split(/(`[^`]*`)/)
    .map((piece, n) =>
      n % 2 === 1 ? piece : piece.replace(/[<*|]/g, '\\$&').replace(/--[a-z][a-z\d-]*/g, code),
    )
    .join('');

export const table = (columns, rows) =>
  [columns, columns.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.join(' | ')} |\n`)
    .join('');

export const section = (heading, columns, rows) => `\n### ${heading}\n\n${table(columns, rows)}`;

function readPart(page, part) {
  const path = new URL(`../../docs/reference/${page}.md`, import.meta.url);
  const pattern = new RegExp(`^(.*<!-- begin: ${part} -->\n)(.*)(<!-- end: ${part} -->.*)$`, 's');
  const match = pattern.exec(readFileSync(path, 'utf8'));
  assert.ok(match, `the page "${page}" has no part "${part}"`);
  return { path, before: match[1], text: match[2], after: match[3] };
}

export function checkPart(page, part, rendered) {
  const { path, before, text, after } = readPart(page, part);
  if (text === `${rendered}\n`) return;
  if (process.env.KV_UPDATE_DOCS === '1') writeFileSync(path, `${before}${rendered}\n${after}`);
  else
    assert.equal(text, `${rendered}\n`, 'run this test with KV_UPDATE_DOCS=1 to update the page');
}

export function checkDescribedTable(page, part, columns, rows) {
  const written = readPart(page, part)
    .text.split('\n')
    .map((line) => line.split(/(?<!\\)\|/).map((cell) => cell.trim()));
  const descriptions = new Map(written.map((cells) => [cells[1], cells.at(-2)]));
  const described = rows.map((cells) => [...cells, descriptions.get(cells[0]) ?? '']);
  checkPart(page, part, `\n${table(columns, described)}`);
  const missing = described.filter((cells) => cells.at(-1) === '').map(([name]) => name);
  assert.deepEqual(missing, [], `describe ${missing.join(', ')} in the page "${page}"`);
}
