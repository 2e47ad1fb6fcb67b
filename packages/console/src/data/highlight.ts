/** Finds the names, strings and literals in JSON and YAML. The parsers recover from errors, so the text may be incomplete. */
import { highlightCode, tagHighlighter, tags } from '@lezer/highlight';
import { parser as json } from '@lezer/json';
import { parser as yaml } from '@lezer/yaml';
import { nowMs } from './clock.js';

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

/** The time for parsing grows with the square of the nesting, so one stored value could otherwise stall the page for minutes. */
const PARSE_MS_MAX = 150;
const STEPS_PER_CHECK = 64;

/** When the time is up, the tree covers only the start of the text. */
function parse(text: string, language: Language): ReturnType<typeof json.parse> {
  const parsing = (language === 'JSON' ? json : yaml).startParse(text);
  const endMs = nowMs() + PARSE_MS_MAX;
  for (let steps = 1; ; steps++) {
    const tree = parsing.advance();
    if (tree !== null) return tree;
    if (steps % STEPS_PER_CHECK === 0 && parsing.stoppedAt === null && nowMs() > endMs) {
      parsing.stopAt(parsing.parsedPos);
    }
  }
}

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
  const shown = end < 0 ? lines : lines.slice(0, end);
  const text = shown.join('\n');
  const result: Token[][] = [[]];
  const add = (piece: string, type: string): void => {
    const isLiteral = type === 'string' && LITERAL.test(piece);
    result.at(-1)?.push({ text: piece, type: isLiteral ? 'literal' : type });
  };
  try {
    highlightCode(text, parse(text, language), TYPES, add, () => result.push([]));
    return result;
  } catch {
    // The library recurses, so a text that is nested deeply enough overflows the stack.
    return shown.map((line) => [{ text: line, type: '' }]);
  }
}
