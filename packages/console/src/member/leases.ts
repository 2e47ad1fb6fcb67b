/** Reads leases and their keys. */
import { ALL_KEYS, scan, type Bytes, type Grants } from '@kv/ctl/browser';
import { fromBytes } from '../data/bytes.js';
import { countText, leaseText } from '../data/format.js';
import { inTurns } from './in-turns.js';
import { forbiddenInPart, gapIf, type Listed } from './listed.js';
import { isDenied } from './problems.js';
import { pagerOf } from './reads.js';
import type { Session } from './session.js';

const PAGE_KEYS = 10_000;

export interface LeaseList extends Listed<bigint> {
  /** The keys of each lease, if the leases were found through the user's keys. */
  readonly scanned?: ReadonlyMap<bigint, readonly Bytes[]>;
}

export interface Lease {
  readonly id: bigint;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  readonly keys: readonly Bytes[];
}

/** The grants with which the list was refused. Asking again and again would fill the audit log. */
const refused = new WeakSet<Grants>();

/** How often a view reads the leases. Without the role root that may take a scan of keys. */
export const leaseIntervalMs = ({ isRoot }: Grants): number => (isRoot ? 2000 : 10_000);

const ascending = (a: bigint, b: bigint): number => Number(a > b) - Number(a < b);

/** The member refuses the list if any lease has a key that the user may not read. The user's own keys then name the leases. */
export async function listLeases(
  session: Session,
  pages: number,
  signal: AbortSignal,
): Promise<LeaseList> {
  session.requireLeader('Leases and locks', 'The view Keys shows its copy of their keys.');
  const grants = session.grants.value;
  try {
    if (!refused.has(grants))
      return { items: (await session.client.lease.list({ signal })).toSorted(ascending), gaps: [] };
  } catch (error) {
    if (!isDenied(error)) throw error;
    refused.add(grants);
  }
  const keys = new Map<bigint, Bytes[]>();
  const result = (isWhole: boolean): LeaseList => ({
    items: [...keys.keys()].sort(ascending),
    scanned: keys,
    gaps: [
      forbiddenInPart(
        'This covers only the leases of keys that you may read. They may have other keys too.',
      ),
      ...gapIf(
        !isWhole,
        'cutOff',
        `Only the first ${countText(pages * PAGE_KEYS)} keys were searched.`,
      ),
    ],
  });
  let count = 0;
  for (const span of session.readable(ALL_KEYS)) {
    // A read without values does not report leases.
    for await (const { key, lease } of scan(pagerOf(session, signal), span, 0n)) {
      if (++count > pages * PAGE_KEYS) return result(false);
      if (lease === 0n) continue;
      if (!keys.has(lease)) keys.set(lease, []);
      keys.get(lease)?.push(key);
    }
  }
  return result(true);
}

/** Takes a part of the ID in hexadecimal, as kvctl prints it, or all of it in decimal, as JSON and the client libraries have it. */
export function matchesLease(id: bigint, text: string): boolean {
  const isDecimal = [id, BigInt.asUintN(64, id)].some((each) => String(each) === text);
  return isDecimal || leaseText(id).includes(text.replace(/^0x/, ''));
}

/** The keys that a lease has now. `hidden` if the user may not read all of them, because the member then names none. */
export async function keysOfLease(
  session: Session,
  id: bigint,
  signal: AbortSignal,
): Promise<readonly Bytes[] | 'hidden'> {
  try {
    const state = await session.client.lease.find(id, { keys: true, signal });
    if (state === undefined) throw new Error('The lease has expired or was revoked.');
    return state.keys.map(fromBytes).sort();
  } catch (error) {
    if (!isDenied(error)) throw error;
    return 'hidden';
  }
}

/** Leaves out the leases that have ended since they were listed. */
export async function readLeases(
  session: Session,
  { scanned }: LeaseList,
  ids: readonly bigint[],
  signal: AbortSignal,
): Promise<Lease[]> {
  const leases = await inTurns(ids, async (id): Promise<Lease[]> => {
    const state = await session.client.lease.find(id, { keys: scanned === undefined, signal });
    if (state === undefined) return [];
    return [{ ...state, keys: scanned?.get(id) ?? state.keys.map(fromBytes).sort() }];
  });
  return leases.flat();
}
