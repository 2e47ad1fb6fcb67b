/** Finds locks, semaphores and elections through the keys of leases, because the store has no list of them. `@kv/client` interprets their keys. */
import { inspectLock, lockNameOf, type InspectedLock } from '@kv/client/browser-admin';
import { covers, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { textOf } from '../data/bytes.js';
import { counted, countText } from '../data/format.js';
import { inTurns } from './in-turns.js';
import { listLeases, readLeases } from './leases.js';
import { forbiddenInPart, gapIf, type Listed } from './listed.js';
import { isDenied } from './problems.js';
import type { Session } from './session.js';

const PAGE_LEASES = 300;
const PAGE_LOCKS = 50;
const PAGE_CALLERS = 50;

/** Finds the locks whose names contain `filter`. One with exactly that name is found however many leases there are. */
export async function findLocks(
  session: Session,
  filter: Bytes,
  pages: number,
  signal: AbortSignal,
): Promise<Listed<InspectedLock>> {
  const list = await listLeases(session, pages, signal);
  const examined = list.items.slice(-pages * PAGE_LEASES);
  const leases = await readLeases(session, list, examined, signal);
  const found = leases.flatMap(({ id, keys }) => keys.flatMap((key) => lockNameOf(key, id) ?? []));
  const names = [...new Set(found)].filter((name) => name.includes(filter)).sort();
  const isWhole =
    examined.length === list.items.length &&
    list.gaps.length === 0 &&
    names.length <= pages * PAGE_LOCKS;
  const typed = filter === '' || isWhole ? [] : [filter, `${filter}/read`, `${filter}/write`];
  const hidden = new Set<Bytes>();
  const read = async (name: Bytes): Promise<InspectedLock | undefined> => {
    const text = textOf(name);
    try {
      // A part of a wait queue does not show who holds the lock.
      if (!covers(session.grants.value.readable, spanOfPrefix(`${name}/`))) hidden.add(name);
      else if (text !== undefined)
        return await inspectLock(session.client, text, {
          limit: pages * PAGE_CALLERS,
          serializable: true,
          signal,
        });
    } catch (error) {
      if (!isDenied(error)) throw error;
      hidden.add(name);
    }
    return undefined;
  };
  const locks = await inTurns(
    [...new Set([...typed, ...names.slice(0, pages * PAGE_LOCKS)])],
    read,
  );
  // The readers and the writers of one lock lead to it twice.
  const items = new Map(
    locks.flatMap((lock) => (lock ? [[`${lock.kind} ${lock.name}`, lock] as const] : [])),
  );
  const hiddenCount = names.filter((name) => hidden.has(name)).length;
  const binaryCount = names.filter((name) => textOf(name) === undefined).length;
  return {
    items: [...items.values()],
    gaps: [
      ...list.gaps,
      ...(hiddenCount > 0
        ? [
            forbiddenInPart(
              `This leaves out ${counted(hiddenCount, 'lock')} of which you may read only a part.`,
            ),
          ]
        : []),
      ...gapIf(
        binaryCount > 0,
        'unavailable',
        `This leaves out ${counted(binaryCount, 'lock')} whose name is not text. Leases has the keys.`,
      ),
      ...gapIf(
        examined.length < list.items.length,
        'cutOff',
        `Only ${countText(examined.length)} of ${counted(list.items.length, 'lease')} were examined. The whole name finds any lock.`,
      ),
      ...gapIf(
        names.length > pages * PAGE_LOCKS,
        'cutOff',
        `These are the first of ${counted(names.length, 'lock')}.`,
      ),
    ],
  };
}
