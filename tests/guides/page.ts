/** Reads the shell blocks and the markers of a guide. README.md describes the markers. */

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
}

export interface Guide {
  /** The blocks that run, in order. */
  readonly blocks: readonly Block[];
  readonly needs: readonly Need[];
}

/** Matches a fenced code block, a code span or a comment. Code is matched so that a comment inside it is not taken for a marker. */
const PART =
  /^(?<indent> *)(?<fence>`{3,})(?<language>[^`\n]*)\n(?<code>[^]*?)^ *\k<fence> *$|`[^`\n]+`|<!--(?<comment>[^]*?)-->/gm;

/** What differs between two runs of a command: IDs, times, and the widths of columns. */
const VARYING = /\n| {2,}|\b[\da-f]{8,16}(?<!\b\d+)\b|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/;

function withoutIndent(text: string, width: number): string {
  return text.replace(new RegExp(`^ {0,${width}}`, 'gm'), '');
}

/** Parses a page. Throws if a marker is unknown or misplaced, or if no visible block runs. */
export function parseGuide(page: string): Guide {
  const blocks: Block[] = [];
  const needs = new Set<Need>();
  let previous: Block | undefined;
  let isNextLeftOut = false;
  let isNextOutput = false;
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
      } else if (isNextOutput) {
        previous?.prints.push(...code.split(VARYING).filter((part) => part !== ''));
        isNextOutput = false;
      } else if (nextFile !== undefined) {
        add(`cat >${nextFile} <<'END_OF_FILE'\n${withoutIndent(code, indent.length)}END_OF_FILE`);
        nextFile = undefined;
      } else if (language === 'sh') {
        if (/\beventually\b/.test(code.replace(/#.*/g, '')))
          throw mistake('a reader does not have "eventually"');
        add(withoutIndent(code, indent.length));
        hasVisibleBlock = true;
      } else if (/^(sh|bash|shell|console|zsh)\b/.test(language)) {
        throw mistake(`a block of "${language}" would not run: write "sh"`);
      }
    } else if (comment !== undefined) {
      const [, name, value = ''] =
        /^(prints|needs|not run|file): *(\S.*)$/.exec(comment.trim()) ?? [];
      if (/^ *test\s/.test(comment)) {
        const column = before.length - before.lastIndexOf('\n') - 1;
        add(withoutIndent(comment.replace(/^ *test\s/, ''), column));
      } else if (name === 'prints') {
        if (previous === undefined) throw mistake('"prints" does not follow a block that runs');
        previous.prints.push(value);
      } else if (comment.trim() === 'shows') {
        if (previous === undefined) throw mistake('"shows" does not follow a block that runs');
        isNextOutput = true;
      } else if (name === 'needs') {
        for (const word of value.split(/ *, */)) {
          const need = NEEDS.find((each) => each === word);
          if (need === undefined) throw mistake(`"${word}" is not one of ${NEEDS.join(', ')}`);
          needs.add(need);
        }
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
  if (isNextOutput) throw new Error('no block follows the last "shows" marker');
  if (nextFile !== undefined) throw new Error('no block follows the last "file" marker');
  if (!hasVisibleBlock) throw new Error('the guide has no visible block that runs');
  return { blocks, needs: [...needs] };
}
