/**
 * A copy of the version in package.json, which cannot be read from an application's bundle. `npm run release` writes it, and `tidy`
 * checks it.
 */
export const PACKAGE_VERSION = '0.9.0';
