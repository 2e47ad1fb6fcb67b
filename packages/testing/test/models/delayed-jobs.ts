/** The model of delayed jobs, in a queue that has a codec and lies inside a namespace. */
import { json, type Client, type Held, type Queue } from '@kv/client';
import { expect } from 'vitest';
import type { AppProcess, Model, World } from './world.js';

interface Reminder {
  readonly id: string;
  readonly dueMs: number;
}

function queueOf(client: Client): Queue<Reminder, Reminder> {
  return client.namespace('app/').withCodec(json<Reminder>()).queue('reminders');
}

/** A job is never taken before it is due, after it was cancelled or done, or by two consumers at a time. Every other job is done in the end. */
export function delayedJobs(world: World): Model {
  const wallMs = (): number => world.admin.raw.clock.wallMs();
  let state = { added: new Set<string>(), cancelled: new Set<string>(), done: new Set<string>() };
  let addedCount = 0;
  /** Jobs whose `done` was sent, whatever its outcome. */
  const finished = new Set<string>();
  const working = new Map<string, { readonly job: Held; readonly process: AppProcess }>();
  const work = async (process: AppProcess): Promise<void> => {
    const options = { ...(await process.leaseOptions()), attemptsMax: Infinity };
    await using job = await queueOf(process.client).take({ ...options, retryDelaySeconds: 0 });
    const { id, dueMs } = job.value;
    const other = working.get(id);
    world.check(id === job.id, `${job.id} has the value of ${id}`);
    world.check(wallMs() >= dueMs, `${id} was taken ${dueMs - wallMs()} ms early`);
    world.check(!state.cancelled.has(id), `${id} was taken after it was cancelled`);
    world.check(!state.done.has(id), `${id} was taken after it was done`);
    world.check(
      other === undefined || other.process.isDead || !other.job.isHeld,
      `${id} has two consumers`,
    );
    working.set(id, { job, process });
    await process.pause(500);
    finished.add(id);
    await job.done();
    state.done.add(id);
  };
  const add = async (delaySeconds: number): Promise<void> => {
    const id = `job-${addedCount++}`;
    const dueMs = wallMs() + delaySeconds * 1_000;
    const when = world.random() < 0.5 ? { delaySeconds } : { runAt: new Date(Math.ceil(dueMs)) };
    expect(await queueOf(world.admin).add({ id, dueMs }, { id, ...when })).toBe(true);
    state.added.add(id);
  };
  return {
    start: (process) => {
      for (let caller = 0; caller < 2; caller++) process.loop(() => work(process));
    },
    step: async () => {
      for (let count = 0; count < 3; count++) await add(world.pick([0, 0.5, 3, 12, 25]));
      const id = world.pick([...state.added].slice(-6));
      if (await queueOf(world.admin).cancel({ id })) {
        world.check(!working.has(id) || world.era > 0, `${id} was cancelled after it was taken`);
        state.cancelled.add(id);
      }
    },
    snapshot: () => {
      const kept = structuredClone(state);
      return () => {
        state = kept;
      };
    },
    finish: async () => {
      await world.cluster.advance('35s');
      const open = [...state.added].filter((id) => !finished.has(id) && !state.cancelled.has(id));
      expect(open).toEqual([]);
      expect(state.cancelled.size).toBeGreaterThan(0);
      // Only the keys of waiting consumers are left.
      const { kvs } = await world.admin.kv.get({ prefix: 'app/' });
      expect(kvs.filter((kv) => !kv.keyText().includes('/idle/'))).toEqual([]);
    },
  };
}
