/** The types through which recipes use a client. */
import type { KvClient } from '../kv/kv.js';
import type { LeaseClient } from '../lease/lease.js';
import type { LeaseSession } from '../lease/session.js';
import type { Ambient } from '../calls/wait.js';

/**
 * The parts of a client that recipes use. A `Client` satisfies it. If `kv` is a namespace, names and keys are below its
 * prefix.
 */
export interface RecipeClient {
  readonly kv: KvClient;
  readonly lease: LeaseClient;
  readonly raw: Ambient;
}

/** What an application passes to a recipe's function: a `Client`, or its `kv` and `lease`. */
export type ClientParts = Pick<RecipeClient, 'kv' | 'lease'>;

export function recipeClientOf({ kv, lease }: ClientParts): RecipeClient {
  return { kv, lease, raw: kv.ambient };
}

/** A lease that is being kept alive, such as a `LeaseSession`. */
export type HeldLease = Pick<LeaseSession, 'id' | 'signal' | 'close'>;
