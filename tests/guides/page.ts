/** Reads the shell blocks and the markers of a guide. README.md describes the markers. */
import type { Shown } from './shown.js';

export const NEEDS = [
  'age',
  'archive',
  'cluster',
  'embedded',
  'etcd',
  'helm',
  'kube-apiserver',
  'libraries',
  'moto',
  'promtool',
  'traefik',
] as const;
export type Need = (typeof NEEDS)[number];

/** A visible `sh` block, or the hidden lines of a `test` marker. */
export interface Block {
  /** The line of the page on which the block starts. */
  readonly line: number;
  readonly script: string;
  /** Texts that the block's output must contain. */
  readonly prints: string[];
  /** The block's output, if the page shows it. */
  shown?: Shown;
  /** True if the command on the block's last line must fail. */
  fails?: boolean;
}

/** A message that the runner cannot provoke, and that is compared with the source code instead. */
export interface Quote {
  /** The file or folder that has the message, relative to the repository's root. */
  readonly source: string;
  /** The parts of the message that are the same in every case. */
  readonly parts: readonly string[];
}

export interface Guide {
  /** The blocks that run, in order. */
  readonly blocks: readonly Block[];
  readonly needs: readonly Need[];
  readonly quotes: readonly Quote[];
}

/** Matches a fenced code block, a code span or a comment. Code is matched so that a comment inside it is not taken for a marker. */
const PART =
  /^(?<indent> *)(?<fence>`{3,})(?<language>[^`\n]*)\n(?<code>[^]*?)^ *\k<fence> *$|`[^`\n]+`|<!--(?<comment>[^]*?)-->/gm;

function withoutIndent(text: string, width: number): string {
  return text.replace(new RegExp(`^ {0,${width}}`, 'gm'), '');
}

/** Parses a page. Throws if a marker is unknown or misplaced, or if no visible block runs. */
export function parseGuide(page: string): Guide {
  const blocks: Block[] = [];
  const needs = new Set<Need>();
  const quotes: Quote[] = [];
  let nextQuote: { source: string; varying: RegExp } | undefined;
  let previous: Block | undefined;
  let isNextLeftOut = false;
  let nextOutput: Omit<Shown, 'text'> | undefined;
  let nextFile: string | undefined;
  let hasVisibleBlock = false;
  for (const { groups = {}, index } of page.matchAll(PART)) {
    const { indent = '', language, code = '', comment } = groups;
    const before = page.slice(0, index);
    const line = before.split('\n').length;
    const mistake = (message: string): Error => new Error(`line ${line}: ${message}`);
    const add = (script: string): void => {
      previous = { line, script, prints: [] };
      blocks.push(previous);
    };
    if (language !== undefined) {
      if (isNextLeftOut) {
        previous = undefined;
        isNextLeftOut = false;
      } else if (nextOutput !== undefined && previous !== undefined) {
        previous.shown = { ...nextOutput, text: code };
        nextOutput = undefined;
      } else if (nextQuote !== undefined) {
        const parts = code.replace(nextQuote.varying, '\n').split('\n');
        quotes.push({ source: nextQuote.source, parts: parts.map((part) => part.trim()) });
        nextQuote = undefined;
      } else if (nextFile !== undefined) {
        add(`cat >${nextFile} <<'END_OF_FILE'\n${withoutIndent(code, indent.length)}END_OF_FILE`);
        nextFile = undefined;
      } else if (language === 'sh') {
        if (/\beventually\b/.test(code.replace(/#.*/g, '')))
          throw mistake('a reader does not have "eventually"');
        if (/\|\| *(true\b|:)/.test(code))
          throw mistake('a reader does not need "|| true": use the marker "fails"');
        add(withoutIndent(code, indent.length));
        hasVisibleBlock = true;
      } else if (/^(sh|bash|shell|console|zsh)\b/.test(language)) {
        throw mistake(`a block of "${language}" would not run: write "sh"`);
      } else if (language === 'text') {
        throw mistake('nothing checks this output: use the marker "shows" or "quotes"');
      }
    } else if (comment !== undefined) {
      const [, name, value = ''] =
        /^(prints|needs|not run|file|quotes|shows, varying): *(\S.*)$/.exec(comment.trim()) ?? [];
      if (/^ *test\s/.test(comment)) {
        const column = before.length - before.lastIndexOf('\n') - 1;
        add(withoutIndent(comment.replace(/^ *test\s/, ''), column));
      } else if (name === 'prints') {
        if (previous === undefined) throw mistake('"prints" does not follow a block that runs');
        previous.prints.push(value);
      } else if (comment.trim() === 'shows' || name === 'shows, varying') {
        if (previous === undefined) throw mistake('"shows" does not follow a block that runs');
        if (previous.shown !== undefined) throw mistake('the block shows its output already');
        nextOutput = { varying: name === undefined ? undefined : value };
      } else if (comment.trim() === 'fails') {
        if (previous === undefined) throw mistake('"fails" does not follow a block that runs');
        if (/(\\|&&|\|)\n.*$/.test(previous.script.trimEnd()))
          throw mistake('the command that fails must be on one line');
        previous.fails = true;
      } else if (name === 'needs') {
        for (const word of value.split(/ *, */)) {
          const need = NEEDS.find((each) => each === word);
          if (need === undefined) throw mistake(`"${word}" is not one of ${NEEDS.join(', ')}`);
          needs.add(need);
        }
      } else if (name === 'quotes') {
        const [source = '', varying = '\n'] = value.split(', varying: ');
        nextQuote = { source, varying: new RegExp(varying, 'g') };
      } else if (name === 'file') {
        nextFile = value;
      } else if (name === 'not run') {
        isNextLeftOut = true;
      } else {
        throw mistake(`unknown marker <!--${comment}-->`);
      }
    }
  }
  if (isNextLeftOut) throw new Error('no block follows the last "not run" marker');
  if (nextOutput !== undefined) throw new Error('no block follows the last "shows" marker');
  if (nextQuote !== undefined) throw new Error('no block follows the last "quotes" marker');
  if (nextFile !== undefined) throw new Error('no block follows the last "file" marker');
  if (!hasVisibleBlock) throw new Error('the guide has no visible block that runs');
  // Otherwise a misspelled command would pass for the expected failure.
  const unexplained = blocks.find(({ fails, prints, shown }) => fails && !prints[0] && !shown);
  if (unexplained !== undefined)
    throw new Error(`line ${unexplained.line}: a block that fails needs "shows" or "prints"`);
  return { blocks, needs: [...needs], quotes };
}
