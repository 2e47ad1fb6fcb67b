/**
 * A planted defect in locks: a waiter takes the lock as soon as its predecessor is gone, without checking whether an
 * earlier client still holds it.
 */
import { CallerClient } from '@kv/member/internals';
import type { SimulationOptions } from './options.js';
import { replaced } from './sabotage.js';

/** Options under which many clients wait for one lock, and some of them give up. */
export const oneLine: Partial<SimulationOptions> = {
  faultEveryMs: new Map(),
  machines: 1,
  clients: 2,
  watchers: 0,
  lockers: 8,
  thinkMs: 30,
  safetyMs: 8000,
};

export function waitingForOneOnly(): () => void {
  const waited = new WeakSet<CallerClient>();
  return replaced(
    CallerClient.prototype,
    'range',
    (range) =>
      async function (this: CallerClient, request) {
        const answer = await range.call(this, request);
        // Only a waiter that looks for its predecessor sets `maxCreateRevision`.
        if (request.maxCreateRevision === undefined) return answer;
        const isDone = waited.has(this);
        waited.add(this);
        return isDone ? { ...answer, kvs: [] } : answer;
      },
  );
}
