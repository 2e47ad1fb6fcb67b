/** Reads and edits files of `NAME=value` lines. What it writes means the same to systemd's `EnvironmentFile=` and to a shell. */
import { parseVariables } from '@kv/ctl/grammar';
import { failure } from '../../utility.js';

export interface Variable {
  readonly name: string;
  readonly value: string;
  readonly comment?: string;
}

function quoted(value: string): string {
  if (/^[\w@%+=:,./-]*$/.test(value)) return value;
  return value.includes("'") ? `"${value.replaceAll(/["\\$`]/g, '\\$&')}"` : `'${value}'`;
}

/** Quotes a path in advice. Backslashes stay bare, because cmd.exe does not understand single quotes. */
export const asArgument = (path: string): string =>
  /^[\w:.\\-]+$/.test(path) ? path : quoted(path);

export const parseEnv = (text: string, path: string = 'etcd.env'): Map<string, string> =>
  parseVariables(text, path);

const linesOf = (text: string): string[] => text.trimEnd().split(/\r?\n/);
const assigns = (line: string, name: string): boolean => line.split('=', 1)[0]?.trim() === name;

/** Changes the value in place, or appends the variable with its comment. All other lines stay. */
export function withVariable(text: string, { name, value, comment }: Variable): string {
  if (/[\p{Cc}\u2028\u2029]/u.test(value)) {
    throw failure(`the value of ${name} contains a line break or another control character`);
  }
  const assignment = `${name}=${quoted(value)}`;
  const lines = linesOf(text).map((line) => (assigns(line, name) ? assignment : line));
  if (!lines.includes(assignment)) {
    lines.push(...(comment === undefined ? [] : ['', `# ${comment}`]), assignment);
  }
  return `${lines.join('\n')}\n`;
}

export function withoutVariable(text: string, name: string): string {
  return `${linesOf(text)
    .filter((line) => !assigns(line, name))
    .join('\n')}\n`;
}
