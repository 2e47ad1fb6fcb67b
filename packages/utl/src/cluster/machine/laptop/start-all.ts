/** Starts the members of the practice cluster, so that the failure of one does not affect the others. */
import { errorOf } from '@kv/base';
import { requireQuorumWithout } from '../guards.js';
import { ensureStarted, isRestartDue } from '../install.js';
import type { Print } from '../machine.js';
import type { Plan } from '../plan.js';
import { conditionOf } from '../probes.js';
import { awaitMember, requireInstalled } from '../readiness.js';

/** Returns an explanation for each member that has not become ready. */
export async function startAll(
  plans: readonly Plan[],
  waitMs: number,
  print: Print,
): Promise<string[]> {
  const stopped = plans.filter(({ machine }) => machine.service.currentRun() === undefined);
  const unheard = new Set(stopped.map(({ machine }) => machine));
  // A member is not missing while its process is still loading.
  const ignoresPeers = async (): Promise<boolean> => {
    for (const machine of unheard) {
      if ((await conditionOf(requireInstalled(machine).settings)).state === 'silent') return true;
      unheard.delete(machine);
    }
    return false;
  };
  const problems: string[] = [];
  const start = async ({ machine, copy }: Plan): Promise<void> => {
    try {
      if (isRestartDue(machine.places)) await requireQuorumWithout(machine, copy.folder);
      await ensureStarted(machine);
      if (await awaitMember(machine, { waitMs, ignoresPeers, isQuiet: true }, print)) return;
      problems.push(`${copy.manifest.name} is not ready, because it waits for the other members`);
    } catch (error) {
      problems.push(errorOf(error).message);
    } finally {
      unheard.delete(machine);
    }
  };
  await Promise.all(stopped.map(start));
  // Members that serve take new settings one at a time.
  for (const plan of plans) if (!stopped.includes(plan)) await start(plan);
  return problems;
}
