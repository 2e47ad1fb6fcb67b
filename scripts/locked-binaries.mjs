// Finds the native binaries in pnpm's lockfile. They come in optional packages, one for each platform. If the registry fails to give one
// of them, pnpm leaves it out of the lockfile without an error, and only the users of that platform notice.
import { parse } from 'yaml';

/**
 * For each locked package that has binaries, returns the package with the binary for `platform`, or undefined if that is not locked.
 * @param {string} lockfile The text of the file.
 * @param {import('./platforms.mjs').Platform} platform
 * @returns {{ owner: string, binary: string | undefined }[]} Both have the form NAME@VERSION.
 */
export function lockedBinaries(lockfile, platform) {
  const { packages, snapshots } = parse(lockfile);
  const fits = (id) =>
    ['os', 'cpu', 'libc'].every((key) => packages[id][key]?.includes(platform[key]) ?? true);
  return Object.entries(snapshots).flatMap(([owner, { optionalDependencies = {} }]) => {
    const binaries = Object.entries(optionalDependencies)
      .map((entry) => entry.join('@'))
      .filter((id) => packages[id]?.cpu !== undefined);
    return binaries.length === 0 ? [] : [{ owner, binary: binaries.find(fits) }];
  });
}
