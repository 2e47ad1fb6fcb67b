/**
 * The key of the row in the bucket `meta` that lists the periods in which revision times cannot be trusted. Like the
 * times themselves, the row is left out of hashes and of files in etcd's format.
 */
export const doubtfulTimesKey: Uint8Array = Buffer.from('kvDoubtfulTimes');
