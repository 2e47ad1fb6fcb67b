/**
 * Checks that Node is recent enough. The zstd of older versions cannot read compressed values, and on some the SQLite driver crashes
 * without a message.
 */

/**
 * The lowest supported minor version of Node 22 and 24, as in `engines` of package.json. From `MAJOR_MIN` on, every
 * version is supported.
 */
const MINOR_MIN: ReadonlyMap<number, number> = new Map([
  [22, 19],
  [24, 6],
]);
const MAJOR_MIN = 25;

/**
 * Returns an error message with advice if this version of Node is too old, and otherwise undefined. `version` has the
 * format of `process.versions.node`.
 */
export function nodeProblem(version: string, path: string): string | undefined {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major >= MAJOR_MIN || minor >= (MINOR_MIN.get(major) ?? Infinity)) return undefined;
  const needed = Array.from(MINOR_MIN, (parts) => parts.join('.')).join(' or ');
  return (
    `etcd: Node ${version} (${path}) is too old: ${needed} or newer is needed. ` +
    `Install it and put it first on PATH, or run "npm install node@26" in this project and start with "npx --no -- etcd"\n`
  );
}
