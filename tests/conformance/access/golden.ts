/**
 * Formats the results of the access test as the golden file: one line per request, one column per caller, and one
 * symbol per response.
 */
import { CALLERS } from './callers.js';
import type { Answers } from './matrix.js';
import type { Row } from './requests.js';

/**
 * The symbols of the common responses. Any other response gets a letter, which is explained below the line where it
 * occurs.
 */
const SIGNS: ReadonlyMap<string, string> = new Map([
  ['ok', '.'],
  ['ok, took effect', '+'],
  ['INVALID_ARGUMENT etcdserver: user name is empty', 'n'],
  ['UNAUTHENTICATED etcdserver: invalid auth token', 't'],
  ['PERMISSION_DENIED etcdserver: permission denied', 'p'],
]);

const bars = (count: number): string => '| '.repeat(count);

/** The legend at the top of the golden file, which explains the symbols and the columns. */
export const head: string = [
  ...[...SIGNS].map(([answer, sign]) => `${sign}  ${answer}`),
  '',
  ...CALLERS.map(({ name }, at) => `${bars(at)}${name}`),
  bars(CALLERS.length).trimEnd(),
  '',
].join('\n');

export function lineOf({ method, about }: Row, found: Answers): string {
  const answers = CALLERS.map((caller) => found.get(caller) ?? '');
  const others = [...new Set(answers)].filter((answer) => !SIGNS.has(answer));
  const letter = (answer: string): string => String.fromCharCode(65 + others.indexOf(answer));
  const columns = answers.map((answer) => SIGNS.get(answer) ?? letter(answer));
  const title = `${method.path.slice(1)}${about === '' ? '' : `, ${about}`}`;
  const below = others.map((answer) => `    ${letter(answer)}  ${answer}\n`);
  return `${columns.join(' ')}  ${title}\n${below.join('')}`;
}
