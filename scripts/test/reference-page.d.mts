/** The types of `reference-page.mjs`. A page is named without its folder and extension: `etcd`. */
type Row = readonly string[];

/** Formats a text as code in a table cell. An empty text stays empty. */
export function code(text: string): string;
/** Formats flag names as code, and escapes the characters that Markdown would interpret. */
export function prose(text: string): string;
export function table(columns: Row, rows: readonly Row[]): string;
/** Returns a table under a heading of the third level. */
export function section(heading: string, columns: Row, rows: readonly Row[]): string;
/** Throws if the part differs from `rendered`, or rewrites it if `KV_UPDATE_DOCS=1`. */
export function checkPart(page: string, part: string, rendered: string): void;
/**
 * Like `checkPart`, for a table whose last column is written in the page and is missing from `rows`. A row keeps its description as long
 * as its first cell stays the same. Throws if a row has no description.
 */
export function checkDescribedTable(
  page: string,
  part: string,
  columns: Row,
  rows: readonly Row[],
): void;
