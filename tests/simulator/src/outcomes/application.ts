/** What the writers and the lockers of the outcome simulation work with. */
import type { Chance } from '../chance.js';
import type { Machine } from '../machine.js';
import type { Client } from './client.js';
import type { OutcomeCounts } from './counts.js';
import type { Ledger } from './ledger.js';

/** No lease expires during a simulation, so only a request can end a lease or take a lock from its holder. */
export const LEASE_TTL: bigint = 3_600n;

export interface Application {
  readonly name: string;
  readonly client: Client;
  readonly chance: Chance;
  readonly machines: readonly Machine[];
  readonly ledger: Ledger;
  readonly counts: OutcomeCounts;
  /** Returns a lease ID that has not been used. */
  readonly newLease: () => bigint;
  /** Waits for a random time with this mean. */
  readonly wait: (meanMs: number) => Promise<void>;
  readonly isCutOff: (machine: Machine) => boolean;
  /** Whether the faults have stopped. The application then finishes what it has begun. */
  readonly isCalm: () => boolean;
  readonly note: (text: string) => void;
}
