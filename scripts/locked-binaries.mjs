// Finds the native binaries in pnpm's lockfile. They come in optional packages, one for each platform. If the registry fails to give one
// of them, pnpm leaves it out of the lockfile without an error, and only the users of that platform notice.
import { parse } from 'yaml';

/**
 * For each locked package that has binaries, returns the package with the binary for each platform, or undefined if that is not locked.
 * @param {string} lockfile The text of the file.
 * @param {readonly import('./platforms.mjs').Platform[]} platforms
 * @returns {{ owner: string, platform: string, binary: string | undefined }[]} Packages have the form NAME@VERSION.
 */
export function lockedBinaries(lockfile, platforms) {
  const { packages, snapshots } = parse(lockfile);
  const fits = (platform) => (id) =>
    ['os', 'cpu', 'libc'].every((key) => packages[id][key]?.includes(platform[key]) ?? true);
  return Object.entries(snapshots).flatMap(([owner, { optionalDependencies = {} }]) => {
    const binaries = Object.entries(optionalDependencies)
      .map((entry) => entry.join('@'))
      // A package for several processors is a helper that only one system needs, such as vite's for Windows.
      .filter((id) => packages[id]?.cpu?.length === 1);
    if (binaries.length === 0) return [];
    return platforms.map((each) => ({
      owner,
      platform: each.name,
      binary: binaries.find(fits(each)),
    }));
  });
}
