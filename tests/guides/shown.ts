/** Compares the output that a page shows with the output of a run. README.md has the rules. */

/** A block of output on a page. */
export interface Shown {
  readonly text: string;
  /** The source of a regular expression for what else differs between runs, such as the member that leads. */
  readonly varying?: string | undefined;
}

/** The pages show this folder in place of the one in which a guide runs. */
export const READER_FOLDER = '/home/you';

const OMITTED = '...';

/** Each pair has a pattern for a part of the shown text, and one for what a run may print in its place, if that is another. */
const VARYING: readonly (readonly [RegExp, RegExp?])[] = [
  // A revision has no time until the leader has recorded one, and a fast machine reads the revision before that.
  [/, by \S+Z/, /(?:, by \S+Z)?/],
  // Dates and times.
  [/\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d:\d\d(?:\.\d+)?)?|\d{8}T\d{6}/],
  // A shown ID needs a letter, because otherwise a revision would count as one. Leading zeros of an ID are not printed.
  [/\b[\da-f]{8,16}(?<!\b\d+)\b/, /[\da-f]{1,16}/],
  // Durations and sizes.
  [/\b\d+(?:\.\d+)? ?(?:[µm]?s|[kMG]?B|[KMG]iB)\b/],
  // The widths of columns, and the borders of tables.
  [/[ \t]+/],
  [/-{3,}|─+/, /-+|─+/],
  // The rest of a line that is cut short.
  [/\.\.\.$/, /.*/],
];

/** Returns a pattern for the lines that a run may print in place of this one. */
function patternOf(line: string, varying: string | undefined): RegExp {
  const rules = varying === undefined ? VARYING : [[new RegExp(varying)] as const, ...VARYING];
  const parts = new RegExp(
    `${rules.map(([shown], n) => `(?<rule${n}>${shown.source})`).join('|')}|[^]`,
    'g',
  );
  const sources = [...line.matchAll(parts)].map(({ 0: text, groups = {} }) => {
    const rule = rules.find((_, n) => groups[`rule${n}`] !== undefined);
    return rule === undefined ? RegExp.escape(text) : `(?:${(rule[1] ?? rule[0]).source})`;
  });
  return new RegExp(`^${sources.join('')}$`);
}

const linesOf = (text: string): string[] =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');

/** Returns how `output` differs from what the page shows, or undefined if it does not. */
export function findDifference({ text, varying }: Shown, output: string): string | undefined {
  const printed = linesOf(output);
  // These are the numbers of printed lines that the shown lines so far can stand for. After an omission, there are several.
  let counts = [0];
  for (const line of linesOf(text)) {
    const first = Math.min(...counts);
    if (line === OMITTED) {
      counts = Array.from({ length: printed.length - first + 1 }, (_, n) => first + n);
      continue;
    }
    const pattern = patternOf(line, varying);
    counts = counts.filter((n) => n < printed.length && pattern.test(printed[n] ?? ''));
    if (counts.length === 0) return `did not print "${line}" where the page shows it`;
    counts = counts.map((n) => n + 1);
  }
  const extra = printed[Math.max(...counts)];
  return extra === undefined ? undefined : `printed "${extra}", which the page does not show`;
}
