/** The limits that apply to membership changes, each with its reason. */

/**
 * The most membership changes that may wait for their outcome on one member. Operators make such changes one at a time,
 * so more than this is a mistake.
 */
export const CHANGES_WAITING_MAX = 1000;

/**
 * How long a member keeps running after it has applied its own removal, so that the other members learn of the removal.
 * etcd uses the same delay.
 */
export const REMOVED_LINGER_MS = 1000;
