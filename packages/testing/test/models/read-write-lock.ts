/** The model of a read-write lock, which runs inside a namespace. */
import type { Held } from '@kv/client';
import { expect } from 'vitest';
import type { AppProcess, Model, World } from './world.js';

type Mode = 'read' | 'write';

/** A writer holds the lock alone, readers share it, callers are served in order of arrival, none starves, and no key is left behind. */
export function readWriteLock(world: World): Model {
  const owners = new Map<Held, { readonly process: AppProcess; readonly mode: Mode }>();
  const served = new Map<AppProcess, Set<number>>();
  let highest = { era: 0, read: 0, write: 0 };
  let readersMax = 0;
  const hold = async (process: AppProcess, caller: number): Promise<void> => {
    const { era } = world;
    const mode = world.pick<Mode>(['read', 'read', 'write']);
    const lock = process.client.namespace('app/').readWriteLock('index');
    await using held = await lock[mode](await process.leaseOptions());
    owners.set(held, { process, mode });
    served.get(process)?.add(caller);
    for (const [other, owner] of owners)
      if (owner.process.isDead || !other.isHeld) owners.delete(other);
    const modes = [...owners.values()].map((owner) => owner.mode);
    world.check(modes.length <= 1 || !modes.includes('write'), `owners: ${modes.join()}`);
    readersMax = Math.max(readersMax, modes.length);
    if (era === world.era && held.isHeld) {
      if (era > highest.era) highest = { era, read: 0, write: 0 };
      const before = mode === 'read' ? highest.write : Math.max(highest.read, highest.write);
      world.check(held.token > before, `${mode} with token ${held.token} after ${before}`);
      highest[mode] = Math.max(highest[mode], held.token);
    }
    await process.pause(700);
    if (mode === 'write') await held.put('work', String(held.token));
  };
  return {
    start: (process) => {
      for (const caller of [0, 1, 2]) process.loop(() => hold(process, caller));
    },
    // The same name outside the namespace, and a longer name inside it, are held permanently and must not block ours.
    step: async () => {
      await world.admin.readWriteLock('index').read({ ttlSeconds: 60 });
      await world.admin.namespace('app/').readWriteLock('index/write').read({ ttlSeconds: 60 });
    },
    finish: async () => {
      for (const process of world.processes) served.set(process, new Set());
      await world.cluster.advance('20s');
      expect([...served.values()].map(({ size }) => size)).toEqual([3, 3]);
      expect(readersMax).toBeGreaterThan(1);
      world.isStopping = true;
      await world.cluster.advance('15s');
      const { kvs } = await world.admin.kv.get({ prefix: 'app/' });
      const keys = kvs.map((kv) => kv.keyText());
      expect(keys.filter((key) => !key.startsWith('app/index/write/read/'))).toEqual(['app/work']);
    },
  };
}
