/** Checks that Node is recent enough. On older versions the SQLite driver would crash the whole process with a segmentation fault. */
import { EmbeddedError } from '../shared/embedded-error.js';

/** Throws `unsupportedNode` unless the version satisfies `engines` of package.json. `version` has the format of `process.versions.node`. */
export function checkNodeVersion(version: string): void {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major >= 24 || (major === 23 && minor >= 6) || (major === 22 && minor >= 14)) return;
  throw new EmbeddedError(
    'unsupportedNode',
    `the embedded store needs Node 22.14 or newer (of Node 23, at least 23.6), but this is Node ${version}`,
  );
}
