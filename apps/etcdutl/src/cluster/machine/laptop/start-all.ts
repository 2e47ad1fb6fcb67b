/** Starts the members of the practice cluster, so that the failure of one does not affect the others. */
import { errorOf } from '@kv/base';
import { requireQuorumWithout } from '../guards.js';
import { ensureStarted, isRestartDue } from '../install.js';
import type { Print } from '../machine.js';
import { isInMaintenance, staysStopped } from '../maintenance.js';
import { awaitMember } from '../readiness.js';
import type { Plan } from '../survey.js';

/** Returns an explanation for each member that has not become ready. */
export async function startAll(
  all: readonly Plan[],
  waitMs: number,
  print: Print,
): Promise<string[]> {
  const plans = all.filter(({ machine }) => !isInMaintenance(machine.places));
  for (const plan of all) if (!plans.includes(plan)) print(staysStopped(plan.summary.name));
  const stopped = plans.filter(({ machine }) => machine.service.currentRun() === undefined);
  // On a busy machine, a member that runs may miss a probe. One that is started here is missing only once its own start has failed.
  const expected = new Set(stopped.map(({ copy }) => copy.manifest.name));
  const patience = { waitMs, isExpected: (name: string) => expected.has(name), isQuiet: true };
  const problems: string[] = [];
  const start = async ({ machine, copy }: Plan): Promise<void> => {
    try {
      if (isRestartDue(machine.places)) await requireQuorumWithout(machine, copy.folder);
      await ensureStarted(machine);
      if (await awaitMember(machine, patience, print)) return;
      problems.push(`${copy.manifest.name} is not ready, because it waits for the other members`);
    } catch (error) {
      problems.push(errorOf(error).message);
    }
    expected.delete(copy.manifest.name);
  };
  await Promise.all(stopped.map(start));
  // Members that serve take new settings one at a time.
  for (const plan of plans) if (!stopped.includes(plan)) await start(plan);
  return problems;
}
