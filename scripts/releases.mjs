/** The commits of all releases, oldest first. They are named by hash, because a clone may have no tags. */
export const RELEASES = [
  '64f8a8c', // 0.1.0
  '9daeec9', // 0.2.0
  '63897ade', // 0.3.0
  'ba411b50', // 0.4.0, whose programs print 0.3.0
  '17cb2b41', // 0.5.0, whose programs print 0.4.0
  'c8125d6b', // 0.6.0
  '3b2a4621', // 0.7.0
];

/** The release from which most users upgrade. A test names another one only for a feature or format that depends on it. */
export const PREVIOUS_RELEASE = RELEASES.at(-1);
