/**
 * Checks that Node is recent enough. An older one lacks functions that we call, or crashes in the SQLite driver without a message.
 * This module must itself run on such a Node.
 */

/** As in `engines` of package.json. */
const MAJOR_MIN = 26;

/** Returns an error message if Node is too old, and otherwise undefined. `version` has the format of `process.versions.node`. */
export function nodeProblem(version: string): string | undefined {
  if (Number.parseInt(version, 10) >= MAJOR_MIN) return undefined;
  return `Node ${version} is too old: ${MAJOR_MIN} or newer is needed`;
}

/** Only the entry point of a program may call this, before it loads its other modules. */
export function exitOnOldNode(program: string): void {
  const problem = nodeProblem(process.versions.node);
  if (problem === undefined) return;
  process.stderr.write(
    `Error: ${problem}. Install it and put it on PATH before ${process.execPath}, ` +
      `or run "npm install node@${MAJOR_MIN}" in this project and start with "npx --no -- ${program}"\n`,
  );
  process.exit(1);
}
