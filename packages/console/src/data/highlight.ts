/** Finds the names, strings and literals in JSON and YAML. The parsers recover from errors, so the text may be incomplete. */
import { highlightCode, tagHighlighter, tags } from '@lezer/highlight';
import { parser as json } from '@lezer/json';
import { parser as yaml } from '@lezer/yaml';

export interface Token {
  readonly text: string;
  /** A CSS class, or empty. */
  readonly type: string;
}

export type Language = 'JSON' | 'YAML';

const TYPES = tagHighlighter([
  { tag: tags.propertyName, class: 'name' },
  { tag: [tags.string, tags.content], class: 'string' },
  { tag: [tags.number, tags.bool, tags.null], class: 'literal' },
  { tag: tags.comment, class: 'muted' },
]);

/** YAML's grammar does not tell these from strings. */
const LITERAL = /^(-?\d+(\.\d+)?(e[+-]?\d+)?|true|false|null)$/i;

/** Guesses the language from the start of a text. */
export function languageOf(text: string): Language | undefined {
  const start = text.slice(0, 2000);
  if (/^\s*(\{|\[(?!\w[\w .-]*\]\r?\n.))/.test(start)) return 'JSON';
  return /^[\w.-]+:( .*)?\r?\n[^]*^ *([\w.-]+:|- )/m.test(start) ? 'YAML' : undefined;
}

/** Returns the tokens of each line that ends within the first `charactersMax` characters. */
export function highlight(
  lines: readonly string[],
  language: Language,
  charactersMax: number,
): Token[][] {
  let room = charactersMax;
  const end = lines.findIndex((line) => (room -= line.length + 1) < 0);
  if (end === 0) return [];
  const text = (end < 0 ? lines : lines.slice(0, end)).join('\n');
  const result: Token[][] = [[]];
  highlightCode(
    text,
    (language === 'JSON' ? json : yaml).parse(text),
    TYPES,
    (piece, type) => {
      const isLiteral = type === 'string' && LITERAL.test(piece);
      result.at(-1)?.push({ text: piece, type: isLiteral ? 'literal' : type });
    },
    () => result.push([]),
  );
  return result;
}
