/** The release that this member announces to its peers. The script that makes a release rewrites it. */
export const PACKAGE_VERSION = '0.9.0';
