// Releases are named by their commits, because a clone may have no tags.

/** Release 0.7.0, from which members and machines upgrade to this one. */
export const PREVIOUS_RELEASE = '3b2a4621';

/** Release 0.6.0, beside which a member refuses to start. Only a release test builds it. */
export const TOO_OLD_RELEASE = 'c8125d6b';
