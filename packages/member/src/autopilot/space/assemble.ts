/** Builds the tasks that look after the store's space. They have no timers, and run on the member's tick. */
import type { Scheduler } from '@kv/load';
import type { MemberContext } from '../../context/context.js';
import { AlarmClearer } from './alarm-clearer.js';
import { SpaceKeeper } from './space-keeper.js';
import { SpaceWarning } from './space-warning.js';

export interface SpaceTasks {
  /** Call it after the quota has measured the store. */
  tick(nowMs: number): void;
}

export function assembleSpace(context: MemberContext, scheduler: Scheduler): SpaceTasks {
  const warning = new SpaceWarning(context, scheduler);
  const keeper = new SpaceKeeper(context, scheduler);
  const clearer = new AlarmClearer(context);
  const { config, ports } = context;
  ports.metrics
    .gauge('kv_autopilot_enabled', 'Whether this member runs with --autopilot (1) or not (0).')
    .set(Number(config.autopilot === true));
  ports.metrics
    .gauge(
      'kv_server_keeps_history',
      'Whether this member runs with --keep-history (1) or not (0).',
    )
    .set(Number(config.keepHistory === true));
  const tasks = [warning, keeper, clearer];
  return {
    tick: (nowMs) => {
      // A member that follows another cluster makes room itself, and must keep everything once it has stopped.
      if (context.state.following.isOn) return;
      for (const task of tasks) task.tick(nowMs);
    },
  };
}
