/**
 * The identity of a cluster: a random number that one founding or restore gets through its log. The cluster ID cannot
 * tell two foundings apart, because it follows from the flags.
 */
import type { Clock, Random } from '@kv/base';

/** The header in which members send each other their identity. etcd and older releases neither send nor read it. */
export const IDENTITY_HEADER = 'x-kv-identity';
/** What a member sends while it knows no identity. Its peers learn from it that the member could store one. */
export const NO_IDENTITY = 'none';
/** The response body that refuses a peer with another identity. */
export const IDENTITY_MISMATCH = 'cluster identity mismatch';

/**
 * Returns a new identity of 32 hexadecimal digits: the wall clock, then 80 random bits. The clock keeps two identities apart
 * where the random source repeats itself, as a seeded one does.
 */
export function newIdentity(ports: {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly random: Random;
}): string {
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');
  const time = Math.abs(Math.floor(ports.clock.wallMs())) % 2 ** 48;
  return hex(time, 12) + Array.from({ length: 4 }, () => hex(ports.random(2 ** 20), 5)).join('');
}

/** Returns the value if it is an identity, and undefined for anything else, such as `NO_IDENTITY`. */
export function identityIn(value: unknown): string | undefined {
  return typeof value === 'string' && /^[0-9a-f]{32}$/.test(value) ? value : undefined;
}

/** Whether both values are identities, and differ. An absent identity matches any. */
export function identitiesDiffer(a: unknown, b: unknown): boolean {
  return a !== b && identityIn(a) !== undefined && identityIn(b) !== undefined;
}
