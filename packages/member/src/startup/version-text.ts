/**
 * Parses, formats and compares cluster versions. A cluster stores its version as `3.7.0`, and messages show it as
 * `3.7`.
 */

/**
 * Matches `major.minor` or a full semantic version. The patch number, pre-release and build metadata are accepted but
 * ignored.
 */
const VERSION = /^(\d+)\.(\d+)(?:\.\d+(?:-[0-9A-Za-z.-]+)?(?:\+[0-9A-Za-z.-]+)?)?$/;

/**
 * Normalizes a version to a cluster version: both `3.6` and `3.6.9` give `3.6.0`. Returns undefined if the text is not
 * a version.
 */
export function parseClusterVersion(text: string): string | undefined {
  const [, major, minor] = VERSION.exec(text) ?? [];
  if (major === undefined || minor === undefined) return undefined;
  return `${Number(major)}.${Number(minor)}.0`;
}

/**
 * Returns the only version that a cluster may be downgraded to, which is the previous minor version: `3.6.0` for
 * `3.7.0`.
 */
export function downgradeTargetOf(clusterVersion: string): string {
  const [major, minor] = numbersOf(clusterVersion);
  return `${major}.${minor - 1}.0`;
}

/** Drops the patch number from a version, so that `3.7.0` becomes `3.7`. */
export function shortVersion(clusterVersion: string): string {
  return clusterVersion.split('.').slice(0, 2).join('.');
}

/**
 * Returns whether `version` has the same major version as `other` and a lower minor version. Different major versions
 * give false, because a cluster never changes its major version automatically.
 */
export function isBelow(version: string, other: string): boolean {
  const [major, minor] = numbersOf(version);
  const [otherMajor, otherMinor] = numbersOf(other);
  return major === otherMajor && minor < otherMinor;
}

function numbersOf(version: string): readonly [number, number] {
  const [major = '', minor = ''] = version.split('.');
  return [Number(major), Number(minor)];
}
