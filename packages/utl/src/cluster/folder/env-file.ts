/** Reads and edits files of `NAME=value` lines. What it writes means the same to systemd's `EnvironmentFile=` and to a shell. */
import { failure } from '../../utility.js';

export interface Variable {
  readonly name: string;
  readonly value: string;
  readonly comment?: string;
}

const ASSIGNMENT = /^\s*([A-Za-z_]\w*)\s*=\s*(.*?)\s*$/;

export function quoted(value: string): string {
  if (/^[\w@%+=:,./-]*$/.test(value)) return value;
  return value.includes("'") ? `"${value.replaceAll(/["\\$`]/g, '\\$&')}"` : `'${value}'`;
}

function unquoted(text: string): string | undefined {
  if (/^'[^']*'$/.test(text)) return text.slice(1, -1);
  if (/^"([^"\\]|\\.)*"$/.test(text)) return text.slice(1, -1).replaceAll(/\\(["\\$`])/g, '$1');
  // systemd would make a trailing comment a part of the value, and join the next line after a backslash.
  return /^['"]|\s#|\\$/.test(text) ? undefined : text.replaceAll(/\\(.)/g, '$1');
}

/** The last assignment of a name counts. An error names `path` and the line, but does not quote it, because it may hold a secret. */
export function parseEnv(text: string, path: string = 'etcd.env'): Map<string, string> {
  const variables = new Map<string, string>();
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    if (/^\s*([#;]|$)/.test(line)) continue;
    const [, name, written = ''] = ASSIGNMENT.exec(line) ?? [];
    const value = unquoted(written);
    if (name === undefined || value === undefined) {
      throw failure(
        `${path}, line ${index + 1}: write NAME=value on one line, without "export", with matching quotes, and with no comment after it`,
      );
    }
    variables.set(name, value);
  }
  return variables;
}

const linesOf = (text: string): string[] => text.trimEnd().split(/\r?\n/);
const assigns = (line: string, name: string): boolean => ASSIGNMENT.exec(line)?.[1] === name;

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
