/** Parses the `NAME=value` files of a cluster's folder as systemd's `EnvironmentFile=` does. Node's `parseEnv` has other rules, and skips bad lines. */

/** Spaces around the value are trimmed separately, because a pattern for them would take quadratic time. */
const ASSIGNMENT = /^([A-Za-z_]\w*)\s*=(.*)$/;

function unquoted(text: string): string | undefined {
  if (/^'[^']*'$/.test(text)) return text.slice(1, -1);
  if (/^"([^"\\]|\\.)*"$/.test(text)) return text.slice(1, -1).replaceAll(/\\(["\\$`])/g, '$1');
  // systemd would make a trailing comment a part of the value, and join the next line after a backslash.
  return /^['"]|\s#|\\$/.test(text) ? undefined : text.replaceAll(/\\(.)/g, '$1');
}

/** The last assignment of a name counts. An error names `path` and the line, but does not quote it, because it may hold a secret. */
export function parseVariables(text: string, path: string): Map<string, string> {
  const variables = new Map<string, string>();
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    if (/^\s*([#;]|$)/.test(line)) continue;
    const [, name, written = ''] = ASSIGNMENT.exec(line.trim()) ?? [];
    const value = unquoted(written.trim());
    if (name === undefined || value === undefined) {
      throw new Error(
        `${path}, line ${index + 1}: write NAME=value on one line, without "export", with matching quotes, and with no comment after it`,
      );
    }
    variables.set(name, value);
  }
  return variables;
}
