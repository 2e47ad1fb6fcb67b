/**
 * The version numbers that a member reports. They are those of the etcd release whose API and file formats it
 * implements.
 */

/** The version that `etcd --version`, `Status.version` and `/version` report. */
export const SERVER_VERSION = '3.7.1';

/** The cluster version and storage version of a cluster in which all members run this release. */
export const FEATURE_VERSION = '3.7.0';
