/** Checks that Node is recent enough. Older versions cannot read compressed values, and on some the SQLite driver crashes the whole process. */
import { EmbeddedError } from '../shared/embedded-error.js';

/** Throws `unsupportedNode` unless the version satisfies `engines` of package.json. `version` has the format of `process.versions.node`. */
export function checkNodeVersion(version: string): void {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 24 || (major === 24 && minor >= 6) || (major === 22 && minor >= 19)) return;
  throw new EmbeddedError(
    'unsupportedNode',
    `the embedded store needs Node 22.19 or a later 22, or 24.6 or newer, but this is Node ${version}`,
  );
}
