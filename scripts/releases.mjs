// Releases are named by their commits, because a clone may have no tags.

/** Release 0.8.0, from which members and machines upgrade to this one. */
export const PREVIOUS_RELEASE = 'eb56828c';

/** Release 0.7.0, beside which a member refuses to start. Only a release test builds it. */
export const TOO_OLD_RELEASE = '3b2a4621';
