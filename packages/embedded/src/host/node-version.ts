/** Checks that Node is recent enough. On some older versions, the SQLite driver crashes the whole process. */
import { EmbeddedError } from '../shared/embedded-error.js';

/** Throws `unsupportedNode` unless the version satisfies `engines` of package.json. `version` has the format of `process.versions.node`. */
export function checkNodeVersion(version: string): void {
  if (Number.parseInt(version, 10) >= 26) return;
  throw new EmbeddedError(
    'unsupportedNode',
    `the embedded store needs Node 26 or newer, but this is Node ${version}`,
  );
}
