/** Finds out what happens to a running watch when its user loses the permission to read the watched key. */
import { services } from '@kv/proto';
import type { WatchResponse } from '@kv/proto';
import { bytes } from '../script.js';
import { permissionOf } from './callers.js';
import { watchOf } from './requests.js';
import { change } from './root.js';
import { siteAt, type Site } from './sites.js';
import { step } from './step.js';

/**
 * A user watches `k5` and then loses the permission to read it, after which root writes `k5`. Returns what the watcher
 * receives.
 */
export async function answerToRunningWatch(sites: readonly Site[]): Promise<string> {
  const user = 'range';
  const call = siteAt(sites, 1).as(user).open(services.watch.watch, watchOf('k5'));
  const responses = call[Symbol.asyncIterator]() as AsyncIterator<WatchResponse>;
  try {
    const created = await responses.next();
    if (created.done === true || created.value.canceled) throw new Error('no watch was created');
    const { key, rangeEnd } = permissionOf(user);
    await change(sites, [
      step(services.auth.roleRevokePermission, { role: user, key, rangeEnd }),
      step(services.kv.put, { key: bytes('k5'), lease: 5n }),
    ]);
    const next = await responses.next();
    if (next.done === true) return 'the end of the stream';
    const { canceled, cancelReason, events } = next.value;
    return canceled ? `canceled: ${cancelReason}` : `${events.length} event`;
  } finally {
    call.cancel();
    await change(sites, [
      step(services.auth.roleGrantPermission, { name: user, perm: permissionOf(user) }),
    ]);
  }
}
